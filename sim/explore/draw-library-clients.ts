/** Makes some clients of a generated scenario use the client library (core/client) instead of the raw protocol. */
import type { Prng } from "../../core/base/prng.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { whyNotInLibrary } from "../workload/library/operations.ts";
import type { MultiStep, Step } from "../workload/steps.ts";

/** Converts one client, and each other one with probability 1/2. Read-only clients stay as they are. */
export function withLibraryClients(scenario: Scenario, prng: Prng): Scenario {
  const candidates = scenario.clients.flatMap(({ readOnly }, i) => (readOnly === true ? [] : [i]));
  if (candidates.length === 0) return scenario;
  const first = candidates[prng.below(candidates.length)];
  const chosen = candidates.filter((i) => i === first || prng.chance(1, 2));
  return { ...scenario, clients: scenario.clients.map((plan, i) => (chosen.includes(i) ? onLibrary(plan) : plan)) };
}

/** Drops the steps that the library cannot take. A multi only loses the `stat` of its creates. */
export function onLibrary(plan: ClientPlan): ClientPlan {
  const steps = plan.steps.map((step): Step =>
    step.op === "multi" ? { ...step, ops: step.ops.map(withoutStat) } : step,
  );
  return {
    ...plan,
    library: true,
    fastFailover: true,
    steps: steps.filter((step) => whyNotInLibrary(step) === undefined),
  };
}

function withoutStat(part: MultiStep): MultiStep {
  if (part.op !== "create") return part;
  const { stat: _stat, ...rest } = part;
  return rest;
}
