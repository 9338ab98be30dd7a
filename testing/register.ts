/**
 * `vivarium/testing/register`: patches Node's clocks, randomness and network for simulated processes.
 * `vivarium/testing` loads it. Load it first if the code under test captures a function on import, as in `const { now }
 * = Date`. Otherwise a process that calls such a function fails its test.
 *
 * ```sh
 * node --import vivarium/testing/register --test
 * ```
 *
 * The import fails if this version of Node lacks an internal function that the kit patches.
 */
// These two look at Node before anything else is loaded or patched.
import "./platform/load-order.ts";
import "./runtime/kept-functions.ts";
import { installGlobals, keepDate } from "./runtime/globals.ts";
import { installBuiltins } from "./runtime/builtins.ts";
import { keepExit } from "./runtime/process.ts";
import { observeNodeAssert } from "./runners/node-assert.ts";

if ("bun" in process.versions)
  throw new Error("vivarium/testing patches Node's own modules: run these tests with Node, not Bun");
const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
if (major < 26 || (major === 26 && minor < 1))
  throw new Error(`vivarium/testing needs Node 26.1 or newer, and this is ${process.versions.node}`);
observeNodeAssert();
installGlobals();
installBuiltins();
// As a setup file of vitest, this module runs again before each test file.
keepDate();
keepExit();
