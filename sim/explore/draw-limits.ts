/** Generates the internal limits of a dense run. Each is low enough for a short run to cross it in a share of the runs. */
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import type { LimitName, ScenarioLimits } from "../scenario/limits.ts";
import { LIMIT_MINIMA, LIMIT_NAMES, QUEUE_LIMITS, WRITE_LIMITS } from "../scenario/limits.ts";
import type { NetworkProfile } from "../world/network/network.ts";
import { FAST_NETWORK } from "../world/network/network.ts";

/** A server closes a connection or fails a request at these, so they are low less often. */
const CLOSING_LIMITS: readonly LimitName[] = ["backlogMaxBytes", "replyQueueMaxBytes", "multiReadReplyMaxBytes"];

/** Each limit is low in about half of the runs, independently: one low limit can keep a run from reaching another. */
export function drawLimits(prng: Prng, { window }: NetworkProfile, hasSmallQueues: boolean): ScenarioLimits {
  const lowered = LIMIT_NAMES.filter((name) => {
    if (WRITE_LIMITS.includes(name) || name === "closeSessionPathBytes") return false;
    if (QUEUE_LIMITS.includes(name)) return window < FAST_NETWORK.window && (hasSmallQueues || prng.chance(2, 3));
    return prng.chance(1, CLOSING_LIMITS.includes(name) ? 4 : 2);
  });
  const limits = Object.fromEntries(
    lowered.map((name) => {
      if (QUEUE_LIMITS.includes(name)) return [name, window + prng.below(200)];
      const least = LIMIT_MINIMA[name];
      const spread = least > 1 ? [8, 40] : name === "committedTxns" ? [3, 20] : [2, 4];
      return [name, least + prng.below(least * pick(prng, spread))];
    }),
  );
  return { ...limits, ...drawCloseSessionLimit(prng.fork("closeSession")) };
}

/** A session of a run has a few ephemerals with short paths. So the room is for none of them, or for up to three. */
function drawCloseSessionLimit(prng: Prng): ScenarioLimits {
  return prng.chance(1, 2) ? { closeSessionPathBytes: 1 + prng.below(pick(prng, [8, 40])) } : {};
}
