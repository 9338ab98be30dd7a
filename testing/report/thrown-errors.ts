/** Gives the error of a process, or of a condition, its time and the line of the user's code. */
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import { printable } from "../../sim/timeline/node-values.ts";
import type { Note } from "../../viewer/record/causes.ts";
import { chainOf, describeError, ProcessExit } from "../base/errors.ts";
import { EXPLAINED } from "../findings/hidden-errors.ts";
import { TEST } from "../process/simulated-process.ts";
import type { Evidence } from "../state/tree-reads.ts";
import { excerptOf } from "../warnings/excerpt.ts";
import type { Runner } from "../world/runner.ts";
import type { Thrown } from "../world/supervisor.ts";
import { lineIn } from "./user-places.ts";

/** `, at FILE:LINE` from the stack, or else `, after FILE:LINE`. Empty if neither is known. */
export function formatPlace({ error, resumedAt }: Thrown): string {
  const line = chainOf(error)
    .map(({ stack }) => lineIn(String(stack)))
    .find((one) => one !== undefined);
  if (line !== undefined) return `, at ${line}`;
  return resumedAt === undefined ? "" : `, after ${resumedAt}`;
}

/** The entry of "Causes" for the error that has failed the run, if any. */
export function fatalErrorOf(runner: Runner, evidence: Evidence): Note | undefined {
  const { violation, source } = runner.failure!;
  const { property, error } = violation;
  const { at } = evidence;
  if (source.kind === "process") {
    const lane = source.actor.name;
    const { resumedAt } = runner.supervisorOf(lane).thrown ?? {};
    return { lane, at, label: describe({ error, resumedAt }) };
  }
  if (error === undefined) return undefined;
  if (property === EXPLAINED) {
    // A dropped assertion has not ended its process, which is the one that has just run.
    const supervisor = runner.supervisors.find(({ thrown }) => thrown?.error === error);
    const lane = supervisor?.process.name ?? evidence.ran.at(-1) ?? TEST;
    return { lane, at, label: describe(supervisor?.thrown ?? { error }) };
  }
  const isCondition = source.kind === "condition" || runner.finalChecks.some((check) => check.property === property);
  if (!isCondition) return undefined;
  // The evidence of a final check may be older than its last call.
  const calledAt = Math.max(at, violation.at * MICROS_PER_MILLI);
  return { lane: TEST, at: calledAt, label: `checks a condition, which ${describe({ error })}` };
}

function describe(thrown: Thrown): string {
  const { error } = thrown;
  const action =
    error instanceof ProcessExit ? `exits with code ${error.code}` : `throws ${excerptOf(describeError(error))}`;
  return printable(`${action}${formatPlace(thrown)}`);
}
