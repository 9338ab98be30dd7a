/**
 * Detects that this member has lost its data, and decides when it may take part again. A member whose directory has no
 * currentEpoch is either new or has lost its disk. It votes as a new member until another one reports that it has been
 * in the ensemble before. Then it needs a repair (a leader's snapshot; repair.ts), and follows no leader until it has
 * rebuilt its acceptedEpoch (its "promises") from the other voters'. A member that gives its history up for the
 * ensemble's (`isOther`) needs a repair too. One with the data of another ensemble stays out of this one's elections.
 * docs/internals/recovery.md has the rules.
 */
import type { Context, Millis } from "../actor.ts";
import { packZxid } from "../base/zxid.ts";
import { coversHistory } from "../election/additions/demotion.ts";
import type { Election } from "../election/election.ts";
import type { ElectionHost, Screened } from "../election/host.ts";
import { EXIT_DATA_DIRECTORY } from "../exit-codes.ts";
import type { Bugs } from "../mutants.ts";
import type { Notification } from "../protocol/election-messages.ts";
import { PeerState } from "../protocol/election-messages.ts";
import { StorageError } from "../storage/disk-runner.ts";
import { EPOCHS_AHEAD_MAX } from "../storage/epochs.ts";
import type { Origin } from "../storage/identity.ts";
import { spanOf } from "../storage/lineage.ts";
import { noteRepair } from "../storage/repair-files.ts";
import type { RoleHost } from "../zab/role.ts";
import { JoinedMembers } from "./joined-members.ts";
import { LostPromises } from "./lost-promises.ts";
import type { Repair } from "./repair.ts";
import { VoterReports } from "./voter-reports.ts";

type RejoinHost = Pick<RoleHost, "config" | "ensemble" | "view" | "epochs" | "lineage" | "disk" | "refusesLeaderOf"> &
  Required<Pick<ElectionHost, "report" | "lastZxid">> & { readonly repair: Repair };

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
  /** What this member reports in place of its origin, while it waits beside a quorum that lacks its last epochs. */
  fork: Pick<Origin, "id" | "spanIds" | "isFork"> | undefined;
  readonly #host: RejoinHost;
  readonly #bugs: Bugs;
  readonly #lifecycle: Lifecycle;
  readonly #promises: LostPromises;
  #isEmpty = false;
  #awaitsAll = false;
  #isDataOnObservers = false;
  #awaitsChoice = false;
  #phase: Phase = "ready";

  constructor(host: RejoinHost, bugs: Bugs, lifecycle: Lifecycle) {
    this.#host = host;
    this.#bugs = bugs;
    this.#lifecycle = lifecycle;
    this.joined = new JoinedMembers(host.view, host.disk);
    this.reports = new VoterReports(
      host.view,
      (id) => lifecycle.election.links.isUp(id),
      () => host.report(),
    );
    this.#promises = new LostPromises(host.view);
  }

  /** Whether this member has ever taken a leader's epoch. One derived from copied-in ("seeded") data is no proof. */
  get hasAdopted(): boolean {
    const { epochs, lineage } = this.#host;
    return epochs.current > 0 && epochs.current !== lineage.seededEpoch;
  }
  /**
   * An empty voter does not vote while only observers are known to have data. With `recoverFromBestCopy` it also does
   * not before it has heard from every member, or from a voter with a history: members may start in any order, and the
   * one that has data to load starts slowest. A voter with a history waits for the operator beside {@link seededAhead}.
   */
  get awaitsVoters(): boolean {
    return this.hasAdopted ? this.#awaitsChoice : this.#awaitsAll || this.#isDataOnObservers;
  }
  /** The id of a seeded voter whose data is of a later epoch than a quorum of the others has accepted. */
  get seededAhead(): number | undefined {
    return this.reports.seededAhead((id) => this.joined.has(id));
  }
  /** The leader's epoch is over for this server, which waits for the next election as Apache's server does. */
  get isAhead(): boolean {
    const { leader } = this.reports;
    if (leader === undefined || leader.peerEpoch >= this.#host.epochs.accepted) return false;
    // Vivarium's leader steps down for a later epoch. Without an identity, this server's history could then replace its own.
    return leader.report === undefined || (this.#otherServed !== undefined && !this.#otherServed.identity);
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
    this.#awaitsAll = ensemble.recoverFromBestCopy === true && isEmpty && !view.isAlone && view.isVoter(view.myId);
    if (view.isAlone) lineage.isOther = false;
    if (lineage.isOther && !repair.isNeeded) repair.beginOther(cx, "an earlier run found that");
    if (repair.isNeeded && !this.hasAdopted && !lineage.isOther) this.#phase = "asking";
  }

  /** This server abstains from now on, and sets its files aside at the next synchronization. */
  giveUpHistory(cx: Context, evidence: string): void {
    this.#host.lineage.isOther = true;
    this.fork = undefined;
    this.#host.repair.beginOther(cx, evidence);
    this.#phase = "unnoted";
    this.#lifecycle.onDataLost(cx);
  }

  /** An observer may have the only copy, so an empty start waits for it. The wait is bounded, since it has no vote. */
  hasHeardAll(now: Millis): boolean {
    const { view } = this.#host;
    const heard = this.reports.members.map(([id]) => id);
    const awaited = now >= this.#promises.settledAt ? view.voters() : view.members();
    return awaited.every((id) => id === view.myId || heard.includes(id));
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
    this.reports.onHeard(from, n);
    this.#considerServed(cx);
    const isApart = this.reports.isApart(n);
    if (!isApart) this.joined.onHeard(cx, from, n.report);
    if (this.#bugs.wipedMemberVotes) return "counts";
    const isPlausible = this.#host.view.has(from) && (n.report?.acceptedEpoch ?? n.peerEpoch) <= EPOCHS_AHEAD_MAX;
    // A role may have been writing its epoch when the loss was found. The promises are still needed then.
    if (isPlausible && (!this.hasAdopted || this.#phase !== "ready")) this.#promises.onHeard(cx.now, from, n);
    if (isApart && !this.#countsApart(n)) {
      if (this.#lifecycle.isElecting) this.#advance(cx);
      return "ignored";
    }
    if (isPlausible && this.#revealsLoss(cx, from, n)) this.#lifecycle.onDataLost(cx);
    if (this.#isEmpty && !this.hasAdopted) this.#considerVoting(cx, from, n);
    this.#considerSeeded(cx);
    const mayFollow = this.#phase === "ready";
    if (this.#lifecycle.isElecting) this.#advance(cx);
    const disturbs = n.report !== undefined && this.#lifecycle.isElecting && this.isAhead;
    if (n.state !== PeerState.looking) return mayFollow && !disturbs ? "counts" : "ignored";
    return n.report?.currentEpoch === 0 && this.joined.has(from) ? "no-history" : "counts";
  }

  #considerVoting(cx: Context, from: number, n: Notification): void {
    const { view } = this.#host;
    if (view.isAlone || !view.isVoter(view.myId)) return;
    const before = this.awaitsVoters;
    if ((view.isVoter(from) && hasHistory(n)) || this.hasHeardAll(cx.now)) this.#awaitsAll = false;
    const holders = this.reports.holders;
    this.#isDataOnObservers = holders.length > 0 && !holders.some((id) => view.isVoter(id));
    if (this.awaitsVoters !== before && this.#lifecycle.isElecting) this.#lifecycle.lookForLeader(cx);
  }

  /** A server that has served goes on, so that files which are put on one member cannot stop a running ensemble. */
  #considerSeeded(cx: Context): void {
    const { lineage, view } = this.#host;
    if (lineage.hasServed || !this.hasAdopted || !view.isVoter(view.myId)) return;
    if (!this.#lifecycle.isElecting || this.isWriting || this.#awaitsChoice === (this.seededAhead !== undefined))
      return;
    this.#awaitsChoice = !this.#awaitsChoice;
    this.#lifecycle.lookForLeader(cx);
  }

  /** Whether the notification of another ensemble's member counts. It does if it cannot cost this server its data. */
  #countsApart(n: Notification): boolean {
    const { view, epochs } = this.#host;
    const theirs = n.report!.standing!.ensemble!;
    if (!this.#host.report().standing!.ensemble!.hasData) return true;
    if (n.state !== PeerState.looking && !this.#host.refusesLeaderOf(theirs)) return true;
    const own = { ...n, zxid: this.#host.lastZxid(), peerEpoch: epochs.current };
    const isWorse = n.state === PeerState.looking && !coversHistory(n, own);
    return !theirs.hasData && (n.leader === view.myId || isWorse);
  }

  /** True for the first notification that shows that this server has lost its data. */
  #revealsLoss(cx: Context, from: number, n: Notification): boolean {
    const { view, epochs, repair } = this.#host;
    if (this.hasAdopted || repair.isNeeded || view.isAlone || this.#phase !== "ready") return false;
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

  /** A quorum that serves in an epoch that this server's history has under another leader, or has skipped. */
  get #otherServed(): VoterReports["served"] {
    const { epochs, lineage, repair } = this.#host;
    const served = repair.isNeeded || !this.#lifecycle.isElecting ? undefined : this.reports.served;
    if (served === undefined || this.#bugs.otherHistoryMixed || this.#bugs.otherHistoryDeleted) return undefined;
    const own = spanOf(lineage.spans, packZxid(served.epoch, 0));
    return (own === undefined ? epochs.current <= served.epoch : own.id === served.spanId) ? undefined : served;
  }

  /** This server could otherwise win the next election, and replace the data that clients are using. */
  #considerServed(cx: Context): void {
    const { identity: theirs, epoch, spanId } = this.#otherServed ?? {};
    if (theirs === undefined || this.#host.refusesLeaderOf(theirs)) return;
    const { spanIds, hasData } = this.#host.report().standing!.ensemble!;
    if (!hasData)
      return this.giveUpHistory(cx, `a quorum serves in epoch ${epoch}, whose leader is not in this server's history`);
    this.fork = { id: spanId!, spanIds: spanIds.filter((one) => !theirs.spanIds.includes(one)), isFork: true };
    this.#lifecycle.lookForLeader(cx);
  }

  /** This server has begun to serve, or has another history. */
  forgetOthers(): void {
    this.fork = undefined;
    this.#awaitsChoice = false;
    this.reports.clear();
  }

  #onReady(cx: Context): void {
    this.#phase = "ready";
    // An accepted loss has raised this server's epoch.
    this.#awaitsChoice &&= this.seededAhead !== undefined;
    if (this.#lifecycle.isElecting) this.#lifecycle.lookForLeader(cx);
  }

  /** Runs only between roles, so that it cannot race with a role's writes of an epoch or of the record of the loss. */
  #advance(cx: Context): void {
    const { disk, epochs, lineage } = this.#host;
    if (this.#phase === "unnoted") {
      this.#phase = "writing";
      const isEmpty = this.#isEmpty && !this.#host.report().standing!.ensemble!.hasData;
      disk.run(
        cx,
        (io) => (lineage.isOther ? lineage.write(io) : noteRepair(io, isEmpty)),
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

function hasHistory({ zxid, peerEpoch, report }: Notification): boolean {
  return Math.max(zxid, peerEpoch, report?.standing?.lastZxid ?? 0, report?.joined.length ?? 0) > 0;
}
