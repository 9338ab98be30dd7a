/**
 * A voter with `recoverFromBestCopy` marks the end of its log when it stops. If it then starts without its logs, the
 * members can tell whether another copy has as much (data-loss/missing-logs.ts).
 */
import type { Context } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf } from "../../base/zxid.ts";
import { markReached } from "../../storage/history-marks.ts";
import type { PeerParts } from "./parts.ts";

export class StopMark {
  readonly #parts: PeerParts;
  #state: "unwritten" | "writing" | "ended" = "unwritten";

  constructor(parts: PeerParts) {
    this.#parts = parts;
  }

  /** Returns whether the server may halt. A failed write does not prevent that. */
  finish(cx: Context, durable: Zxid): boolean {
    if (this.#state === "unwritten" && this.#isWanted && counterOf(durable) > 0) {
      this.#state = "writing";
      this.#parts.disk.run(
        cx,
        (io) => markReached(io, [], durable),
        () => void (this.#state = "ended"),
      );
    }
    return this.#state !== "writing";
  }

  get #isWanted(): boolean {
    const { config, ensemble, lineage, repair, view } = this.#parts;
    const hasOwnLog = lineage.hasServed && !repair.isNeeded && view.isVoter(view.myId);
    return hasOwnLog && ensemble.recoverFromBestCopy === true && config.forceSync !== false;
  }
}
