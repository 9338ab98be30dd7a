/** Turns the planner's placement into an ordinary scenario, which is the same as its parent up to the point. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../faults/fault-kind.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { FAST_ENSEMBLE } from "../run/ensemble.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { serversOf } from "../scenario/scenario.ts";
import type { Placement } from "../search/planner.ts";
import { SERVER_FAULTS } from "../search/server-faults.ts";
import type { ServerPoint } from "../search/server-points.ts";
import { isRequest } from "../workload/steps.ts";
import { withPhases } from "./draw-phases.ts";

export interface Derived {
  readonly scenario: Scenario;
  /** The first record of the placed fault. */
  readonly placed: Fault;
}

/** For an election and a synchronization, after the fault has ended. */
const RECOVERY: Millis = 150;
/** The parent's later requests and faults are kept for so many ticks. */
const KEPT_TICKS = 8;

/** `mayRestart`: the run may end with a power loss of all servers, which shows what their disks hold. */
export function deriveScenario(
  placement: Placement<Scenario, ServerPoint>,
  random: Prng,
  mayRestart: boolean,
): Derived {
  const { schedule: parent, point, fault } = placement;
  const { tickTime = FAST_ENSEMBLE.tickTime } = parent.config;
  const { syncLimit = 5 } = parent.ensemble;
  const servers = serversOf(parent);
  const lasts = pick(random, [0, 0, 60, (syncLimit + 1) * tickTime]) + 1 + random.below(60);
  const others = servers.filter((name) => name !== point.server);
  const { draw, needs } = SERVER_FAULTS[fault]!;
  // A disk error is armed before the operation that it fails.
  const when = needs === "disk" ? point.trigger("before") : point.trigger();
  const placed = draw({ ...point, random, others, lasts }).map((one): ScheduledFault => ({ when, fault: one }));

  const ends = point.at + lasts;
  const calmAt = Math.max(ends + RECOVERY, Math.min(parent.calmAt, point.at + KEPT_TICKS * tickTime));
  const restart: ScheduledFault = {
    when: { at: calmAt - 1 },
    fault: { kind: "crash", host: "servers", power: "nothing", seed: 0, down: 1 },
  };
  const scenario: Scenario = {
    ...parent,
    clients: parent.clients.map((client) => withRequestsAround(client, [point.at + 1, ends], calmAt, random)),
    faults: [
      ...parent.faults.filter((one) => !("at" in one.when) || one.when.at < calmAt),
      ...placed,
      ...(mayRestart && random.chance(1, 4) ? [restart] : []),
    ],
    calmAt,
  };
  return { scenario: withPhases(scenario, random, "few"), placed: placed[0]!.fault };
}

/** Repeats some of the client's requests just after each moment, and drops its steps after `calmAt`. */
function withRequestsAround(client: ClientPlan, moments: readonly Millis[], calmAt: Millis, random: Prng): ClientPlan {
  const requests = client.steps.filter((step) => isRequest(step) && step.op !== "addAuth");
  const added = moments.flatMap((moment) => {
    const spread = pick(random, [4, 20, 80]);
    const length = requests.length === 0 ? 0 : random.below(5);
    return Array.from({ length }, () => ({ ...pick(random, requests), at: moment + random.below(spread) }));
  });
  const steps = [...client.steps.filter(({ at }) => at < calmAt), ...added].sort((a, b) => a.at - b.at);
  return { ...client, steps };
}
