/** Prints the kit's warnings. */
import { realProcess } from "./platform.ts";

/**
 * vitest and jest replace the console, and their reporters may hide what a passing test prints there. So a warning goes
 * to the standard error stream, unless the test has mocked `console.warn`.
 */
export function printWarning(line: string): void {
  const isCaptured = console !== realProcess.getBuiltinModule("node:console");
  if (!isCaptured || "mock" in console.warn) return console.warn(line);
  realProcess.stderr.write(`${line}\n`);
  // A test may also collect warnings with a function of its own. The methods of a console are bound functions.
  if (String(console.warn) !== String(printWarning.bind(undefined))) console.warn(line);
}
