/**
 * The last committed txns in memory, from which learners that lag a little get their DIFF (Java:
 * ZKDatabase.committedLog). Older ones are read from the log on disk.
 *
 * Invariant: the entries are contiguous and in zxid order. The zxid just before the first entry is either known or
 * marked as unknown, because guessing it made Apache's learners miss txns (ZOOKEEPER-4352).
 */
import type { BufferPool } from "../base/buffer-pool.ts";
import type { Zxid } from "../base/zxid.ts";
import { counterOf, epochOf } from "../base/zxid.ts";
import { invariant } from "../invariant.ts";
import type { CommittedLimits } from "../limits.ts";
import type { LoggedTxn } from "../storage/log/log-replay.ts";
import type { Audit } from "../verify.ts";
import { Reader } from "../jute/reader.ts";

const NOTHING = new Uint8Array(0);

export class CommittedLog {
  readonly #limits: CommittedLimits;
  /**
   * A ring that grows to `committedTxns` places; the oldest entry is at {@link #first}. Two arrays, so that an entry
   * allocates nothing.
   */
  readonly #zxids: Zxid[] = [];
  readonly #payloads: Uint8Array[] = [];
  #first = 0;
  #length = 0;
  #bytes = 0;
  #last: Zxid;
  #base: Zxid | undefined;

  /** `recovered` is what the log on disk held last, oldest first; `lastZxid` is where the history ends. */
  constructor(limits: CommittedLimits, recovered: readonly LoggedTxn[], lastZxid: Zxid) {
    this.#limits = limits;
    this.#last = lastZxid;
    for (const { zxid, payload } of recovered.slice(unbrokenFrom(recovered))) this.#push(zxid, payload, undefined);
    // The txn before the first entry is unknown, because the recovered log may have a gap there.
    this.#base = recovered.length === 0 ? lastZxid : undefined;
  }

  get length(): number {
    return this.#length;
  }
  /** The zxid of the oldest entry, or {@link max} if there is none. */
  get min(): Zxid {
    return this.length === 0 ? this.#last : this.#zxids[this.#first]!;
  }
  /** The zxid of the newest entry, or the last zxid of the history if there is none. */
  get max(): Zxid {
    return this.#last;
  }
  /** The zxid of the txn just before the oldest entry, if it is known. */
  get base(): Zxid | undefined {
    return this.#base;
  }

  /** `payload` is kept, and must not be modified afterwards. The payloads that it displaces are released to `pool`. */
  add(zxid: Zxid, payload: Uint8Array, pool?: BufferPool): void {
    invariant(zxid > this.#last, "txns are committed in zxid order");
    this.#push(zxid, payload, pool);
  }

  #push(zxid: Zxid, payload: Uint8Array, pool: BufferPool | undefined): void {
    const limits = this.#limits;
    if (this.#length === limits.committedTxns) this.#dropOldest(pool);
    const at = this.#place(this.#length++);
    this.#zxids[at] = this.#last = zxid;
    this.#payloads[at] = payload;
    this.#bytes += payload.length;
    while (this.#bytes > limits.committedBytes && this.#length > 1) {
      limits.crossed?.("committedBytes");
      this.#dropOldest(pool);
    }
  }

  #dropOldest(pool: BufferPool | undefined): void {
    const payload = this.#payloads[this.#first]!;
    this.#base = this.#zxids[this.#first]!;
    this.#payloads[this.#first] = NOTHING;
    this.#first = this.#place(1);
    this.#length--;
    this.#bytes -= payload.length;
    pool?.release(payload);
  }

  /** Entry 0 is the oldest. */
  zxidAt(index: number): Zxid {
    invariant(index >= 0 && index < this.length, "the committed log has the entry");
    return this.#zxids[this.#place(index)]!;
  }
  /** Valid until the end of this event. */
  payloadAt(index: number): Uint8Array {
    return this.#payloads[this.#place(index)] ?? NOTHING;
  }

  /** The index of the first entry after `zxid`, or {@link length} if there is none. */
  indexAfter(zxid: Zxid): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.zxidAt(middle) <= zxid) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Whether `zxid` is that of an entry, or of the txn right in front of them. */
  has(zxid: Zxid): boolean {
    if (zxid === this.#base) return true;
    const after = this.indexAfter(zxid);
    return after > 0 && this.zxidAt(after - 1) === zxid;
  }

  /** Whether every committed txn after `zxid` is in memory. */
  reaches(zxid: Zxid): boolean {
    return zxid >= (this.#base ?? this.min);
  }

  #place(index: number): number {
    const at = this.#first + index;
    return at < this.#limits.committedTxns ? at : at - this.#limits.committedTxns;
  }

  /** @internal */
  verify(audit: Audit): void {
    if (this.length > 0) audit.equal("the last zxid of the committed log", this.#last, this.zxidAt(this.length - 1));
    audit.holds(
      this.#bytes <= this.#limits.committedBytes || this.length === 1,
      "the committed log is within its bytes",
    );
    if (!audit.isDeep) return;
    const bytes = this.#payloads.reduce((sum, payload) => sum + payload.length, 0);
    audit.equal("the bytes of the committed log", this.#bytes, bytes);
    for (let i = 0, before = this.#base; i < this.length; before = this.zxidAt(i++)) {
      const zxid = this.zxidAt(i);
      audit.holds(
        before === undefined || zxid === before + 1 || epochOf(zxid) > epochOf(before),
        "the committed log has no gap",
      );
      verifyPayload(audit, zxid, this.payloadAt(i));
    }
  }
}

/** Where the last run without a gap begins. A gap between two epochs cannot be detected. */
function unbrokenFrom(txns: readonly LoggedTxn[]): number {
  for (let i = txns.length - 1; i > 0; i--) {
    const { zxid } = txns[i]!;
    const before = txns[i - 1]!.zxid;
    if (zxid <= before) return i;
    if (epochOf(zxid) === epochOf(before) && counterOf(zxid) !== counterOf(before) + 1) return i;
  }
  return 0;
}

/** The session and the cxid come before the zxid in a txn's header. */
const ZXID_AT = 12;

/** The bytes that were kept for a txn have not been reused for another. */
export function verifyPayload(audit: Audit, zxid: Zxid, payload: Uint8Array): void {
  audit.equal("the zxid in the kept bytes of a txn", new Reader(payload, ZXID_AT).zxid(), zxid);
}
