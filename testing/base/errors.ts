/** Classifies and describes the errors of the code under test. */
import { inspect } from "node:util";

/** What a simulated process throws when it calls `process.exit`. */
export class ProcessExit extends Error {
  readonly code: number;

  constructor(code: number, call: string = `process.exit(${code})`) {
    super(call);
    this.code = code;
  }
}

export const SHARED_CLIENT =
  "this client was opened by another process or run: open one in each process, or give each its own modules with the option freshModules or by starting it from a module";
/** The assertion that the Node client hits when it is used with another process's clock. */
const OTHER_CLOCK = "the monotonic clock never goes back";

/** The code under test tried to leave the simulation. */
export class NotSimulatedError extends Error {
  override readonly name = "NotSimulatedError";
}

/** Also an error from another realm, as Node's own are under jest. */
export function isError(value: unknown): value is Error & { readonly code?: unknown } {
  return value instanceof Error || Error.isError(value);
}

/**
 * Where JavaScript and Node keep an error inside another value: `cause`, AggregateError, SuppressedError, an ErrorEvent,
 * ERR_UNHANDLED_ERROR, and a result of `Promise.allSettled`.
 */
const WRAPPER_KEYS = ["cause", "errors", "error", "suppressed", "context", "reason"];

/** What a thrown value wraps directly. */
export function wrappedIn(value: unknown): unknown[] {
  if (typeof value !== "object" || value === null) return [];
  const inner = Array.isArray(value) ? value : WRAPPER_KEYS.flatMap((key) => Reflect.get(value, key) as unknown);
  // Other values under these keys describe their error. Only an AggregateError is made of them.
  const isWrapped = (one: unknown): boolean =>
    isError(one) || Object(one).status === "rejected" || isError(Object(one).cause);
  const listed = isError(value) && value.name === "AggregateError" ? [(value as AggregateError).errors].flat() : [];
  return inner.filter((one) => isWrapped(one) || (one !== undefined && listed.includes(one)));
}

/** The error with all errors that it wraps. */
export function chainOf(error: unknown): (Error & { readonly code?: unknown })[] {
  const chain = new Set([error]);
  for (const one of chain) for (const inner of wrappedIn(one)) chain.add(inner);
  return [...chain].filter(isError);
}

/** `fc.pre` rejected the generated values. */
export function isPrecondition(error: unknown): boolean {
  return Object(error).footprint === Symbol.for("fast-check/PreconditionFailure");
}

/** From node:assert, chai, vitest, jest or fast-check. */
export function isAssertion(error: unknown): boolean {
  return chainOf(error).some(
    (one) =>
      /Assertion|JestExtend/.test(`${one.name} ${one.constructor.name}`) ||
      "matcherResult" in one ||
      ("actual" in one && "expected" in one) ||
      isPrecondition(one) ||
      isRunnerFailure(one) ||
      one.message.startsWith("Property failed ") ||
      // A command of a model may report a mismatch with a plain Error.
      (one.name === "Error" &&
        one.code === undefined &&
        one.cause === undefined &&
        /[mM]odelRun .*fast-check/.test(one.stack ?? "")),
  );
}

const BUG_NAMES = ["TypeError", "ReferenceError", "SyntaxError", "RangeError", "URIError", "NotSimulatedError"];
const BUG_CODES = /^BADARGUMENTS$|MODULE_NOT_FOUND$/;
/** fetch reports network errors as TypeErrors. */
const NETWORK_ERRORS = ["fetch failed", "terminated"];

/** A failed assertion or a programming error, which a restart would only hide. */
export function isBug(error: unknown): boolean {
  return isAssertion(error) || isProgrammingError(error);
}

export function isProgrammingError(error: unknown): boolean {
  return chainOf(error).some(
    ({ name, message, code }) =>
      (BUG_NAMES.includes(name) && !NETWORK_ERRORS.includes(message)) ||
      BUG_CODES.test(String(code)) ||
      [SHARED_CLIENT, OTHER_CLOCK].includes(message),
  );
}

const WRAPPED_SHOWN = 3;

export function describeError(error: unknown): string {
  if (!isError(error))
    return typeof error === "string" ? error : inspect(error, { breakLength: Infinity }).replace(/\n\s+at .*/g, "");
  // "fetch failed" does not say why.
  const inner = wrappedIn(error).map((one) => (isError(one) ? one.message : describeError(one)));
  const why = error.message === OTHER_CLOCK ? SHARED_CLIENT : [...new Set(inner)].slice(0, WRAPPED_SHOWN).join("; ");
  return `${error.name}: ${error.message}${why === "" ? "" : ` (${why})`}`;
}

/** The codes of ZooKeeper's clients, of Node's sockets and of undici. */
export const LOSS_CODES: RegExp =
  /\b(CONNECTION_?LOSS|SESSION_?(EXPIRED|MOVED)|(OPERATION|REQUEST)_?TIMEOUT|NOT_?READ_?ONLY|ECONN(RESET|REFUSED|ABORTED)|EPIPE|ETIMEDOUT|E(HOST|NET)UNREACH|UND_ERR_(SOCKET|\w*TIMEOUT)|ERR_STREAM_PREMATURE_CLOSE|ERR_HTTP2_(STREAM_CANCEL|GOAWAY_SESSION|INVALID_SESSION))\b/;

/** Whether the error, or one that it wraps, has the code of a lost connection or session. */
export function isLoss(error: unknown): boolean {
  return chainOf(error).some(reportsLoss);
}

/** Looks at this error alone, not at its causes. */
export function reportsLoss(error: unknown): boolean {
  return isError(error) && (error.name === "LostError" || LOSS_CODES.test(`${error.name} ${String(error.code)}`));
}

/** Of `vi.waitFor` and `vi.waitUntil`, the cause that `expect.poll` adds, and of node:test's `t.waitFor`. */
const TIMEOUTS = /Timed out in wait(For|Until)!$|^Matcher did not succeed in time\.$|^waitFor\(\) timed out$/;
/** `expect.poll` gives its own stack to the last error of its callback. */
const POLL_FRAME = "__VITEST_POLL_CHAIN__";
const marked = new WeakMap<object, "wait" | "matcher">();

/** Makes {@link isRunnerFailure} true of what a wait or a matcher has thrown. A value that is no error becomes one. */
export function markFailure(thrown: unknown, source: "wait" | "matcher" = "wait"): Error {
  const error = isError(thrown) ? thrown : new Error(describeError(thrown), { cause: thrown });
  marked.set(error, source);
  return error;
}

/** Looks at this error alone, not at its causes. */
function isRunnerFailure(error: Error): boolean {
  return marked.has(error) || TIMEOUTS.test(error.message) || String(error.stack).includes(POLL_FRAME);
}

export function isTimeoutOfWait(error: Error): boolean {
  return isRunnerFailure(error) && marked.get(error) !== "matcher";
}
