/** How a simulated test describes a violated property, and how it classifies the errors of the code under test. */
import { inspect, types } from "node:util";
import type { Millis } from "../core/actor.ts";

/** A violated property. */
export interface Violation {
  /** The property's name, or "NAME fails" for an error in a process. */
  readonly property: string;
  /** What was observed. */
  readonly what: string;
  /** Milliseconds of virtual time. */
  readonly at: Millis;
  /** What the code under test has thrown. */
  readonly error?: unknown;
}
/** Reports a violation of `property`, which ends the run. Only the first one counts. */
export type ReportViolation = (property: string, what: string) => void;

// Saved runs and users' tests match on the values of these two constants, so they stay; `wordingOf` rewords them.
/** The property that every run has: all processes finish after the faults heal. */
export const LIVENESS = "everybody gets done";
/** The prefix of the property of `exclusive`. */
export const ONE_AT_A_TIME = "one at a time: ";

/** A violation as reports word it. */
export function wordingOf({ property, what }: Violation): { readonly invariant: string; readonly what: string } {
  if (property === LIVENESS) return { invariant: "liveness is violated", what };
  if (!property.startsWith(ONE_AT_A_TIME)) return { invariant: property, what };
  return { invariant: "mutual exclusion is violated", what: `${what} "${property.slice(ONE_AT_A_TIME.length)}"` };
}

/** The first line of a report. It always contains the property's name, which tests match. */
export function headlineOf(violation: Violation): string {
  const { invariant, what } = wordingOf(violation);
  return `${invariant}: ${what}${invariant === violation.property ? "" : ` [${violation.property}]`}`;
}

/** Vivarium's client has these as codes, and other clients have them in their messages, some with an underscore. */
const LOST = /\b(CONNECTION_?LOSS|SESSION_?EXPIRED)\b/;

/** The process that died of an error that any ZooKeeper request can get, and the code of that error. */
export function lostIn({
  property,
  error,
}: Violation): { readonly process: string; readonly code: string } | undefined {
  const process = /^(.*) fails$/s.exec(property)?.[1];
  const code = LOST.exec(
    chainOf(error)
      .map(({ code, message }) => `${String(code)} ${message}`)
      .join(" "),
  )?.[1];
  return process === undefined || code === undefined || isBug(error) ? undefined : { process, code };
}

/** What to do about such an error. */
export function adviceFor(violation: Violation): string[] {
  const { process: name, code } = lostIn(violation) ?? {};
  if (code === undefined) return [];
  const handle = code.startsWith("CONNECTION")
    ? "Any request can lose its connection, and a write may then have been carried out. Catch the error and find out. The option retry of Vivarium's client repeats only reads, and writes that are known to have failed."
    : "Any session can expire. Catch the error and connect again.";
  const restart = ` If a supervisor restarts the process in production, pass { restartAfter: 100 } to world.process.`;
  return [`${name} did not handle ${code}. ${handle}${name === "test" ? "" : restart}`];
}

/** What a simulated process throws when it calls `process.exit`. */
export class ProcessExit extends Error {
  readonly code: number;

  constructor(code: number) {
    super(`process.exit(${code})`);
    this.code = code;
  }
}

/** No real server can be read right now; try again. */
export class TreeUnavailable extends Error {}

export const SHARED_CLIENT =
  "this client was opened by another process or run: open one in each process, or give each its own modules with the option freshModules or by starting it from a module";
export const SHARED_MODULE =
  "The module is shared by all processes and runs: start each process from a module, or import it with load";
/** The assertion that the Node client hits when it is used with another process's clock. */
const OTHER_CLOCK = "the monotonic clock never goes back";

/** The code under test tried to leave the simulation. */
export class NotSimulatedError extends Error {
  override readonly name = "NotSimulatedError";
}

/** Also an error from another realm, as Node's own are under jest. */
export function isError(value: unknown): value is Error & { readonly code?: unknown } {
  return value instanceof Error || types.isNativeError(value);
}

/** The error with its causes and aggregated errors. */
function chainOf(error: unknown): (Error & { readonly code?: unknown })[] {
  const chain = new Set([error]);
  for (const one of chain)
    if (isError(one)) for (const inner of [one.cause, (one as AggregateError).errors].flat()) chain.add(inner);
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
  return (
    isAssertion(error) ||
    chainOf(error).some(
      ({ name, message, code }) =>
        (BUG_NAMES.includes(name) && !NETWORK_ERRORS.includes(message)) ||
        BUG_CODES.test(String(code)) ||
        [SHARED_CLIENT, OTHER_CLOCK].includes(message),
    )
  );
}

export function describeError(error: unknown): string {
  if (!isError(error)) return typeof error === "string" ? error : inspect(error, { breakLength: Infinity });
  // "fetch failed" does not say why.
  const why = error.message === OTHER_CLOCK ? SHARED_CLIENT : isError(error.cause) ? error.cause.message : "";
  return `${error.name}: ${error.message}${why === "" ? "" : ` (${why})`}`;
}

/** Also the promises of libraries, and requests that start when they are awaited. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | undefined)?.then === "function";
}

/** Evaluates a condition. Refuses a promise, which would count as true. */
export function valueOf(condition: () => unknown): unknown {
  const answer = condition();
  if (isThenable(answer)) throw new TypeError("a condition must be synchronous, and this one is async");
  return answer;
}

export function ask(condition: () => boolean): boolean {
  return Boolean(valueOf(condition));
}

/** For a report: "the condition last returned 0". */
export function describeValue(value: unknown): string {
  const shown = inspect(value, { depth: 2, breakLength: Infinity, maxArrayLength: 10, maxStringLength: 200 });
  return `the condition last returned ${shown}`;
}
