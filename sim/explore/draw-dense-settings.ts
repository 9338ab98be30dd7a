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
  const upTo = (most: number): number => 1 + prng.below(most);
  const { tickTime = pick(prng, [25, 40, 60]), reconfigEnabled = prng.chance(1, 5) } = fixed;
  return {
    tickTime,
    minSessionTimeout: 4 * tickTime,
    maxSessionTimeout: 20 * tickTime,
    snapCount: 1 + upTo(pick(prng, [8, 30, 100, 1000])),
    ...(prng.chance(1, 6) && { snapSizeLimit: 2048 * upTo(3) }),
    preAllocSize: prng.chance(1, 2) ? 0 : 1024 << prng.below(4),
    ...(prng.chance(1, 3) && { purgeInterval: 20 + upTo(200), snapRetainCount: upTo(4) }),
    ...(prng.chance(1, 4) && { txnLogSizeLimit: 300 + upTo(3000) }),
    ...(prng.chance(1, 4) && { snapshotCompression: pick(prng, ["gz", "snappy", "snappy"] as const) }),
    ...(prng.chance(1, 5) && { flushDelay: upTo(6) }),
    ...(prng.chance(1, 4) && { maxBatchSize: upTo(4) }),
    ...(prng.chance(1, 5) && { globalOutstandingLimit: upTo(6) }),
    ...(prng.chance(1, 6) && {
      requestThrottleLimit: upTo(6),
      requestThrottleStallTime: upTo(10),
      ...(prng.chance(1, 3) && { requestThrottleDropStale: false }),
      ...(prng.chance(1, 3) && { requestStaleConnectionCheck: false }),
      ...(prng.chance(1, 3) && { requestStaleLatencyCheck: true }),
      ...(prng.chance(1, 2) && { throttledOpWaitTime: upTo(10) }),
    }),
    ...(prng.chance(1, 5) && { largeRequestThreshold: 40 + upTo(40), largeRequestMaxBytes: 100 + upTo(600) }),
    ...(prng.chance(1, 8) && { juteMaxBuffer: 1200 + upTo(500) }),
    ...(prng.chance(1, 2) && { maxClientCnxns: upTo(4) }),
    ...(prng.chance(1, 6) && { sessionlessCnxnTimeout: tickTime }),
    ...(prng.chance(1, 4) && { serializeLastProcessedZxid: false }),
    ...(prng.chance(1, 8) && { digestEnabled: false }),
    ...(prng.chance(1, 10) && { closeSessionTxnEnabled: false }),
    ...(prng.chance(1, 2) && { extendedTypesEnabled: true }),
    ...(prng.chance(1, 2) && { enforceQuota: true }),
    ...(prng.chance(1, 40) && { readOnlyModeEnabled: true }),
    // Only a superuser may reconfigure, unless ACLs are skipped.
    ...(reconfigEnabled && { reconfigEnabled, skipAcl: true }),
    containerCheckInterval: 10 + upTo(150),
    ...(prng.chance(1, 3) && { containerMaxPerMinute: 2000 + upTo(4000) }),
    ...(prng.chance(1, 3) && { containerMaxNeverUsedInterval: 10 + upTo(100) }),
    ...fixed,
  };
}

export function drawDenseEnsemble(prng: Prng, { reconfigEnabled }: Partial<ServerConfig>): Partial<EnsembleConfig> {
  const upTo = (most: number): number => 1 + prng.below(most);
  return {
    initLimit: 5 + upTo(5),
    syncLimit: 1 + upTo(pick(prng, [1, 3, 8])),
    finalizeWait: upTo(pick(prng, [4, 20])),
    minNotificationInterval: 10 + upTo(40),
    leaderConnectRetryDelay: 2 + upTo(20),
    observerElectionDelay: upTo(20),
    ...(prng.chance(1, 8) && { observerReconnectDelay: upTo(30) }),
    ...(prng.chance(1, 8) && { connectToLearnerMasterLimit: upTo(3) }),
    ...(prng.chance(1, 6) && { maxTimeToWaitForEpoch: 20 + upTo(40) }),
    ...(prng.chance(1, 12) && { forceSnapshotSync: true }),
    ...(prng.chance(1, 4) && { localSessionsEnabled: true, localSessionsUpgradingEnabled: !prng.chance(1, 5) }),
    // The zxid counter rolls over, which forces a new epoch (ZOOKEEPER-1277).
    ...(prng.chance(1, 20) && { initialCounter: 0xffff_ffff - 10 - prng.below(60) }),
    snapshotSizeFactor: pick(prng, [-1, 0.33, 100, 100]),
    ...(prng.chance(1, 3) && { observerLogs: false }),
    ...(prng.chance(1, 6) && { maxConcurrentSnapSyncs: 1, maxConcurrentDiffSyncs: 1 }),
    ...(prng.chance(1, 8) && { learnerQueueBytes: 4000 + upTo(4000) }),
    ...(reconfigEnabled === true && prng.chance(1, 2) && { standaloneEnabled: false }),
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
