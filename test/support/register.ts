/** vitest would load a setup file from the sources. Through this import, it gets the copy that the tests get. */
import "../../testing/register.ts";
import { WORKER_FLAGS } from "./machine.ts";

// A server that a test starts would inherit these.
process.execArgv = process.execArgv.filter(
  (flag) => !WORKER_FLAGS.includes(flag) && !flag.includes("/cli/own-imports."),
);
