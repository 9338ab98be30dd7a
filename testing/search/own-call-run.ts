/** One added run: it repeats the run that has passed a call of the user's own code, and injects a fault there. */
import type { ProcessPoint, RunSearch, Target } from "../faults/run-search.ts";
import { isSamePoint } from "../faults/run-search.ts";
import type { Outcome } from "../run/run.ts";
import type { RunPlan } from "../state/plan.ts";
import type { Lead, OwnCalls } from "./own-calls.ts";

export function* runAtOwnCall(ownCalls: OwnCalls, target: Target & Lead): Generator<RunPlan, void, Outcome> {
  const { seed, learnedPeriod, when, fault } = target;
  const later: ProcessPoint[] = [];
  let isPlaced = false;
  const choose: RunSearch["choose"] = (point, state) => {
    if (state === "closed") return [];
    if (isPlaced) later.push(point);
    if (isPlaced || !isSamePoint(when, point.when) || !point.faults.includes(fault)) return [];
    isPlaced = true;
    ownCalls.countTried(point, fault);
    return point.scheduleOf(fault);
  };
  // Each run needs faults of its own, because the kit tracks them by identity.
  const given = target.faults.map((one) => ({ when: one.when, fault: { ...one.fault } }));
  const { faults } = yield { seed, learnedPeriod, search: { draws: "nothing", given, choose } };
  if (given.length === 0) ownCalls.learnRecovery({ seed, learnedPeriod, faults }, later);
}
