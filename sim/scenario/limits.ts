/** The internal limits of a server (core/limits.ts) that a scenario can lower one by one, so that a short run crosses them. */
import * as v from "valibot";
import type { Limits } from "../../core/limits.ts";
import type { Schema } from "../base/schema.ts";
import { atLeast, count, exactly } from "../base/schema.ts";

export type LimitName = Exclude<keyof Limits, "crossed">;
export type ScenarioLimits = Readonly<Partial<Record<LimitName, number>>>;

/** The least value of each that a scenario may set. */
export const LIMIT_MINIMA: Readonly<Record<LimitName, number>> = {
  turnWork: 128,
  replyBatchBytes: 32,
  heldInputBytes: 32,
  catchUpBytesPerEvent: 32,
  learnerBacklogBytes: 32,
  logChunkBytes: 32,
  snapshotChunkBytes: 32,
  compressedChunkBytes: 32,
  sendQueueHighBytes: 128,
  parkedReplyBytes: 32,
  catchUpQueueBytes: 128,
  staleTreeKeptBytes: 32,
  snapshotNodesPerEvent: 1,
  expiriesPerTurn: 1,
  itemsPerTurn: 1,
  watchesRemovedAtOnce: 1,
  childListCachedFrom: 1,
  committedTxns: 1,
  learnerBatchBytes: 32,
  backlogMaxBytes: 2,
  replyQueueMaxBytes: 16,
  childListsBytes: 4,
  multiReadReplyMaxBytes: 8,
  snapshotStretchBytes: 32,
  pendingRenewalRecords: 1,
  setWatchesWholeBytes: 8,
  queuedRequestBytes: 256,
  eventChunkBytes: 256,
  backlogSharedFrom: 1,
  lookupCachePaths: 1,
  lookupCacheBypasses: 1,
  diskRetryInterval: 5,
  diskProbeBytes: 32,
  unparsedBytes: 32,
  writesInFlightBytes: 1,
  largeWriteBytes: 16,
  writeArrivalTime: 1,
  closeSessionPathBytes: 1,
};
export const LIMIT_NAMES: readonly LimitName[] = Object.keys(LIMIT_MINIMA) as LimitName[];
/** The limits on writes in flight, which only runs under load lower. */
export const WRITE_LIMITS: readonly LimitName[] = [
  "unparsedBytes",
  "writesInFlightBytes",
  "largeWriteBytes",
  "writeArrivalTime",
];
/** The limits of send queues. The network's window is lowered to the least of them. */
export const QUEUE_LIMITS: readonly LimitName[] = ["sendQueueHighBytes", "catchUpQueueBytes"];

export const limitsSchema: Schema<ScenarioLimits> = exactly(
  Object.fromEntries(LIMIT_NAMES.map((name) => [name, v.exactOptional(atLeast(count, LIMIT_MINIMA[name]))])),
);
