/**
 * Chooses DIFF, TRUNC or SNAP for a learner (Java: LearnerHandler.syncFollower, queueCommittedProposals). catch-up.ts
 * carries the plan out.
 *
 * Afterwards the learner's history must equal the leader's. So the learner is sent only the txns after one that both
 * have, and first truncates everything beyond that one. If no common txn is known, it gets a snapshot.
 */
import { ZXID_ZERO, counterOf, epochOf } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";

export interface SyncFacts {
  /** The learner's last zxid, from its ACKEPOCH. */
  readonly peer: Zxid;
  /** The leader's last zxid: its last committed txn, or `E:0` (epoch E, counter 0) if its epoch has none yet. */
  readonly last: Zxid;
  readonly committed: CommittedTxns;
  /** The log on disk may be read. Only reading it shows whether it reaches back far enough. */
  readonly disk: boolean;
  /**
   * The learner truncates exactly after the zxid, and drops newer snapshots. Apache's servers may keep one record too
   * many, and newer snapshots (ZOOKEEPER-2832 and 1549), so they get a snapshot instead.
   */
  readonly mayTruncate: boolean;
  /** `forceSnapshotSync` */
  readonly forced: boolean;
  /** The learner had already accepted this epoch. It may then report the zxid 0 to ask for a snapshot. */
  readonly isAgain?: boolean;
}

/** What the decision needs of the committed log. */
export interface CommittedTxns {
  readonly base: Zxid | undefined;
  readonly max: Zxid;
  has(zxid: Zxid): boolean;
  reaches(zxid: Zxid): boolean;
  indexAfter(zxid: Zxid): number;
  zxidAt(index: number): Zxid;
}

/**
 * - `diff`: the txns after `after`, from the committed log;
 * - `disk`: the same, starting in the log on disk, or a snapshot if that does not reach back far enough;
 * - `trunc`: a truncation to `after`, then like `diff`;
 * - `snap`: a snapshot.
 */
export type SyncPlan =
  | { readonly kind: "diff" | "disk" | "trunc"; readonly after: Zxid }
  | { readonly kind: "snap"; readonly why: string };

export function planSync(facts: SyncFacts): SyncPlan {
  const { peer, last, committed } = facts;
  if (facts.forced) return snap("forceSnapshotSync is set");
  if (peer === last && (peer > ZXID_ZERO || facts.isAgain !== true)) return { kind: "diff", after: peer };
  // The learner is empty. Only a snapshot is sure to include the first txns (ZOOKEEPER-4352).
  if (peer <= ZXID_ZERO) return snap("the learner has no history");
  const endsEpoch = counterOf(peer) === 0;
  if (peer > committed.max && !endsEpoch) return truncate(facts, committed.max);
  if (committed.has(peer)) return { kind: "diff", after: peer };
  if (committed.reaches(peer) && peer <= committed.max) return planWithin(facts, endsEpoch);
  if (committed.reaches(peer)) return snap("the learner's history has diverged");
  if (!facts.disk) return snap("the learner is too far behind");
  // No txn has the zxid `E:0`. So if the learner ends there, or the committed log begins there (after a snapshot), no
  // log entry can prove that the log on disk connects the two.
  if (endsEpoch || (committed.base !== undefined && counterOf(committed.base) === 0)) {
    return snap("no log shows what the learner lacks");
  }
  return { kind: "disk", after: peer };
}

/** The learner's last zxid is within the range of the committed log, but is not in it. */
function planWithin(facts: SyncFacts, endsEpoch: boolean): SyncPlan {
  const { peer, committed } = facts;
  const next = committed.indexAfter(peer);
  // `E:0` means that it was synchronized at the start of that epoch, so it has everything older.
  if (endsEpoch) return { kind: "diff", after: peer };
  // ZOOKEEPER-1154: txns that only the learner has must be truncated. One leader proposed the whole epoch, so a learner
  // with a later txn of it has the earlier ones. That does not hold across epochs.
  const before = next > 0 ? committed.zxidAt(next - 1) : committed.base;
  if (before === undefined || epochOf(before) !== epochOf(peer)) return snap("the learner's history has diverged");
  return truncate(facts, before);
}

function truncate(facts: SyncFacts, after: Zxid): SyncPlan {
  if (facts.mayTruncate) return { kind: "trunc", after };
  return snap("the learner has txns that were never committed");
}

function snap(why: string): SyncPlan {
  return { kind: "snap", why };
}
