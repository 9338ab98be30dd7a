/**
 * What a member writes when it stops: the record of its last commit, and for a voter perhaps a mark of the end of its log
 * (`marksLogEnds`). If it then starts without its logs, the members can tell whether another copy has as much
 * (data-loss/missing-logs.ts).
 */
import type { Context, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf } from "../../base/zxid.ts";
import { markReached } from "../../storage/member/history-marks.ts";
import type { PeerParts } from "./parts.ts";

/** A stalled dataDir delays a stop for no longer. */
const WAIT_MAX: Millis = 2000;

export class StopWrites {
  /** When {@link onOverdue} is due. */
  giveUpAt: Millis = Infinity;
  readonly #parts: PeerParts;
  #mark: "unwritten" | "writing" | "ended" = "unwritten";
  #isOverdue = false;

  constructor(parts: PeerParts) {
    this.#parts = parts;
  }

  /** Returns whether the server may halt. Ask again after each disk operation, and after {@link onOverdue}. */
  finish(cx: Context, durable: Zxid): boolean {
    if (this.#mark === "unwritten" && this.#isMarkWanted && counterOf(durable) > 0) {
      this.#mark = "writing";
      this.#parts.disk.run(
        cx,
        (io) => markReached(io, [], durable),
        () => void (this.#mark = "ended"),
      );
    }
    const isDone = this.#parts.commits.finish(cx, durable) && this.#mark !== "writing";
    if (isDone || this.#isOverdue) return true;
    this.giveUpAt = Math.min(this.giveUpAt, cx.now + WAIT_MAX);
    return false;
  }

  onOverdue(): void {
    this.#isOverdue = true;
    this.giveUpAt = Infinity;
  }

  get #isMarkWanted(): boolean {
    const { config, lineage, repair, view } = this.#parts;
    const hasOwnLog = lineage.hasServed && !repair.isNeeded && view.isVoter(view.myId);
    return hasOwnLog && repair.marksLogEnds && config.forceSync !== false;
  }
}
