/**
 * The bounds of the part of a log that waits for a sync. txn-log.ts keeps them, so torn-tail.ts can take a hole in a
 * longer tail for damage. Both use the times in the txns, and neither reads a clock.
 */
import type { Millis } from "../../actor.ts";
import { intAt } from "../snapshot/snapshot-body.ts";

export const UNSYNCED_BYTES_MAX: number = 16 * 1024 * 1024;
export const UNSYNCED_TIME_MAX: Millis = 5000;

/** The offset of the time in a txn header: after the session, the cxid and the zxid. */
const TIME_OFFSET = 20;

/** The time of the serialised txn that begins at `start`. */
export function timeIn(payload: Uint8Array, start: number): Millis {
  const at = start + TIME_OFFSET;
  return intAt(payload, at) * 0x1_0000_0000 + (intAt(payload, at + 4) >>> 0);
}

/** The times of some txns. They need not ascend, because a clock can step back. */
export class TimeRange {
  #earliest: Millis = Infinity;
  #latest: Millis = -Infinity;

  get isEmpty(): boolean {
    return this.#earliest > this.#latest;
  }

  /** Whether a txn of this time may be unsynced together with all of them. */
  admits(time: Millis): boolean {
    return time - this.#earliest <= UNSYNCED_TIME_MAX && this.#latest - time <= UNSYNCED_TIME_MAX;
  }

  add(time: Millis): void {
    if (time < this.#earliest) this.#earliest = time;
    if (time > this.#latest) this.#latest = time;
  }

  clear(): void {
    this.#earliest = Infinity;
    this.#latest = -Infinity;
  }
}
