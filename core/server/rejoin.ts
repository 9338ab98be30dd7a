/**
 * A member that has never adopted an epoch is new, or has lost its disk. It votes as a new member until another one says
 * that it has joined before. From then on it needs a repair (repair.ts), and follows no leader until it has made up for
 * its promises (lost-promises.ts).
 */
import type { Context, Millis } from "../actor.ts";
import type { Screened } from "../election/election.ts";
import { EXIT_DATA_DIRECTORY } from "../exit-codes.ts";
import type { Mutants } from "../mutants.ts";
import type { Notification } from "../protocol/election-messages.ts";
import { PeerState } from "../protocol/election-messages.ts";
import { StorageError } from "../storage/disk-runner.ts";
import { EPOCHS_AHEAD_MAX } from "../storage/epochs.ts";
import { noteRepair } from "../storage/repair-files.ts";
import type { RoleHost } from "../zab/role.ts";
import { JoinedMembers } from "./joined-members.ts";
import { LostPromises } from "./lost-promises.ts";
import type { Repair } from "./repair.ts";

type RejoinHost = Pick<RoleHost, "config" | "ensemble" | "view" | "epochs" | "disk"> & { readonly repair: Repair };

interface Lifecycle {
  readonly isElecting: boolean;
  onDataLost(cx: Context): void;
  lookForLeader(cx: Context): void;
}

/**
 * - `unnoted`: the loss is known in memory only; - `writing`: the note, or the promise, is on its way to the disk;
 * - `asking`: it waits for the other voters' epochs; - `ready`: it may follow a leader.
 */
type Phase = "unnoted" | "writing" | "asking" | "ready";

export class Rejoin {
  readonly joined: JoinedMembers;
  readonly #host: RejoinHost;
  readonly #mutants: Mutants;
  readonly #lifecycle: Lifecycle;
  readonly #promises: LostPromises;
  #isEmpty = false;
  #phase: Phase = "ready";

  constructor(host: RejoinHost, mutants: Mutants, lifecycle: Lifecycle) {
    this.#host = host;
    this.#mutants = mutants;
    this.#lifecycle = lifecycle;
    this.joined = new JoinedMembers(host.view, host.disk);
    this.#promises = new LostPromises(host.view);
  }

  /** `isEmpty`: the directory holds no txn. */
  onRecovered(now: Millis, isEmpty: boolean): void {
    const { config, ensemble, epochs, repair } = this.#host;
    this.#isEmpty = isEmpty;
    // A leader takes at most initLimit to choose an epoch, and as long again to collect promises.
    this.#promises.settledAt = now + 2 * ensemble.initLimit * config.tickTime;
    if (repair.isNeeded && epochs.current === 0) this.#phase = "asking";
  }

  /** Sees each notification before the election does, and decides how it counts there. */
  screen(cx: Context, from: number, n: Notification): Screened {
    this.joined.onHeard(cx, from, n.report);
    if (this.#mutants.has("wiped-member-votes")) return "counts";
    if (this.#revealsLoss(cx, from, n)) this.#lifecycle.onDataLost(cx);
    const mayFollow = this.#phase === "ready";
    if (this.#lifecycle.isElecting) this.#advance(cx);
    if (n.state !== PeerState.looking) return mayFollow ? "counts" : "ignored";
    return n.report?.currentEpoch === 0 && this.joined.has(from) ? "no-history" : "counts";
  }

  /** True for the first notification that shows that this server has lost its data. */
  #revealsLoss(cx: Context, from: number, n: Notification): boolean {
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

  /** Only between roles, when no role can write a note or an epoch. */
  #advance(cx: Context): void {
    const { disk, epochs } = this.#host;
    if (this.#phase === "unnoted") {
      this.#phase = "writing";
      disk.run(
        cx,
        (io) => noteRepair(io, this.#isEmpty),
        (then, error) => {
          if (error instanceof StorageError) return then.halt(EXIT_DATA_DIRECTORY, error.message);
          this.#phase = "asking";
          this.#advance(then);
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
        if (areCovered) this.#lifecycle.lookForLeader(then);
        else this.#advance(then);
      });
    }
  }
}
