/**
 * Detects that this member has lost its data, and decides when it may take part again. A member whose directory has no
 * currentEpoch is either new or has lost its disk. It votes as a new member until another one reports that it has been
 * in the ensemble before. Then it needs a repair (a leader's snapshot; repair.ts), and follows no leader until it has
 * rebuilt its acceptedEpoch (its "promises") from the other voters'. A member whose history has diverged from the
 * ensemble's (`isOther`) needs a repair too. The `lineage` reveals that: it gives each epoch's leader a random id.
 * `bugs` switches on deliberate bugs, for tests.
 */
import type { Context } from "../actor.ts";
import { packZxid } from "../base/zxid.ts";
import type { Election, Screened } from "../election/election.ts";
import { EXIT_DATA_DIRECTORY } from "../exit-codes.ts";
import type { Bugs } from "../mutants.ts";
import type { Notification } from "../protocol/election-messages.ts";
import { PeerState } from "../protocol/election-messages.ts";
import { StorageError } from "../storage/disk-runner.ts";
import { EPOCHS_AHEAD_MAX } from "../storage/epochs.ts";
import { spanOf } from "../storage/lineage.ts";
import { noteRepair } from "../storage/repair-files.ts";
import type { RoleHost } from "../zab/role.ts";
import { JoinedMembers } from "./joined-members.ts";
import { LostPromises } from "./lost-promises.ts";
import type { Repair } from "./repair.ts";
import { VoterReports } from "./voter-reports.ts";

type RejoinHost = Pick<RoleHost, "config" | "ensemble" | "view" | "epochs" | "lineage" | "disk"> & {
  readonly repair: Repair;
};

interface Lifecycle {
  readonly election: Election;
  readonly isElecting: boolean;
  onDataLost(cx: Context): void;
  lookForLeader(cx: Context): void;
}

/**
 * - `unnoted`: the loss is known in memory only;
 * - `writing`: the record of the loss, or acceptedEpoch, is being written;
 * - `asking`: it waits for the other voters' epochs;
 * - `ready`: it may follow a leader.
 */
type Phase = "unnoted" | "writing" | "asking" | "ready";

export class Rejoin {
  readonly joined: JoinedMembers;
  readonly reports: VoterReports;
  readonly #host: RejoinHost;
  readonly #bugs: Bugs;
  readonly #lifecycle: Lifecycle;
  readonly #promises: LostPromises;
  #isEmpty = false;
  #awaitsVoters = false;
  #phase: Phase = "ready";

  constructor(host: RejoinHost, bugs: Bugs, lifecycle: Lifecycle) {
    this.#host = host;
    this.#bugs = bugs;
    this.#lifecycle = lifecycle;
    this.joined = new JoinedMembers(host.view, host.disk);
    this.reports = new VoterReports(host.view, (id) => lifecycle.election.links.isUp(id));
    this.#promises = new LostPromises(host.view);
  }

  /** Whether this member has ever taken a leader's epoch. One derived from copied-in ("seeded") data is no proof. */
  get hasAdopted(): boolean {
    const { epochs, lineage } = this.#host;
    return epochs.current > 0 && epochs.current !== lineage.seededEpoch;
  }
  /**
   * With `recoverFromBestCopy`, an empty member does not vote before it has heard from every voter, or from one with a
   * history. Members may start in any order, and the one that has data to load starts slowest.
   */
  get awaitsVoters(): boolean {
    return this.#awaitsVoters && !this.hasAdopted;
  }
  get lacksPromises(): boolean {
    return this.#phase === "asking";
  }
  get isWriting(): boolean {
    return this.#phase === "unnoted" || this.#phase === "writing";
  }

  /** `isEmpty`: the directory holds no txn. */
  onRecovered(cx: Context, isEmpty: boolean): void {
    const { config, ensemble, lineage, repair, view } = this.#host;
    this.#isEmpty = isEmpty;
    // A leader takes at most initLimit to choose an epoch, and as long again to collect promises.
    this.#promises.settledAt = cx.now + 2 * ensemble.initLimit * config.tickTime;
    this.#awaitsVoters = ensemble.recoverFromBestCopy === true && isEmpty && !view.isAlone && view.isVoter(view.myId);
    if (view.isAlone) lineage.isOther = false;
    if (lineage.isOther && !repair.isNeeded) repair.beginOther(cx, "an earlier run found that");
    if (repair.isNeeded && !this.hasAdopted && !lineage.isOther) this.#phase = "asking";
  }

  onOtherHistory(cx: Context, evidence: string): void {
    this.#host.lineage.isOther = true;
    this.#host.repair.beginOther(cx, evidence);
    this.#phase = "unnoted";
  }

  /** A loss that was found during a role is stored at once, whether or not another server answers. */
  onLooking(cx: Context): void {
    if (this.#phase === "unnoted") this.#advance(cx);
  }

  /** Called once a loss of data is accepted. Stores `epoch`, and follows no leader until `then` has called `done`. */
  acceptEpochAfterLoss(cx: Context, epoch: number, then: (cx: Context, done: (cx: Context) => void) => void): void {
    const { epochs } = this.#host;
    this.#phase = "writing";
    epochs.setAccepted(cx, epoch, (later, ok) => {
      if (!ok) return later.halt(EXIT_DATA_DIRECTORY, epochs.writeFailure);
      then(later, (last) => this.#onReady(last));
    });
  }

  /** Sees each notification before the election does, and decides how it counts there. */
  screen(cx: Context, from: number, n: Notification): Screened {
    this.joined.onHeard(cx, from, n.report);
    this.reports.onHeard(from, n);
    if (this.#bugs.wipedMemberVotes) return "counts";
    if (this.#revealsLoss(cx, from, n) || this.#revealsOtherHistory(cx)) this.#lifecycle.onDataLost(cx);
    if (this.awaitsVoters && this.#hasHeardEnough(n)) {
      this.#awaitsVoters = false;
      if (this.#lifecycle.isElecting) this.#lifecycle.lookForLeader(cx);
    }
    const mayFollow = this.#phase === "ready";
    if (this.#lifecycle.isElecting) this.#advance(cx);
    if (n.state !== PeerState.looking) return mayFollow ? "counts" : "ignored";
    return n.report?.currentEpoch === 0 && this.joined.has(from) ? "no-history" : "counts";
  }

  #hasHeardEnough({ zxid, peerEpoch, report }: Notification): boolean {
    const hasHistory = Math.max(zxid, peerEpoch, report?.standing?.lastZxid ?? 0, report?.joined.length ?? 0) > 0;
    return hasHistory || this.reports.present.length === this.#host.view.voters().length - 1;
  }

  /** True for the first notification that shows that this server has lost its data. */
  #revealsLoss(cx: Context, from: number, n: Notification): boolean {
    const { view, epochs, repair } = this.#host;
    if (this.hasAdopted || !view.has(from) || (n.report?.acceptedEpoch ?? n.peerEpoch) > EPOCHS_AHEAD_MAX) return false;
    this.#promises.onHeard(cx.now, from, n);
    if (repair.isNeeded || view.isAlone || this.#phase !== "ready") return false;
    // Apache's servers and earlier releases do not list past members. If they have had a leader, this one may be one.
    const mayHaveJoined = epochs.current === 0 && n.peerEpoch > 0 && view.isVoter(view.myId);
    const hasJoined = n.report?.joined.includes(view.myId) ?? mayHaveJoined;
    if (!hasJoined) return false;
    const isSeeded = this.#host.lineage.seededEpoch !== undefined && !this.#isEmpty;
    repair.beginEmpty(cx, from, n.report !== undefined, isSeeded);
    // Seeded data is intact, so no loss is recorded: the next start would treat it as damaged. That start detects it
    // again.
    this.#phase = isSeeded ? "asking" : "unnoted";
    return true;
  }

  /**
   * True if a quorum serves in an epoch that this server's history has under another leader, or has skipped. This
   * server could otherwise win the next election, and replace the data that clients are using.
   */
  #revealsOtherHistory(cx: Context): boolean {
    const { epochs, lineage, repair } = this.#host;
    const served = repair.isNeeded || !this.#lifecycle.isElecting ? undefined : this.reports.served;
    if (served === undefined) return false;
    if (this.#bugs.otherHistoryMixed || this.#bugs.otherHistoryDeleted) return false;
    const own = spanOf(lineage.spans, packZxid(served.epoch, 0));
    if (own === undefined ? epochs.current <= served.epoch : own.id === served.spanId) return false;
    this.onOtherHistory(cx, `a quorum serves in epoch ${served.epoch}, whose leader is not in this server's history`);
    return true;
  }

  #onReady(cx: Context): void {
    this.#phase = "ready";
    if (this.#lifecycle.isElecting) this.#lifecycle.lookForLeader(cx);
  }

  /** Runs only between roles, so that it cannot race with a role's writes of an epoch or of the record of the loss. */
  #advance(cx: Context): void {
    const { disk, epochs, lineage } = this.#host;
    if (this.#phase === "unnoted") {
      this.#phase = "writing";
      disk.run(
        cx,
        (io) => (lineage.isOther ? lineage.write(io) : noteRepair(io, this.#isEmpty)),
        (then, error) => {
          if (error instanceof StorageError) return then.halt(EXIT_DATA_DIRECTORY, error.message);
          if (lineage.isOther) return this.#onReady(then);
          this.#phase = "asking";
          this.#advance(then);
        },
      );
    } else if (this.#phase === "asking") {
      const { epoch, areCovered } = this.#promises;
      // Each higher epoch is stored at once, because `vivarium data accept-loss` starts from the stored one.
      if (!areCovered && epoch <= epochs.accepted) return;
      this.#phase = "writing";
      epochs.setAccepted(cx, Math.max(epochs.accepted, epoch), (then, ok) => {
        if (!ok) return then.halt(EXIT_DATA_DIRECTORY, epochs.writeFailure);
        if (areCovered) return this.#onReady(then);
        this.#phase = "asking";
        this.#advance(then);
      });
    }
  }
}
