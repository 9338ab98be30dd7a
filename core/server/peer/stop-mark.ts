/**
 * A voter can mark the end of its log when it stops (`marksLogEnds`). If it then starts without its logs, the members
 * can tell whether another copy has as much (data-loss/missing-logs.ts).
 */
import type { Context, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf } from "../../base/zxid.ts";
import { markReached } from "../../storage/member/history-marks.ts";
import type { PeerParts } from "./parts.ts";

/** A stalled dataDir delays a stop for no longer. */
const WAIT_MAX: Millis = 2000;

export class StopMark {
  readonly #parts: PeerParts;
  #state: "unwritten" | "writing" | "ended" = "unwritten";

  constructor(parts: PeerParts) {
    this.#parts = parts;
  }

  /** Returns whether the server may halt. Ask again after each disk operation, and when `onOverdue` is called. */
  finish(cx: Context, durable: Zxid, onOverdue: (cx: Context) => void): boolean {
    if (this.#state === "unwritten" && this.#isWanted && counterOf(durable) > 0) {
      this.#state = "writing";
      this.#parts.disk.run(
        cx,
        (io) => markReached(io, [], durable),
        () => void (this.#state = "ended"),
      );
      this.#parts.disk.run(
        cx,
        (io) => io.sleep(WAIT_MAX),
        (then) => {
          this.#state = "ended";
          onOverdue(then);
        },
      );
    }
    return this.#state !== "writing";
  }

  get #isWanted(): boolean {
    const { config, lineage, repair, view } = this.#parts;
    const hasOwnLog = lineage.hasServed && !repair.isNeeded && view.isVoter(view.myId);
    return hasOwnLog && repair.marksLogEnds && config.forceSync !== false;
  }
}
