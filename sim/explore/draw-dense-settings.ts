/** Generates the settings of a dense run. Each threshold is low enough for a short run to cross it in a share of the runs. */
import type { Prng } from "../../core/base/prng.ts";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";
import { pick } from "../base/random.ts";
import type { LimitName, ScenarioLimits } from "../scenario/limits.ts";
import { LIMIT_MINIMA, LIMIT_NAMES, QUEUE_LIMITS } from "../scenario/limits.ts";
import type { NetworkProfile } from "../world/network/network.ts";
import { FAST_NETWORK } from "../world/network/network.ts";

/** A server closes a connection or fails a request at these, so they are low less often. */
const CLOSING_LIMITS: readonly LimitName[] = ["backlogMaxBytes", "replyQueueMaxBytes", "multiReadReplyMaxBytes"];

/** `fixed`: the settings that the campaign has chosen. */
export function drawDenseConfig(prng: Prng, fixed: Partial<ServerConfig> = {}): Partial<ServerConfig> {
  const oneIn = (of: number): boolean => prng.chance(1, of);
  const upTo = (most: number): number => 1 + prng.below(most);
  const { tickTime = pick(prng, [25, 40, 60]), reconfigEnabled = oneIn(5) } = fixed;
  return {
    tickTime,
    minSessionTimeout: 4 * tickTime,
    maxSessionTimeout: 20 * tickTime,
    snapCount: 1 + upTo(pick(prng, [8, 30, 100, 1000])),
    ...(oneIn(6) && { snapSizeLimit: 2048 * upTo(3) }),
    preAllocSize: oneIn(2) ? 0 : 1024 << prng.below(4),
    ...(oneIn(3) && { purgeInterval: 20 + upTo(200), snapRetainCount: upTo(4) }),
    ...(oneIn(4) && { txnLogSizeLimit: 300 + upTo(3000) }),
    ...(oneIn(4) && { snapshotCompression: pick(prng, ["gz", "snappy", "snappy"] as const) }),
    ...(oneIn(5) && { flushDelay: upTo(6) }),
    ...(oneIn(4) && { maxBatchSize: upTo(4) }),
    ...(oneIn(5) && { globalOutstandingLimit: upTo(6) }),
    ...(oneIn(6) && {
      requestThrottleLimit: upTo(6),
      requestThrottleStallTime: upTo(10),
      ...(oneIn(3) && { requestThrottleDropStale: false }),
      ...(oneIn(3) && { requestStaleConnectionCheck: false }),
      ...(oneIn(3) && { requestStaleLatencyCheck: true }),
      ...(oneIn(2) && { throttledOpWaitTime: upTo(10) }),
    }),
    ...(oneIn(10) && { largeRequestThreshold: 40 + upTo(40), largeRequestMaxBytes: 100 + upTo(600) }),
    ...(oneIn(8) && { juteMaxBuffer: 1200 + upTo(500) }),
    ...(oneIn(10) && { maxClientCnxns: 1 }),
    ...(oneIn(6) && { sessionlessCnxnTimeout: tickTime }),
    ...(oneIn(4) && { serializeLastProcessedZxid: false }),
    ...(oneIn(8) && { digestEnabled: false }),
    ...(oneIn(10) && { closeSessionTxnEnabled: false }),
    ...(oneIn(2) && { extendedTypesEnabled: true }),
    ...(oneIn(2) && { enforceQuota: true }),
    ...(oneIn(40) && { readOnlyModeEnabled: true }),
    // Only a superuser may reconfigure, unless ACLs are skipped.
    ...(reconfigEnabled && { reconfigEnabled, skipAcl: true }),
    containerCheckInterval: 10 + upTo(150),
    ...(oneIn(3) && { containerMaxPerMinute: 2000 + upTo(4000) }),
    ...(oneIn(3) && { containerMaxNeverUsedInterval: 10 + upTo(100) }),
    ...fixed,
  };
}

export function drawDenseEnsemble(prng: Prng, { reconfigEnabled }: Partial<ServerConfig>): Partial<EnsembleConfig> {
  const oneIn = (of: number): boolean => prng.chance(1, of);
  const upTo = (most: number): number => 1 + prng.below(most);
  return {
    initLimit: 5 + upTo(5),
    syncLimit: 1 + upTo(pick(prng, [1, 3, 8])),
    finalizeWait: upTo(pick(prng, [4, 20])),
    minNotificationInterval: 10 + upTo(40),
    leaderConnectRetryDelay: 2 + upTo(20),
    observerElectionDelay: upTo(20),
    ...(oneIn(8) && { observerReconnectDelay: upTo(30) }),
    ...(oneIn(8) && { connectToLearnerMasterLimit: upTo(3) }),
    ...(oneIn(6) && { maxTimeToWaitForEpoch: 20 + upTo(40) }),
    ...(oneIn(12) && { forceSnapshotSync: true }),
    ...(oneIn(4) && { localSessionsEnabled: true, localSessionsUpgradingEnabled: !oneIn(5) }),
    // The zxid counter rolls over, which forces a new epoch (ZOOKEEPER-1277).
    ...(oneIn(20) && { initialCounter: 0xffff_ffff - 10 - prng.below(60) }),
    snapshotSizeFactor: pick(prng, [-1, 0.33, 100, 100]),
    ...(oneIn(3) && { observerLogs: false }),
    ...(oneIn(6) && { maxConcurrentSnapSyncs: 1, maxConcurrentDiffSyncs: 1 }),
    ...(oneIn(8) && { learnerQueueBytes: 4000 + upTo(4000) }),
    ...(reconfigEnabled === true && oneIn(2) && { standaloneEnabled: false }),
  };
}

/** Each limit is low in about half of the runs, independently: one low limit can keep a run from reaching another. */
export function drawLimits(prng: Prng, { window }: NetworkProfile, hasSmallQueues: boolean): ScenarioLimits {
  const lowered = LIMIT_NAMES.filter((name) => {
    if (QUEUE_LIMITS.includes(name)) return window < FAST_NETWORK.window && (hasSmallQueues || prng.chance(2, 3));
    return prng.chance(1, CLOSING_LIMITS.includes(name) ? 4 : 2);
  });
  return Object.fromEntries(
    lowered.map((name) => {
      if (QUEUE_LIMITS.includes(name)) return [name, window + prng.below(200)];
      const least = LIMIT_MINIMA[name];
      const spread = least > 1 ? [8, 40] : name === "committedTxns" ? [3, 20] : [2, 4];
      return [name, least + prng.below(least * pick(prng, spread))];
    }),
  );
}
