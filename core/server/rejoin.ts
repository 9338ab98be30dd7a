/**
 * A member that has never adopted an epoch is new, or has lost its disk. It votes as a new member until another one says
 * that it has joined before. From then on it needs a repair (repair.ts), and follows no leader until it has made up for
 * its promises (lost-promises.ts).
 */
import type { Context, Millis } from "../actor.ts";
import type { ServerConfig } from "../config.ts";
import { EXIT_DATA_DIRECTORY } from "../exit-codes.ts";
import type { Notification } from "../protocol/election-messages.ts";
import type { QuorumView } from "../quorum/view.ts";
import type { DiskRunner } from "../storage/disk-runner.ts";
import { StorageError } from "../storage/disk-runner.ts";
import type { Epochs } from "../storage/epochs.ts";
import { EPOCHS_AHEAD_MAX } from "../storage/epochs.ts";
import { noteRepair } from "../storage/repair-files.ts";
import { LostPromises } from "./lost-promises.ts";
import type { Repair } from "./repair.ts";

interface RejoinHost {
  readonly config: ServerConfig;
  readonly view: QuorumView;
  readonly epochs: Epochs;
  readonly disk: DiskRunner;
  readonly repair: Repair;
}

/**
 * - `unnoted`: the loss is known in memory only; - `writing`: the note, or the promise, is on its way to the disk;
 * - `asking`: it waits for the other voters' epochs; - `ready`: it may follow a leader.
 */
type Phase = "unnoted" | "writing" | "asking" | "ready";

export class Rejoin {
  readonly #host: RejoinHost;
  readonly #promises: LostPromises;
  readonly #isEmpty: boolean;
  readonly #onReady: (cx: Context) => void;
  #phase: Phase;

  /** Made after recovery. `isEmpty`: the directory holds no txn. */
  constructor(host: RejoinHost, now: Millis, isEmpty: boolean, onReady: (cx: Context) => void) {
    const { config, view, epochs, repair } = host;
    this.#host = host;
    this.#isEmpty = isEmpty;
    this.#onReady = onReady;
    // A leader takes at most initLimit to choose an epoch, and as long again to collect promises.
    this.#promises = new LostPromises(view, now + 2 * config.ensemble!.initLimit * config.tickTime);
    this.#phase = repair.isNeeded && epochs.current === 0 ? "asking" : "ready";
  }

  get mayFollow(): boolean {
    return this.#phase === "ready";
  }

  /** True if the message shows that this server has lost its data. It must then leave its role, or vote again. */
  onHeard(cx: Context, from: number, n: Notification): boolean {
    const { view, epochs, repair } = this.#host;
    if (epochs.current > 0 || !view.has(from) || (n.report?.acceptedEpoch ?? n.peerEpoch) > EPOCHS_AHEAD_MAX)
      return false;
    this.#promises.onHeard(cx.now, from, n);
    if (repair.isNeeded || view.isAlone) return false;
    // Apache's servers and earlier releases keep no list. If they have had a leader, this voter may have been there.
    const hasJoined = n.report?.joined.includes(view.myId) ?? (n.peerEpoch > 0 && view.isVoter(view.myId));
    if (!hasJoined) return false;
    repair.beginEmpty(cx, from, n.report !== undefined);
    this.#phase = "unnoted";
    return true;
  }

  /** Call it while the server looks for a leader, when no role can write a note or an epoch. */
  advance(cx: Context): void {
    const { disk, epochs } = this.#host;
    if (this.#phase === "unnoted") {
      this.#phase = "writing";
      disk.run(
        cx,
        (io) => noteRepair(io, this.#isEmpty),
        (then, error) => {
          if (error instanceof StorageError) return then.halt(EXIT_DATA_DIRECTORY, error.message);
          this.#phase = "asking";
          this.advance(then);
        },
      );
    } else if (this.#phase === "asking") {
      const { epoch, areCovered } = this.#promises;
      // Each report is stored at once, for an operator's override to build on.
      if (!areCovered && epoch <= epochs.accepted) return;
      this.#phase = "writing";
      epochs.setAccepted(cx, Math.max(epochs.accepted, epoch), (then, ok) => {
        if (!ok) return then.halt(EXIT_DATA_DIRECTORY, epochs.writeFailure);
        this.#phase = areCovered ? "ready" : "asking";
        if (areCovered) this.#onReady(then);
        else this.advance(then);
      });
    }
  }
}
