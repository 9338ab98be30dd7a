/**
 * A zxid identifies a txn only within one history: an ensemble that starts anew, or from a backup, uses the same zxids
 * again. So each leader draws a random id for its epoch, and a history keeps the list of them (its lineage), as Kafka
 * keeps leader epochs and PostgreSQL timelines. Comparing two lists shows how much two histories share.
 * docs/internals/histories.md has the rules.
 */
import type { Zxid } from "../../base/zxid.ts";
import { counterOf, epochOf, parseZxidHex, ZXID_COUNTER_MAX, ZXID_ZERO, zxidHex } from "../../base/zxid.ts";

/** The txns of one leader, or of one run of a standalone server. Apache's servers and earlier releases record none. */
export interface Span {
  /** The lower bound of the span's zxids. For a leader it is `E:0`: its epoch E with counter 0, which no txn has. */
  readonly from: Zxid;
  /** The last txn before the span. */
  readonly after: Zxid;
  /** Random, and above 0. */
  readonly id: number;
}

/** Ascending. */
export type Spans = readonly Span[];

/** This many fit into a packet under the smallest jute.maxbuffer. */
const SPANS_MAX = 32;
/** A zxid has up to 53 bits. */
const SPAN_LINE = /^span (1?[0-9a-f]{1,13}) (1?[0-9a-f]{1,13}) ([0-9a-f]{1,8})$/gm;

export function spanOf(spans: Spans, zxid: Zxid): Span | undefined {
  const span = spans.findLast(({ from }) => from <= zxid);
  return span !== undefined && epochOf(span.from) === epochOf(zxid) ? span : undefined;
}

/** The last txn at or before `zxid`. For `E:0` it is the txn before that epoch, if `spans` records it. */
export function lastTxnAt(spans: Spans, zxid: Zxid): Zxid {
  return counterOf(zxid) === 0 ? (spanOf(spans, zxid)?.after ?? zxid) : zxid;
}

/** Appends a span that begins at `from` to the lineage of a history that ends with `last`. */
export function withSpan(spans: Spans, last: Zxid, from: Zxid, id: number): Spans {
  const after = lastTxnAt(spans, last);
  // A span without txns stays: another server may hold its uncommitted ones.
  const kept = spans.filter((span) => span.from < from && (span.from <= last || span.after === after));
  return [...kept, { from, after, id }].slice(-SPANS_MAX);
}

/**
 * Whether the lineage shows txns between `last` and `zxid`. A leader that records a span skips no zxid, and begins with
 * the counter 1, or the one after `initialCounter`.
 */
export function hasTxnsBetween(spans: Spans, last: Zxid, zxid: Zxid, initialCounter: number): boolean {
  const span = spanOf(spans, zxid);
  if (span === undefined || counterOf(span.from) > 0 || zxid === last + 1) return false;
  const before = counterOf(zxid) === 1 ? counterOf(span.after) : span.after === 0 ? counterOf(zxid) - 1 : 0;
  if (last === 0 && isInitialCounter(before, initialCounter)) return false;
  if (counterOf(zxid) !== 1 && counterOf(zxid) !== initialCounter + 1) return true;
  return counterOf(span.after) > 0 && span.after > lastTxnAt(spans, last);
}

/** The last txn that a history up to `zxid` must have; 0 if the lineage does not show one. */
export function lastTxnUpTo(spans: Spans, zxid: Zxid, initialCounter: number): Zxid {
  const last = lastTxnAt(spans, zxid);
  const isTxn = counterOf(last) > 0 && (last === zxid || !isInitialCounter(counterOf(last), initialCounter));
  return isTxn ? last : ZXID_ZERO;
}

/**
 * Whether the first epoch began at `counter`, which no txn has. The setting serves to test a rollover, and may have been
 * removed since. No history gets half that far without a snapshot.
 */
function isInitialCounter(counter: number, initialCounter: number): boolean {
  return initialCounter > 0 ? counter === initialCounter : counter > ZXID_COUNTER_MAX / 2;
}

/** Both lists name the same writer for `zxid`, or neither names one. Only then can zxids be compared. */
export function agreeOn(mine: Spans, theirs: Spans, zxid: Zxid): boolean {
  return [zxid, lastTxnAt(mine, zxid)].every((each) => spanOf(mine, each)?.id === spanOf(theirs, each)?.id);
}

/** One line for each span, on disk and on the wire. */
export function formatSpans(spans: Spans): string {
  return spans.map(({ from, after, id }) => `span ${zxidHex(from)} ${zxidHex(after)} ${id.toString(16)}\n`).join("");
}

/** Other lines are skipped. A list that is out of order counts as none. */
export function parseSpans(text: string): Spans {
  const spans = Array.from(text.matchAll(SPAN_LINE), (match) => ({
    from: parseZxidHex(match[1]!)!,
    after: parseZxidHex(match[2]!)!,
    id: Number.parseInt(match[3]!, 16),
  }));
  const isOrdered = spans.every(({ from, after }, i) => after < from && from > (spans[i - 1]?.from ?? 0));
  return isOrdered ? spans.slice(-SPANS_MAX) : [];
}
