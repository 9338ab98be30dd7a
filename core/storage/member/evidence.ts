/**
 * Turns what members store and report into named facts, from which the rules decide. Some of these facts are recorded
 * nowhere, and are inferred from one of three signs: a jump of the epoch, the order of two wall-clock times, or a lineage
 * that may be left over from other data. No other code draws a conclusion from those signs. Every function here is pure.
 * docs/internals/histories.md has the arguments.
 */
import type { Millis } from "../../actor.ts";
import type { Prng } from "../../base/prng.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf, epochOf, packZxid, ZXID_COUNTER_MAX, ZXID_ZERO } from "../../base/zxid.ts";
import { hasData, oldestNode } from "../../tree/data-age.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { LOSS_EPOCH_JUMP } from "./epochs.ts";
import type { Identity, Origin } from "./identity.ts";
import type { Spans } from "./lineage.ts";
import { lastTxnAt, spanOf } from "./lineage.ts";
import type { Commit, SharedLineage, StoredState } from "./recovery-state.ts";

// Whether a loss was accepted. Apache and releases before 0.9.0 keep no record of that, but their epochs have jumped.

/** Elections alone do not skip half of a jump. */
function isLossBetween(earlierEpoch: number, laterEpoch: number): boolean {
  return laterEpoch - earlierEpoch >= LOSS_EPOCH_JUMP / 2;
}

/** Whether a voter has accepted a loss since the history of `currentEpoch`. */
export function hasAcceptedLoss(acceptedEpoch: number, currentEpoch: number): boolean {
  return isLossBetween(currentEpoch, acceptedEpoch);
}

/** A history with the latest epoch that it has reached. */
export interface HistoryAt {
  readonly lineage: SharedLineage;
  readonly epoch: number;
}

/** Whether the `leader` goes on from a loss that was accepted after this server's history. */
export function wasLossAcceptedSince(own: HistoryAt, leader: HistoryAt): boolean {
  const isRecorded = (leader.lineage.loss?.zxid ?? -1) > (own.lineage.loss?.zxid ?? -1);
  return isRecorded || isLossBetween(own.epoch, leader.epoch);
}

/** Whether `zxid` is the last txn that an accepted loss has kept. */
export function wasLossAcceptedAfter(spans: Spans, zxid: Zxid): boolean {
  return spans.some(({ from, after }) => after === zxid && isLossBetween(epochOf(zxid), epochOf(from)));
}

/** A member that joins later has not taken part in the recovery. */
const RECENT: Millis = 3_600_000;

export function isRecentLoss(time: Millis, wall: Millis): boolean {
  return wall - time <= RECENT;
}

// How two histories relate

/**
 * How one of this server's txns relates to a leader's history:
 * - `shared`: part of it;
 * - `dropped`: not part of it, because a later leader of the same history went on without it;
 * - `other`: not part of it, and it may well have been committed;
 * - `unknown`: the lists do not say.
 */
export type Relation = "shared" | "dropped" | "other" | "unknown";

export function relate(mine: Spans, theirs: Spans, last: Zxid): Relation {
  const zxid = lastTxnAt(mine, last);
  const [own, their] = [spanOf(mine, zxid), spanOf(theirs, zxid)];
  const isRecorded = own !== undefined && their !== undefined;
  if (isRecorded && own.id !== their.id) return "other";
  const next = theirs.find(({ from }) => from > zxid);
  if (next !== undefined && zxid > next.after && counterOf(zxid) > 0) {
    const followsLoss = isLossBetween(epochOf(zxid), epochOf(next.from));
    // What a standalone server logs is committed.
    const isStandalone = own !== undefined && counterOf(own.from) > 0;
    // A leader that does not know the span started from a backup.
    const isFromBackup = own !== undefined && their === undefined;
    return followsLoss || isStandalone || counterOf(next.from) > 0 || isFromBackup ? "other" : "dropped";
  }
  // An unrecorded epoch before the next span hides where this one ended.
  return isRecorded && (next === undefined || epochOf(next.after) === epochOf(zxid)) ? "shared" : "unknown";
}

/** Whether the history that ends with `last` has that txn. */
export function hasCommit(spans: Spans, last: Zxid, { zxid, spanId }: Commit): boolean {
  return zxid <= last && spanOf(spans, zxid)?.id === spanId && relate(spans, spans, zxid) === "shared";
}

/**
 * Whether a history that ends before a recorded `commit` has lost it. The lineage must still have the txn in its span,
 * which it does not after an accepted loss, a seeding or a restore. And the member must have begun a log with syncs since
 * its last start or rewrite (`hasMarkedLog`). Those accept the history as it is, and before 0.13.0 they left the record.
 */
export function hasLostCommit(spans: Spans, commit: Commit, hasMarkedLog: boolean): boolean {
  return hasMarkedLog && hasCommit(spans, commit.zxid, commit);
}

/** Whether the leader's history has left txns of `epoch` behind that may have been committed, as after an accepted loss. */
export function isEpochGivenUp(theirs: Spans, epoch: number): boolean {
  return epoch > 0 && relate([], theirs, packZxid(epoch, ZXID_COUNTER_MAX)) === "other";
}

/**
 * Whether a leader without a common span has this ensemble's history from before the txn `zxid`. A seeding draws another
 * identity. An online restore keeps it, and begins the lineage after every commit. So a lineage that begins earlier is from
 * before this member's restore, or from before its oldest span.
 */
export function isEarlierStateOf(own: Identity | undefined, theirs: SharedLineage, zxid: Zxid): boolean {
  const [first] = theirs.spans;
  return own !== undefined && own.id === theirs.identity?.id && first !== undefined && first.from <= zxid;
}

/** Whether a history that has reached `currentEpoch` has skipped the epoch of this span, or has it under another leader. */
export function lacksSpan(spans: Spans, currentEpoch: number, epoch: number, spanId: number): boolean {
  const own = spanOf(spans, packZxid(epoch, 0));
  return own === undefined ? currentEpoch > epoch : own.id !== spanId;
}

// Which ensemble some data is of. Only data with neither an identity nor a span is placed by clocks.

const NEVER: Millis = 2 ** 48;

/** Every election message needs it, and the root may have millions of children. */
const OLDEST = new WeakMap<DataTree, Millis>();

/** The identity of data that comes without one. */
function identityOf(tree: DataTree): Identity {
  const oldest = OLDEST.get(tree) ?? oldestNode(tree)?.ctime;
  if (oldest !== undefined) OLDEST.set(tree, oldest);
  const rootTime = tree.mtime(tree.find("/")) || NEVER;
  return { id: 0, beganEmpty: false, since: Math.max(0, Math.min(oldest ?? NEVER, rootTime)) };
}

/** For a leader without one. A member may lose it after a restore, and even an empty backup counts as data. */
export function drawIdentity(prng: Prng, wall: Millis, tree: DataTree): Identity {
  const since = Math.min(identityOf(tree).since, Math.max(0, wall));
  return { id: 1 + prng.below(0xffff_ffff), beganEmpty: !hasData(tree) && tree.restoredAt === 0, since };
}

/** How far the clocks of two leaders may differ before one of them counts as wrong. */
const CLOCK_SKEW_MAX: Millis = 5 * 60_000;

/**
 * For a later leader, whose clock stamps the next txns. It may be behind the first leader's, and a member that has lost its
 * lineage would then seem to have older data than its own ensemble can have. So the start moves back. But any data from
 * after the start passes for this ensemble's, so a wrong clock does not move it back at all. The first leader's clock may
 * have been the wrong one, so the start moves forward for as long as no client has written.
 */
export function continuedIdentity(identity: Identity, wall: Millis, tree: DataTree): Identity {
  const since = Math.max(0, wall);
  const isSkewed = since < identity.since && identity.since - since <= CLOCK_SKEW_MAX;
  const isUnused = since - identity.since > CLOCK_SKEW_MAX && !hasData(tree);
  return identity.beganEmpty && (isSkewed || isUnused) ? { ...identity, since } : identity;
}

/** Whether a leader's clock is before the start of an ensemble that began empty. */
export function isBeforeStart({ beganEmpty, since }: Identity, wall: Millis): boolean {
  return beganEmpty && wall < since;
}

/** After an online restore the ensemble is the same, but its data may be older than its start. */
export function restoredIdentity({ id, since }: Identity, tree: DataTree): Identity {
  return { id, beganEmpty: false, since: Math.min(identityOf(tree).since, since) };
}

/** The identity that a member reports. Without a stored one, it dates its tree, or the readable part of damaged files. */
export function reportedIdentity(stored: Identity | undefined, tree: DataTree, readableSince?: Millis): Identity {
  if (stored !== undefined) return stored;
  const identity = identityOf(tree);
  return readableSince === undefined ? identity : { ...identity, since: readableSince };
}

/**
 * Ids alone do not decide it, because a downgrade drops the identity and the next upgrade draws another. A common span
 * shows that. Only data without either is placed by clocks: an ensemble that began empty cannot have older data.
 */
export function areDifferentEnsembles(a: Origin, b: Origin): boolean {
  if (a.id === b.id || a.spanIds.some((id) => b.spanIds.includes(id))) return false;
  if (a.isFork === true || b.isFork === true) return [a, b].every(({ id }) => id !== 0);
  const excludes = (empty: Origin, other: Origin): boolean =>
    empty.beganEmpty && (other.id !== 0 || other.spanIds.length > 0 || other.since < empty.since);
  return excludes(a, b) || excludes(b, a);
}

/** For sorting: the side that began first comes first. The two sides of a fork have the same start. */
export function compareStarts(a: Identity, b: Identity): number {
  return a.since - b.since;
}

// Whether a lineage describes the data beside it. It is stored before currentEpoch and before the leader's txns, so an
// interrupted synchronization can leave a member with the lineage of any ensemble.

/** Which of a member's own files lie beside its lineage. */
export interface FilesBeside {
  readonly hasEpochFiles: boolean;
  readonly hasMarks: boolean;
}

/**
 * Without epoch files the data was copied in, and the lineage describes the previous data. If the marks are left too, a
 * start takes them for this history's, and needs the spans for as long as the history `mayHaveGap`.
 */
export function isLineageLeftOver({ hasEpochFiles, hasMarks }: FilesBeside, mayHaveGap: boolean): boolean {
  return !hasEpochFiles && !(mayHaveGap && hasMarks);
}

/** The latest epoch of a history. An interrupted DIFF leaves txns of a later epoch than the current one. */
export function reachedEpoch(currentEpoch: number, last: Zxid): number {
  return Math.max(currentEpoch, epochOf(last));
}

/** The currentEpoch of a member that has no txn. Undefined if it has one. */
export type EmptyIn = number | undefined;

/** `last`: where the member's history ends, or will end after a TRUNC. */
export function emptyEpochOf(spans: Spans, currentEpoch: number, last: Zxid): EmptyIn {
  return lastTxnAt(spans, last) === 0 ? currentEpoch : undefined;
}

/** Whether a member without a txn has been part of the ensemble that its lineage describes. */
export function hasOwnSpans({ spans, continuesOwn }: StoredState, epoch: EmptyIn): boolean {
  return epoch !== undefined && epoch > 0 && (continuesOwn || endsBy(spans, epoch));
}

/** Whether a leader's `spans` go beyond the currentEpoch of such a member, and continue its own. */
export function continuesOwnSpans(spans: Spans, stored: StoredState, epoch: EmptyIn): boolean {
  if (epoch === undefined || endsBy(spans, epoch) || !hasOwnSpans(stored, epoch)) return false;
  return stored.spans.some((own) => spans.some(({ id }) => id === own.id));
}

/**
 * Whether a leader has nothing of the ensemble that its lineage describes, as after an interrupted SNAP. Members with that
 * data must not follow it. An ensemble that no client has used goes on, or a member that was absent would return as a foreign one.
 */
export function beginsNewEnsemble(stored: StoredState, currentEpoch: number, last: Zxid): boolean {
  return last === ZXID_ZERO && !hasOwnSpans(stored, currentEpoch);
}

/** The spans that a leader continues. Without a txn, it goes on as it was before an interrupted synchronization. */
export function spansToContinue(stored: StoredState, epoch: EmptyIn, last: Zxid): Spans {
  if (epoch === undefined || last > 0 || !hasOwnSpans(stored, epoch)) return stored.spans;
  return stored.spans.filter((span) => endsBy([span], epoch));
}

function endsBy(spans: Spans, epoch: number): boolean {
  return spans.every(({ from }) => epochOf(from) <= epoch);
}

/**
 * The spans of damaged files that go as far as `reached`. Any leader may lack an epoch that was never established, so that
 * is left out: no file reaches into it, and no loss precedes it.
 */
export function spansWithTxns(spans: Spans, reached: Zxid, theirs: Spans): Spans {
  return spans.filter(
    ({ from }) => from < reached || spanOf(theirs, from) || isLossBetween(epochOf(reached), epochOf(from)),
  );
}

/** What else shows that a member has been part of an ensemble. */
export interface SignsOfJoining {
  /** It has a currentEpoch, or a snapshot or log with txns. */
  readonly hasHistory: boolean;
  /** It is a voter that has adopted an epoch, and does not list itself as joined. Its ensemble never began. */
  readonly hasNeverServed: boolean;
}

/** Whether a member has joined the ensemble that its lineage describes, so that its unreadable files count as data. */
export function hasJoined({ identity, spans }: SharedLineage, signs: SignsOfJoining): boolean {
  return (identity !== undefined || spans.length > 0) && signs.hasHistory && !signs.hasNeverServed;
}
