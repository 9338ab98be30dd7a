/** Lets the faults of a saved run last as long as they did, although the program now reaches them later. */
import type { Millis } from "../../core/actor.ts";
import type { PlannedFault } from "../faults/faults.ts";
import type { Runner } from "../world/runner.ts";

/** How long the fault period waits for a trigger. */
const LATE_MAX: Millis = 65_000;
const POLL: Millis = 100;

/** Prolongs the fault period that was to end at `periodEnd`. An unchanged run needs none of that. True if the run ended meanwhile. */
export async function letSavedFaultsEnd(runner: Runner, periodEnd: Millis, isIdle: () => boolean): Promise<boolean> {
  const { plan, coverage } = runner;
  if (plan.awaitsFaults !== true) return false;
  // A file before format 9 has no times. A fault of it is late if it has yet to strike.
  const saved = (plan.faults as readonly PlannedFault[]).filter(
    ({ fault, optional, struckAt }) => optional !== true && (struckAt !== undefined || !coverage.struckAt.has(fault)),
  );
  const endOf = ({ fault, struckAt: recorded = 0 }: PlannedFault): Millis => {
    const at = coverage.struckAt.get(fault);
    if (at === undefined) return Math.min(runner.now + POLL, periodEnd + LATE_MAX);
    const lasts = "lasts" in fault ? fault.lasts : "down" in fault ? fault.down : 0;
    // The healing may have cut it short in the recorded run too.
    return at <= recorded ? 0 : Math.min(at + lasts, Math.max(periodEnd, recorded) + at - recorded);
  };
  while (runner.healedAt === Infinity) {
    const left = Math.max(0, ...saved.map(endOf)) - runner.now;
    if (left <= 0) break;
    if (await runner.pass(left, isIdle)) return true;
  }
  return false;
}
