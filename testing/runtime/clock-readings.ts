/** Serves the readings of the clocks by the code of one process, and ends the loops that wait for a clock. */
import type { Millis } from "../../core/actor.ts";

type Clocks = { readonly now: Millis; readonly wall: Millis };

/** More readings than this at one instant mean a loop that would never end. */
const READINGS_MAX = 3_000_000;
/** More readings than this at one instant, of a clock that was set back, mean a loop that waits for it to catch up. */
const CATCH_UP_AFTER = 20_000;

export class ClockReadings {
  /** When the wall clock was last read, on the monotonic clock. */
  wallReadAt: Millis = -1;
  /** How far the process's wall clock is ahead of its host's, because a loop has waited for it. */
  waited: Millis = 0;
  readonly #host: Clocks;
  #count = 0;
  #instant: Millis = -1;
  #highestWall: Millis = -Infinity;

  constructor(host: Clocks) {
    this.#host = host;
  }

  read(which: keyof Clocks): Millis {
    const { now } = this.#host;
    if (now !== this.#instant) this.#count = 0;
    this.#instant = now;
    if (++this.#count > READINGS_MAX) {
      this.#count = 0;
      throw new Error("waits for the clock in a loop: virtual time advances only while the process awaits");
    }
    if (which === "now") return now;
    const { wall } = this.#host;
    if (this.#count > CATCH_UP_AFTER && wall + this.waited < this.#highestWall)
      this.waited = this.#highestWall + 1 - wall;
    this.wallReadAt = now;
    this.#highestWall = Math.max(this.#highestWall, wall + this.waited);
    return wall + this.waited;
  }
}
