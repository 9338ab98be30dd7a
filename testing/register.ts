/**
 * `vivarium/testing/register`: patches Node's clocks, randomness and network for simulated processes.
 * `vivarium/testing` loads it. Load it first if the code under test captures a function on import, as in `const { now }
 * = Date`.
 *
 * ```sh
 * node --import vivarium/testing/register --test
 * ```
 *
 * The import fails if this version of Node lacks an internal function that the kit patches.
 */
import { installGlobals } from "./runtime/globals.ts";
import { installBuiltins } from "./runtime/builtins.ts";
import { observeNodeAssert } from "./runners/node-assert.ts";

if ("bun" in process.versions)
  throw new Error("vivarium/testing patches Node's own modules: run these tests with Node, not Bun");
observeNodeAssert();
installGlobals();
installBuiltins();
