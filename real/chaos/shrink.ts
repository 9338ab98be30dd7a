/** Shrinks the schedule of a run that is not deterministic, towards fewer faults and triggers that recur. */
import type { Planned } from "../control/records.ts";
import { ANY, HOLDER, resolveRoles } from "../control/records.ts";
import { ENTERS } from "../../sim/faults/when.ts";
import { dropFaults } from "../drop-faults.ts";
import type { Outcome } from "./run.ts";
import type { Schedule } from "./schedule.ts";

/** Runs a schedule, and returns the outcome if it is the same failure. */
export type Reproduce = (schedule: Schedule, signal: AbortSignal) => Promise<Outcome | undefined>;

/** Passes each smaller failure to `found`, until there is none or `signal` aborts. */
export async function shrink(
  failed: Outcome,
  reproduce: Reproduce,
  found: (outcome: Outcome) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const all = failed.schedule.faults;
  const tried = new Set<string>();
  const stillFails = async (faults: readonly Planned[]): Promise<boolean> => {
    const key = JSON.stringify(faults);
    if (tried.has(key)) return false;
    tried.add(key);
    const schedule = { ...failed.schedule, faults };
    // Twice in a row, so that one lucky run does not replace a reliable schedule.
    const outcome = (await reproduce(schedule, signal)) && (await reproduce(schedule, signal));
    if (outcome !== undefined) await found(outcome);
    return outcome !== undefined;
  };
  try {
    const struck = all.filter(({ fault }) => failed.struck.some((one) => one.fault === fault));
    // Faults that never struck played no part, so this run already stands for the schedule without them.
    if (struck.length < all.length) await found({ ...failed, schedule: { ...failed.schedule, faults: struck } });
    let kept = struck;
    for (const aimed of aimedAtFirstHolder(struck, failed.failure?.section)) {
      if (!(await stillFails([aimed]))) continue;
      kept = [aimed];
      break;
    }
    await dropFaults(kept, stillFails, () => signal.aborted);
  } catch (error) {
    if (error !== signal.reason) throw error;
  }
}

/** Which client holds a lock at its nth write depends on a race, but there is always a first holder. */
function aimedAtFirstHolder(faults: readonly Planned[], section: string | undefined): Planned[] {
  if (section === undefined) return [];
  const when = { process: ANY, nth: 1, logs: `${ENTERS} ${section}` };
  return faults
    .filter(({ fault }) => ["expire", "partition", "pause"].includes(fault.kind))
    .flatMap(({ fault }) => resolveRoles(fault, (name) => [name.startsWith("client") ? HOLDER : name]))
    .map((fault) => ({ when, fault }));
}
