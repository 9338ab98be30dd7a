/** Mixes `misbehave` steps into a generated scenario's clients. As in swarm testing, a run has only a few kinds. */
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { endsOwnConnection } from "../workload/misbehaviours.ts";
import { MISBEHAVIOUR_NAMES } from "../workload/steps.ts";

export function withMisbehaviour(base: Scenario, prng: Prng): Scenario {
  const kinds = Array.from({ length: 3 + prng.below(6) }, () => pick(prng, MISBEHAVIOUR_NAMES));
  // Only a short send queue gives a slow reader a backlog.
  if (base.limits?.sendQueueHighBytes !== undefined) kinds.push("unreadReplies", "unreadReplies");
  const clients = base.clients.map((client) => {
    const steps = [...client.steps];
    const first = steps.findIndex(({ at }) => at > 0);
    for (let left = first < 0 ? 0 : 1 + prng.below(4); left > 0; left--) {
      const [how, index] = [pick(prng, kinds), first + prng.below(steps.length - first)];
      const own = client.library !== true && endsOwnConnection(how) && prng.chance(1, 2);
      steps.splice(index, 0, {
        at: steps[index]!.at,
        op: "misbehave",
        how,
        variant: prng.below(1000),
        ...(own && { own }),
      });
    }
    return { ...client, steps };
  });
  return { ...base, clients };
}
