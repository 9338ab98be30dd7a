/** The last txns of a replay, within the limits of the committed log that they will start. */
import { ByteArena } from "../../base/arena.ts";
import { Deque } from "../../base/deque.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { CommittedLimits } from "../../limits.ts";

interface Txn {
  readonly zxid: Zxid;
  payload: Uint8Array;
}

/** Txns that fill less than this share of their chunk are copied out of it. */
const FILLED_MIN = 3 / 4;

export class LastTxns {
  readonly #limits: CommittedLimits;
  readonly #txns = new Deque<Txn>();
  readonly #arena = new ByteArena();
  #bytes = 0;
  /** How many txns were pushed from the current chunk. */
  #pushed = 0;

  constructor(limits: CommittedLimits) {
    this.#limits = limits;
  }

  /** `payload` is a view of the current chunk of a log. */
  push(zxid: Zxid, payload: Uint8Array): void {
    const txns = this.#txns;
    const { committedTxns, committedBytes, crossed } = this.#limits;
    txns.push({ zxid, payload });
    this.#pushed++;
    this.#bytes += payload.length;
    while (txns.length > committedTxns || (this.#bytes > committedBytes && txns.length > 1)) {
      crossed?.(txns.length > committedTxns ? "committedTxns" : "committedBytes");
      this.#bytes -= txns.shift()!.payload.length;
    }
  }

  /** A view keeps its whole chunk in memory, and the chunk of a short log is mostly padding. */
  endChunk(chunkBytes: number): void {
    const txns = this.#txns;
    const from = Math.max(0, txns.length - this.#pushed);
    this.#pushed = 0;
    let filled = 0;
    for (let i = from; i < txns.length; i++) filled += txns.at(i)!.payload.length;
    if (filled >= FILLED_MIN * chunkBytes) return;
    for (let i = from; i < txns.length; i++) {
      const txn = txns.at(i)!;
      txn.payload = this.#arena.keep(txn.payload);
    }
  }

  /** Removes all txns, and returns them oldest first. */
  take(): Txn[] {
    const txns = this.#txns.toArray();
    this.#txns.clear();
    this.#bytes = 0;
    return txns;
  }
}
