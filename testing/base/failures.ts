/** Recognizes the failures of a test runner that are no assertion errors, such as a wait that has timed out. */
import { inspect, types } from "node:util";

/** Of `vi.waitFor` and `vi.waitUntil`, the cause that `expect.poll` adds, and of node:test's `t.waitFor`. */
const TIMEOUTS = /Timed out in wait(For|Until)!$|^Matcher did not succeed in time\.$|^waitFor\(\) timed out$/;
/** `expect.poll` gives its own stack to the last error of its callback. */
const POLL_FRAME = "__VITEST_POLL_CHAIN__";
const marked = new WeakMap<object, "wait" | "matcher">();

/** Makes {@link isRunnerFailure} true of what a wait or a matcher has thrown. A value that is no error becomes one. */
export function markFailure(thrown: unknown, source: "wait" | "matcher" = "wait"): Error {
  const isError = thrown instanceof Error || types.isNativeError(thrown);
  const error = isError ? thrown : new Error(typeof thrown === "string" ? thrown : inspect(thrown), { cause: thrown });
  marked.set(error, source);
  return error;
}

/** Looks at this error alone, not at its causes. */
export function isRunnerFailure(error: Error): boolean {
  return marked.has(error) || TIMEOUTS.test(error.message) || String(error.stack).includes(POLL_FRAME);
}

export function isTimeoutOfWait(error: Error): boolean {
  return isRunnerFailure(error) && marked.get(error) !== "matcher";
}
