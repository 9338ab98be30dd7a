/**
 * Recovery after a quorum of the voters has lost data. The ensemble waits, and logs why (waiting.ts), until the loss is
 * accepted: by `vivarium data accept-loss` at any voter, or by `recoverFromBestCopy` once every voter is present. Each
 * voter describes its data (its `Standing`) in its election messages, and the newest data is the best copy. Then:
 *
 * 1. If the best copy is damaged, its server keeps the readable part ("salvages" it), and votes.
 * 2. The other servers without a history vote for the holder of the best copy (`proxyVote`). That leader treats them as
 * empty servers and repairs them. It needs no support for this, so it may be an Apache server.
 */
import type { Context, Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { formatZxid } from "../base/zxid.ts";
import type { Election, ElectionHost } from "../election/election.ts";
import type { Standing } from "../protocol/election-messages.ts";
import { ZXID_NONE } from "../protocol/quorum-packets.ts";
import { LOSS_EPOCH_JUMP, LOST_EPOCHS_MAX } from "../storage/epochs.ts";
import type { Recovered } from "../storage/recovery.ts";
import type { RoleHost } from "../zab/role.ts";
import { LOSS_REQUEST_LIFETIME, takeLossRequest } from "./loss-request.ts";
import type { Rejoin } from "./rejoin.ts";
import type { Repair } from "./repair.ts";
import { REPAIR_WAITING } from "./repair.ts";
import type { Copy } from "./voter-reports.ts";
import { copyOf } from "./voter-reports.ts";
import type { Waiting } from "./waiting.ts";
import { bestCopy, describeWait } from "./waiting.ts";

export const LOSS_ACCEPTED = "a loss of data is accepted: going on from the best copy";

/** Long enough to hear from voters that start at the same time. */
const GRACE_MAX: Millis = 3000;
const CHECK_INTERVAL_MAX: Millis = 500;
const REMINDER_INTERVAL: Millis = 30_000;

type Host = Pick<RoleHost, "config" | "ensemble" | "myId" | "view" | "epochs" | "lineage" | "disk"> &
  Required<Pick<ElectionHost, "report">> & { readonly repair: Repair };

interface Lifecycle {
  readonly election: Election;
  readonly rejoin: Rejoin;
  readonly isElecting: boolean;
  lookForLeader(cx: Context): void;
  onSalvaged(cx: Context, recovered: Recovered): void;
  dropProposedConfig(cx: Context): void;
}

export class AcceptedLoss {
  /** When {@link onDeadline} is due. Infinity while this server serves. */
  checkAt: Millis = Infinity;
  readonly #host: Host;
  readonly #life: Lifecycle;
  /** The operator accepted the copy that was best at that moment. If its server fails, an older copy is not used. */
  #command: { readonly best: Zxid; readonly until: Millis } | undefined;
  #isPolling = false;
  #refusal: Waiting | undefined;
  #logged = { reason: "", at: -Infinity };

  constructor(host: Host, lifecycle: Lifecycle) {
    this.#host = host;
    this.#life = lifecycle;
  }

  /** For {@link Standing.acceptsLossAfter}. */
  get acceptedAfter(): Zxid {
    return this.#command?.best ?? ZXID_NONE;
  }

  get waiting(): Waiting | undefined {
    // A member that its leader refuses spends part of its time on attempts to follow.
    if (!this.#life.isElecting) return this.#refusal;
    const { view, config } = this.#host;
    const { reports, lacksPromises } = this.#life.rejoin;
    const { dataDir } = config.description;
    return describeWait({
      view,
      copies: this.#copies,
      leader: reports.leader,
      acceptedEpoch: this.#host.epochs.accepted,
      hasLeader: reports.hasLeader,
      followed: reports.followed,
      lacksPromises,
      dataDir,
    });
  }

  /** Called at startup, and when a role ends in which this server served clients. */
  onUnavailable(cx: Context): void {
    this.checkAt = cx.now + Math.min(GRACE_MAX, this.#host.ensemble.syncLimit * this.#host.config.tickTime);
  }

  onServing(): void {
    this.checkAt = Infinity;
    this.#command = this.#refusal = undefined;
    this.#logged = { reason: "", at: -Infinity };
  }

  onDeadline(cx: Context): void {
    if (cx.now < this.checkAt) return;
    this.checkAt = cx.now + Math.min(CHECK_INTERVAL_MAX, this.#host.config.tickTime);
    if (cx.now >= (this.#command?.until ?? Infinity)) this.#setCommand(cx, undefined);
    if (!this.#life.isElecting || this.#life.rejoin.isWriting) return;
    const { waiting } = this;
    this.#refusal = waiting?.kind === "repair" ? waiting : undefined;
    if (waiting !== undefined && !this.#isCommanded) this.#log(cx, waiting);
    const isVoter = this.#host.view.isVoter(this.#host.myId);
    if (isVoter && (waiting?.kind === "data" || waiting?.kind === "config")) this.#poll(cx);
    // A prospective leader may still need this server.
    if (this.#life.rejoin.reports.hasLeader) return;
    if (waiting?.kind === "config" && this.#isCommanded) this.#life.dropProposedConfig(cx);
    else
      this.#voteForBestCopy(
        cx,
        waiting?.kind === "data" && (this.#isCommanded || this.#isUnattended) ? this.#best : undefined,
      );
  }

  get #copies(): Copy[] {
    const { myId, view } = this.#host;
    const { reports, joined } = this.#life.rejoin;
    const { currentEpoch, standing } = this.#host.report();
    const others = reports.copies((id) => joined.has(id));
    return view.isVoter(myId) ? [...others, copyOf(myId, currentEpoch, standing!)] : others;
  }

  get #standings(): Standing[] {
    const reports = [this.#host.report(), ...this.#life.rejoin.reports.present.map(([, { report }]) => report)];
    return reports.flatMap((report) => report?.standing ?? []);
  }

  get #best(): Copy | undefined {
    return bestCopy(this.#host.view, this.#copies);
  }

  get #isCommanded(): boolean {
    const reached = this.#best?.zxid ?? ZXID_NONE;
    return this.#standings.some(({ acceptsLossAfter }) => acceptsLossAfter >= 0 && acceptsLossAfter <= reached);
  }

  /** Whether `recoverFromBestCopy` applies. If histories have diverged (`isOther`), only an operator can choose. */
  get #isUnattended(): boolean {
    const { view, config } = this.#host;
    const standings = this.#standings;
    if (!standings.some(({ recoversUnattended }) => recoversUnattended) || standings.some(({ isOther }) => isOther))
      return false;
    return this.#copies.length === view.voters().length && (this.#best?.zxid !== 0 || config.dbAutocreate);
  }

  #voteForBestCopy(cx: Context, best: Copy | undefined): void {
    const { myId, repair } = this.#host;
    if (this.#copies.find(({ id }) => id === myId)?.isIntact !== false) return;
    if (best === undefined || (!best.isIntact && best.id !== myId)) {
      if (repair.proxyVote === undefined) return;
      repair.proxyVote = undefined;
      return this.#life.lookForLeader(cx);
    }
    const { id: leader, epoch: peerEpoch, zxid } = best;
    const cast = repair.proxyVote;
    if (cast?.leader === leader && cast.peerEpoch === peerEpoch && cast.zxid === zxid) return;
    cx.facts.log("error", LOSS_ACCEPTED, { server: leader, zxid: formatZxid(zxid) });
    this.#life.rejoin.acceptEpochAfterLoss(cx, this.#epochToAccept, (then, done) => {
      if (leader === myId)
        return repair.salvage(
          then,
          this.#host,
          (later, recovered) => (this.#life.onSalvaged(later, recovered), done(later)),
        );
      repair.proxyVote = { leader, peerEpoch, zxid };
      done(then);
    });
  }

  /**
   * An absent member may have later epochs, and so may a disk that is not mounted. The next leader must neither reuse
   * their zxids nor be outvoted, so epochs are skipped. With all members present the jump is smaller, which leaves
   * enough epochs for a thousand automatic recoveries.
   */
  get #epochToAccept(): number {
    const { view, epochs } = this.#host;
    const heard = this.#life.rejoin.reports.present.map(([, n]) => n);
    const accepted = Math.max(1, epochs.accepted, ...heard.map((n) => n.report?.acceptedEpoch ?? n.peerEpoch));
    const current = Math.max(epochs.current, ...heard.map((n) => n.report?.currentEpoch ?? n.peerEpoch));
    return Math.max(
      accepted,
      this.#copies.length < view.members().length ? current + LOST_EPOCHS_MAX : current + LOSS_EPOCH_JUMP,
    );
  }

  #poll(cx: Context): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    this.#host.disk.run(cx, takeLossRequest, (then, isRequested) => {
      this.#isPolling = false;
      if (isRequested !== true || this.checkAt === Infinity) return;
      then.facts.log("warn", "the operator accepts a loss of data", {});
      this.#setCommand(then, this.#best?.zxid);
    });
  }

  #setCommand(cx: Context, best: Zxid | undefined): void {
    this.#command = best === undefined ? undefined : { best, until: cx.now + LOSS_REQUEST_LIFETIME };
    this.#life.election.announceReport(cx);
  }

  #log(cx: Context, { reason, command }: Waiting): void {
    if (reason === this.#logged.reason && cx.now < this.#logged.at + REMINDER_INTERVAL) return;
    this.#logged = { reason, at: cx.now };
    const { damage } = this.#host.repair;
    if (damage === undefined) cx.facts.log("warn", "still waiting for a leader", { reason, command });
    else cx.facts.log("warn", REPAIR_WAITING, { damage, reason, command });
  }
}
