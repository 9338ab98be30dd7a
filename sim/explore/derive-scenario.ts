/**
 * Builds a new scenario by adding faults at one point (a protocol step, disk operation or message) of a parent
 * scenario's run. Both runs are identical up to that point. All faults heal at `calmAt`.
 */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import type { ScheduledFault } from "../faults/table.ts";
import { FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import type { ServerPoint } from "../search/server-points.ts";
import { isRequest } from "../workload/steps.ts";
import { withPhases } from "./draw-phases.ts";
import { crashAt } from "../faults/records.ts";

/** The parent's `calmAt` is kept if it makes the run longer by no more than this. */
const KEPT_TICKS = 10;

/**
 * `placed`: the new faults at `point`. The run leaves time for `more` faults after them. `mayRestart`: it may end with a
 * power loss of all servers, which shows what their disks hold.
 */
export function deriveScenario(
  parent: Scenario,
  point: ServerPoint,
  { placed, more, mayRestart }: { placed: readonly ScheduledFault[]; more: number; mayRestart: boolean },
  prng: Prng,
): Scenario {
  const { tickTime = FAST_ENSEMBLE.tickTime } = parent.config;
  const { syncLimit = 5 } = parent.ensemble;
  // Long enough for the other servers to notice an unresponsive one.
  const least = point.at + (syncLimit + 3 + more) * tickTime;
  const calmAt = parent.calmAt < least + KEPT_TICKS * tickTime ? Math.max(least, parent.calmAt) : least;
  const restart: ScheduledFault = crashAt(calmAt - 1, "servers", { power: "nothing", down: 1 });
  // Some bugs show only if no later write hides them.
  const bursts = Array.from(
    { length: prng.chance(1, 3) ? prng.below(2) : 2 + more },
    (_, i) => point.at + 1 + prng.below(1 + i * tickTime),
  );
  const scenario: Scenario = {
    ...parent,
    clients: parent.clients.map((client) => withRequestsAt(client, bursts, calmAt, prng)),
    faults: [
      ...parent.faults.filter(({ when, fault }) => ("at" in when ? when.at < calmAt : point.follows(fault))),
      ...placed,
      ...(mayRestart && prng.chance(1, 2) ? [restart] : []),
    ],
    calmAt,
  };
  return scenario.procedure !== undefined ? scenario : withPhases(scenario, prng, "few");
}

/** Repeats some of the client's requests just after each moment, and drops its steps after `calmAt`. */
function withRequestsAt(client: ClientPlan, moments: readonly Millis[], calmAt: Millis, prng: Prng): ClientPlan {
  const requests = client.steps.filter((step) => isRequest(step) && step.op !== "addAuth");
  const added = moments.flatMap((moment) => {
    const spread = pick(prng, [4, 20, 80]);
    const length = requests.length === 0 ? 0 : prng.below(4);
    return Array.from({ length }, () => ({ ...pick(prng, requests), at: moment + prng.below(spread) }));
  });
  const steps = [...client.steps.filter(({ at }) => at < calmAt), ...added].sort((a, b) => a.at - b.at);
  return { ...client, steps };
}
