/**
 * Shrinks the fault schedule of a failed run on real servers, towards fewer faults and triggers that recur. A `says`
 * trigger fires at the nth reply with that text.
 */
import { ENTERS } from "../../sim/faults/when.ts";
import type { Planned } from "../control/records.ts";
import { ANY, COPY, HOLDER, resolveRoles } from "../control/records.ts";
import { dropFaults } from "../drop-faults.ts";
import { counted, repetitionsOf } from "./alignment.ts";
import type { Outcome } from "./run.ts";
import type { Schedule } from "./schedule.ts";
import { isCounted } from "./steps.ts";

export interface Trials {
  /** Runs a schedule, and returns the outcome if it is the same failure. */
  reproduce(schedule: Schedule): Promise<Outcome | undefined>;
  /** How often in a row a candidate must fail, so that one lucky run does not replace a reliable schedule. */
  readonly times: number;
  /** Receives each smaller failure. `wasRun` is false for the original run minus its faults that never fired. */
  found(outcome: Outcome, wasRun: boolean): void;
  /** Asked before each candidate. One that has started is finished, or a slow command could never be shrunk. */
  isOver(): boolean;
}

/** Resolves with false if time ran out before all candidates were tried. */
export async function shrink(failed: Outcome, trials: Trials): Promise<boolean> {
  const all = failed.schedule.faults;
  const tried = new Set<string>();
  let isDone = true;
  const stillFails = async (faults: readonly Planned[]): Promise<boolean> => {
    const key = JSON.stringify(faults);
    if (tried.has(key) || !(isDone &&= !trials.isOver())) return false;
    tried.add(key);
    let outcome: Outcome | undefined;
    for (let i = 0; i < trials.times; i++) {
      outcome = await trials.reproduce({ ...failed.schedule, faults: recounted(faults, failed) });
      if (outcome === undefined) return false;
    }
    trials.found(outcome!, true);
    return true;
  };
  let kept = all.filter(({ fault }) => failed.struck.some((one) => one.fault === fault));
  // Faults that were never injected played no part, so this run already stands for the schedule without them.
  if (kept.length < all.length) trials.found({ ...failed, schedule: { ...failed.schedule, faults: kept } }, false);
  for (const single of [...aimedAtFirstHolder(kept, failed.failure?.section), ...lastInjected(failed, kept)]) {
    if (!(await stillFails([single]))) continue;
    kept = [single];
    break;
  }
  await dropFaults(kept, stillFails, () => !isDone);
  return isDone;
}

/** Adjusts the triggers' counts: without a removed fault, the retry that it caused no longer occurs. */
function recounted(kept: readonly Planned[], { schedule, recording }: Outcome): Planned[] {
  const disturbed = schedule.faults.flatMap(({ when, fault }) => {
    const isRemoved = !kept.some((one) => one.fault === fault);
    return isRemoved && ["cut", "expire"].includes(fault.kind) && "says" in when
      ? (counted(recording, when)[when.nth - 1] ?? [])
      : [];
  });
  return kept.map((planned) => {
    const { when } = planned;
    if (!("says" in when)) return planned;
    const gone = counted(recording, when)
      .slice(0, when.nth - 1)
      .filter((step) => disturbed.includes(step))
      .flatMap((step) => repetitionsOf(step, recording).slice(0, 1))
      .filter((retry) => isCounted(retry, when.says)).length;
    return gone === 0 ? planned : { ...planned, when: { ...when, nth: when.nth - gone } };
  });
}

/** Which client holds a lock at its nth write depends on a race, but there is always a first holder. */
function aimedAtFirstHolder(faults: readonly Planned[], section: string | undefined): Planned[] {
  if (section === undefined) return [];
  const when = { process: ANY, nth: 1, logs: `${ENTERS} ${section}` };
  return faults
    // The partition that ends an outage names every client.
    .filter(
      ({ fault }) =>
        ["expire", "pause", "strand"].includes(fault.kind) ||
        (fault.kind === "partition" && fault.groups[0]?.length === 1),
    )
    .flatMap(({ fault }) => resolveRoles(fault, (name) => [name === COPY || name.startsWith("client") ? HOLDER : name]))
    .map((fault) => ({ when, fault }));
}

/** A command that hangs or gives up meets no later trigger, so the last fault is the likeliest cause, unless it only delays. */
function lastInjected({ struck }: Outcome, faults: readonly Planned[]): Planned[] {
  if (faults.length < 2) return [];
  const ordered = struck.flatMap((one) => faults.filter(({ fault }) => fault === one.fault && fault.kind !== "slow"));
  return ordered.slice(-1);
}
