/** How a simulated test describes a violated property. */
import { inspect } from "node:util";
import type { Millis } from "../../core/actor.ts";
import { chainOf, isBug } from "./errors.ts";
import { isThenable } from "../../sim/base/thenable.ts";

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

/** What to do about such an error. The `supervised` processes have `restartAfter`. */
export function adviceFor(violation: Violation, supervised: ReadonlySet<string>): string[] {
  const { process: name, code } = lostIn(violation) ?? {};
  if (code === undefined) return [];
  const handle = code.startsWith("CONNECTION")
    ? "Any request can lose its connection, and a write may then have been carried out. Catch the error and find out. The option retry of Vivarium's client repeats only reads, and writes that are known to have failed."
    : "Any session can expire. Catch the error and connect again.";
  const restart = ` If a supervisor restarts the process in production, pass { restartAfter: 100 } to world.process.`;
  return [`${name} did not handle ${code}. ${handle}${name === "test" || supervised.has(name!) ? "" : restart}`];
}

/** No real server can be read right now; try again. */
export class TreeUnavailable extends Error {}

/** Also the promises of libraries, and requests that start when they are awaited. */
export { isThenable };

/** Evaluates a condition. Refuses a promise, which would count as true. */
export function valueOf(condition: () => unknown): unknown {
  const answer = condition();
  if (isThenable(answer)) throw new TypeError("a condition must be synchronous, and this one is async");
  return answer;
}

export function formatValue(value: unknown): string {
  return inspect(value, { depth: 2, breakLength: Infinity, maxArrayLength: 10, maxStringLength: 200 });
}

/** For a report: "the condition last returned 0". */
export function describeValue(value: unknown): string {
  return `the condition last returned ${formatValue(value)}`;
}
