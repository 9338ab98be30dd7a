/** Makes some clients of a generated scenario use the client library (core/client) instead of the raw protocol. */
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { whyNotInLibrary } from "../workload/library/operations.ts";
import type { MultiStep, Step } from "../workload/steps.ts";

/** Converts one client, and each other one with probability 1/2. */
export function withLibraryClients(scenario: Scenario, prng: Prng): Scenario {
  if (scenario.clients.length === 0) return scenario;
  const first = prng.below(scenario.clients.length);
  const clients = scenario.clients.map((plan, i) =>
    i === first || prng.chance(1, 2) ? onLibrary(plan, scenario, prng.fork(`options ${i}`)) : plan,
  );
  return { ...scenario, clients };
}

/** Draws the library's options, and drops the steps that it cannot take. A multi only loses the `stat` of its creates. */
export function onLibrary(plan: ClientPlan, { config, phases }: Scenario, prng: Prng): ClientPlan {
  // Only in runs without the phase `service` is the timeout below what a healthy ensemble may need.
  const [least, spread] = phases?.includes("service") === false ? [10, pick(prng, [10, 60])] : [400, 400];
  const steps = plan.steps.map((step): Step =>
    step.op === "multi" ? { ...step, ops: step.ops.map(withoutStat) } : step,
  );
  return {
    ...plan,
    library: true,
    fastFailover: true,
    ...(prng.chance(1, 2) && plan.plays === undefined && { retry: true }),
    ...(prng.chance(1, 3) && { requestTimeout: least + prng.below(spread) }),
    // A server would refuse the login as a large request every time.
    ...(prng.chance(1, 3) && config.largeRequestMaxBytes === undefined && { sasl: true }),
    steps: steps.filter((step) => whyNotInLibrary(step) === undefined),
  };
}

function withoutStat(part: MultiStep): MultiStep {
  if (part.op !== "create") return part;
  const { stat: _stat, ...rest } = part;
  return rest;
}
