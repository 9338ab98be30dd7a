/**
 * What a member knows to be committed. A log does not record commits, so there are only two proofs: the member has had a
 * txn in its tree while it served, or it has a txn of a later epoch. Spans, marks and snapshots prove nothing, because
 * a member stores them before its leader is established.
 */
import type { Zxid } from "../../base/zxid.ts";
import { counterOf, ZXID_ZERO } from "../../base/zxid.ts";
import type { HistoryAt } from "./evidence.ts";
import { hasCommit, isEarlierStateOf, relate, wasLossAcceptedSince } from "./evidence.ts";
import type { Span, Spans } from "./lineage.ts";
import { lastTxnAt, spanOf } from "./lineage.ts";
import type { Commit, OpenChoice, SharedLineage } from "./recovery-state.ts";

/** The last txn of a served tree at `applied`. No txn has the `initialCounter` with which a first epoch can begin. */
export function commitAt(spans: Spans, applied: Zxid, initialCounter: number): Commit | undefined {
  const zxid = lastTxnAt(spans, applied);
  const span = counterOf(zxid) === initialCounter ? undefined : spanOf(spans, zxid);
  return span && { zxid, spanId: span.id };
}

/** The last txn up to `last` that is known to be committed; 0 if none is. */
function lastCommitted(spans: Spans, last: Zxid, served: Commit | undefined): Zxid {
  const span = spanOf(spans, lastTxnAt(spans, last));
  // A leader proposes only once it is established, which commits the history before its epoch.
  const beforeEpoch = span !== undefined && counterOf(span.from) === 0 ? span.after : ZXID_ZERO;
  return served !== undefined && hasCommit(spans, last, served)
    ? (Math.max(served.zxid, beforeEpoch) as Zxid)
    : beforeEpoch;
}

/** An intact history with data. */
export interface OwnCommits extends HistoryAt {
  readonly last: Zxid;
  readonly served: Commit | undefined;
}

/**
 * The fork that a member becomes, if the leader of `epoch` lacks a txn that the member knows to be committed, and no
 * operator has accepted a loss since.
 */
export function forkUnder(own: OwnCommits, epoch: number, theirs: SharedLineage): OpenChoice | undefined {
  const { spans, identity } = own.lineage;
  if (wasLossAcceptedSince(own, { lineage: theirs, epoch })) return undefined;
  const zxid = lastCommitted(spans, own.last, own.served);
  if (!["dropped", "other"].includes(relate(spans, theirs.spans, zxid))) return undefined;
  const spanIds = spans.map(({ id }) => id).filter((id) => !theirs.spans.some((span) => span.id === id));
  if (spanIds.length < spans.length) {
    const parting = partingBefore(spans, theirs.spans, zxid);
    return parting && { kind: "fork", id: parting.span.id, spanIds, sharedUpTo: parting.sharedUpTo };
  }
  return isEarlierStateOf(identity, theirs, zxid) ? { kind: "fork", id: theirs.spans[0]!.id, spanIds } : undefined;
}

/** Where two histories have parted. */
interface Parting {
  /** The first span that only the other history has. */
  readonly span: Span;
  /** The last txn that both have. */
  readonly sharedUpTo: Zxid;
}

/** Nothing is concluded across a standalone server's span, or an epoch that Apache has led. */
function partingBefore(mine: Spans, theirs: Spans, zxid: Zxid): Parting | undefined {
  const common = theirs.findLastIndex(({ from, id }) => from <= zxid && mine.some((own) => own.id === id));
  const later = common < 0 ? [] : theirs.slice(common + 1);
  const [span] = later;
  const isRecorded = later.every(({ from, after }) => counterOf(from) === 0 && (after === 0 || spanOf(theirs, after)));
  if (span === undefined || !isRecorded) return undefined;
  const own = mine.find(({ from }) => from > theirs[common]!.from);
  return { span, sharedUpTo: Math.min(span.after, own?.after ?? Infinity) as Zxid };
}
