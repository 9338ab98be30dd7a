/**
 * Recovery after a quorum of the voters has lost data. The ensemble waits, and logs why (waiting.ts), until the loss is
 * accepted: by `vivarium data accept-loss` at any voter, or by `recoverFromBestCopy` once every voter is present. Each
 * voter describes its data (its `Standing`) in its election messages, and the newest data is the best copy. The command
 * names a copy, and also chooses between two ensembles. Then:
 *
 * 1. The members of another ensemble than that copy's give their history up.
 * 2. If the best copy is damaged, its server keeps the readable part ("salvages" it), and votes.
 * 3. The other servers without a history vote for the holder of the best copy (`proxyVote`). That leader treats them as
 * empty servers and repairs them. It needs no support for this, so it may be an Apache server.
 */
import type { Context, Millis } from "../actor.ts";
import { formatZxid } from "../base/zxid.ts";
import type { Election } from "../election/election.ts";
import type { ElectionHost } from "../election/host.ts";
import type { Standing } from "../protocol/election-messages.ts";
import { StorageError } from "../storage/disk-runner.ts";
import { LOSS_EPOCH_JUMP, LOST_EPOCHS_MAX } from "../storage/epochs.ts";
import type { Recovered } from "../storage/recovery.ts";
import type { RoleHost } from "../zab/role.ts";
import type { LoginRecord } from "./login-record.ts";
import type { CopyName } from "./loss-request.ts";
import { EMPTY_COPY, formatCopy, isEmptyCopy, LOSS_REQUEST_LIFETIME, takeLossRequest } from "./loss-request.ts";
import type { Rejoin } from "./rejoin.ts";
import type { Repair } from "./repair.ts";
import { REPAIR_WAITING } from "./repair.ts";
import type { Copy } from "./voter-reports.ts";
import { areApart, bestCopy, bestOf, copyOf, nameOfCopy } from "./voter-reports.ts";
import type { Copies, Waiting } from "./waiting.ts";
import { absentMembers, describeEnsembles, describeWait } from "./waiting.ts";

const LOSS_ACCEPTED = "a loss of data is accepted: going on from the best copy";
const TWO_ENSEMBLES = "the members have the data of two ensembles: an operator has to choose";

/** Long enough to hear from voters that start at the same time. */
const GRACE_MAX: Millis = 3000;
const CHECK_INTERVAL_MAX: Millis = 500;
const REMINDER_INTERVAL: Millis = 30_000;

type Host = Pick<RoleHost, "config" | "ensemble" | "myId" | "view" | "epochs" | "lineage" | "disk"> &
  Required<Pick<ElectionHost, "report">> & { readonly repair: Repair; readonly logins: LoginRecord };

interface Lifecycle {
  readonly election: Election;
  readonly rejoin: Rejoin;
  readonly isElecting: boolean;
  readonly isServing: boolean;
  lookForLeader(cx: Context): void;
  onSalvaged(cx: Context, recovered: Recovered): void;
  dropProposedConfig(cx: Context): void;
}

/** Also data that cannot be loaded. */
function holdsData({ zxid, ensemble }: Copy): boolean {
  return zxid !== 0 || ensemble?.hasData === true;
}

export class AcceptedLoss {
  /** When {@link onDeadline} is due. Infinity while this server serves, and no member waits beside it. */
  checkAt: Millis = Infinity;
  readonly #host: Host;
  readonly #life: Lifecycle;
  /** The copy that the operator has named. If its server fails, an older copy is not used. */
  #command: { readonly copy: CopyName; readonly until: Millis } | undefined;
  #isPolling = false;
  #refusal: Waiting | undefined;
  #logged = { reason: "", at: -Infinity };

  constructor(host: Host, lifecycle: Lifecycle) {
    this.#host = host;
    this.#life = lifecycle;
  }

  /** For {@link Standing.acceptsLossAfter}. */
  get accepted(): CopyName | undefined {
    return this.#command?.copy;
  }

  get waiting(): Waiting | undefined {
    const { view, config } = this.#host;
    const { dataDir, dataLogDir } = config.description;
    if (this.#life.isServing) {
      const copies = this.checkAt === Infinity ? undefined : this.#copies;
      return copies?.apart.length
        ? describeEnsembles({ view, dataDir, dataLogDir, ...copies, isServing: true })
        : undefined;
    }
    // A member that its leader refuses spends part of its time on attempts to follow.
    if (!this.#life.isElecting) return this.#refusal;
    const { reports, lacksPromises, isAhead, seededAhead } = this.#life.rejoin;
    const { leader, hasLeader, followed } = reports;
    const waiting = describeWait({
      view,
      ...this.#copies,
      leader,
      hasLeader,
      followed,
      isAhead,
      seededAhead,
      lacksPromises,
      dataDir,
      dataLogDir,
    });
    if (waiting === undefined || waiting.kind === "ensemble" || waiting.kind === "repair") return waiting;
    const present = [view.myId, ...reports.present.map(([id]) => id)];
    const { members, voters } = view.current;
    const absent = voters.filter((id) => !present.includes(id)).map((id) => members.get(id)!);
    return this.#host.logins.explain(waiting, absent);
  }

  /** Called at startup, and when a role ends in which this server served clients. */
  onUnavailable(cx: Context): void {
    this.checkAt = cx.now + Math.min(GRACE_MAX, this.#host.ensemble.syncLimit * this.#host.config.tickTime);
  }

  onServing(cx: Context): void {
    this.checkAt = this.#copies.apart.length > 0 ? cx.now : Infinity;
    this.#command = this.#refusal = undefined;
    this.#logged = { reason: "", at: -Infinity };
  }

  /** A member may have reported another ensemble's data, or an operator's command. */
  onHeard(cx: Context): void {
    if (this.#copies.apart.length === 0 && this.#rivalSeeded === undefined) return;
    if (this.checkAt === Infinity) this.checkAt = cx.now;
    this.#giveWay(cx);
  }

  onDeadline(cx: Context): void {
    if (cx.now < this.checkAt) return;
    const { isElecting, isServing, rejoin } = this.#life;
    this.checkAt = cx.now + Math.min(CHECK_INTERVAL_MAX, this.#host.config.tickTime);
    if (cx.now >= (this.#command?.until ?? Infinity)) this.#setCommand(cx, undefined);
    if (this.#giveWay(cx) || !(isElecting || isServing) || rejoin.isWriting) return;
    const { waiting } = this;
    const commanded = this.#commanded(this.#copies.voters);
    if (waiting !== undefined && commanded === undefined) this.#log(cx, waiting);
    if (this.#isDecidedHere(waiting)) this.#poll(cx);
    if (isServing) {
      if (waiting === undefined && this.#command === undefined) this.checkAt = Infinity;
      return;
    }
    this.#refusal = waiting?.kind === "repair" ? waiting : undefined;
    // The other side only answers, and its clients may have written meanwhile.
    if (waiting?.kind === "ensemble") this.#life.election.announceReport(cx);
    // A prospective leader may still need this server.
    if (rejoin.reports.hasLeader) return;
    if (waiting?.kind === "config" && commanded !== undefined) this.#life.dropProposedConfig(cx);
    else this.#voteForBestCopy(cx, waiting?.kind === "data" ? (commanded ?? this.#unattended(cx.now)) : undefined);
  }

  #isDecidedHere(waiting: Waiting | undefined): boolean {
    const isVoter = this.#host.view.isVoter(this.#host.myId);
    return waiting?.kind === "ensemble" || (isVoter && (waiting?.kind === "data" || waiting?.kind === "config"));
  }

  get #own(): Copy {
    const { currentEpoch, standing } = this.#host.report();
    return copyOf(this.#host.myId, currentEpoch, standing!);
  }

  get #copies(): Copies {
    const { view } = this.#host;
    const { reports, joined } = this.#life.rejoin;
    const own = this.#own;
    const all = [...reports.copies((id) => joined.has(id)), own];
    const together = all.filter((copy) => !areApart(own, copy));
    // Beside a member that serves, only those wait that refuse its leader. The others follow, and do not report that.
    const waits = ({ ensemble }: Copy): boolean =>
      !this.#life.isServing || (ensemble!.hasData && (own.ensemble!.beganEmpty || ensemble!.isFork === true));
    return {
      voters: together.filter(({ id }) => view.isVoter(id)),
      observers: together.filter(({ id }) => !view.isVoter(id)),
      apart: all.filter((copy) => areApart(own, copy) && waits(copy)),
    };
  }

  /** The seeded voter whose data would replace this server's. */
  get #rivalSeeded(): number | undefined {
    const { isElecting, rejoin } = this.#life;
    return isElecting && rejoin.hasAdopted && !this.#host.lineage.isOther ? rejoin.seededAhead : undefined;
  }

  get #standings(): Standing[] {
    const reports = [this.#host.report(), ...this.#life.rejoin.reports.members.map(([, { report }]) => report)];
    return reports.flatMap((report) => report?.standing ?? []);
  }

  /** The best of `copies` that a command on some member accepts. One on a member with 0.2.0 names only a zxid. */
  #commanded(copies: readonly Copy[]): Copy | undefined {
    const { view } = this.#host;
    const accepted = this.#standings.flatMap(({ acceptsLossAfter: zxid, ensemble }) => {
      if (zxid < 0) return [];
      // Seeded data has no identity, and would pass for a later copy of other data that has none.
      const meant = copies.filter((copy) => copy.id !== this.#life.rejoin.seededAhead || copy.zxid === zxid);
      const best = bestCopy(view, meant, ensemble && { ensemble: ensemble.acceptedId, zxid });
      return best !== undefined && best.zxid >= zxid ? [best] : [];
    });
    return bestOf(accepted);
  }

  /**
   * Gives this server's history up if the operator has chosen another ensemble's, or a seeded voter's. That is stored, so
   * the side that was not chosen cannot elect one of its members if the chosen one is slow or restarts.
   */
  #giveWay(cx: Context): boolean {
    const { isElecting, isServing, rejoin } = this.#life;
    if (!(isElecting || isServing) || rejoin.isWriting || rejoin.lacksPromises) return false;
    const { voters, apart } = this.#copies;
    const rivals = [...apart, ...voters.filter(({ id }) => id === this.#rivalSeeded)];
    const chosen = rivals.length === 0 ? undefined : this.#commanded([...voters, ...apart]);
    if (chosen === undefined || !rivals.includes(chosen) || !this.#isNamed(chosen)) return false;
    rejoin.giveUpHistory(cx, `the operator has chosen the data of server ${chosen.id}`);
    return true;
  }

  /** A command that names no ensemble chooses only a copy whose ensemble is not known. */
  #isNamed({ ensemble }: Copy): boolean {
    return this.#standings.some((one) => one.acceptsLossAfter >= 0 && one.ensemble?.acceptedId === (ensemble?.id ?? 0));
  }

  /** The copy for `recoverFromBestCopy`. Only an operator chooses between two histories, or starts empty beside data. */
  #unattended(now: Millis): Copy | undefined {
    const { view, config } = this.#host;
    const standings = this.#standings;
    if (!standings.some(({ recoversUnattended }) => recoversUnattended) || standings.some(({ isOther }) => isOther))
      return undefined;
    if (this.#life.rejoin.seededAhead !== undefined) return undefined;
    const { voters, observers, apart } = this.#copies;
    const best = voters.length === view.voters().length ? bestCopy(view, voters) : undefined;
    const mayBeEmpty =
      config.dbAutocreate && this.#life.rejoin.hasHeardAll(now) && ![...voters, ...observers, ...apart].some(holdsData);
    return best?.zxid !== 0 || mayBeEmpty ? best : undefined;
  }

  /** The copy that a request accepts, or why it is refused. Without a name, there must be only one that it can mean. */
  #decide(named: CopyName | undefined): CopyName | string {
    const { view } = this.#host;
    const { reports, joined, seededAhead } = this.#life.rejoin;
    const { waiting } = this;
    if (!this.#isDecidedHere(waiting)) return "this server no longer waits for lost data";
    const copies = this.#copies;
    const all = [...copies.voters, ...copies.apart];
    const best = bestCopy(view, all, named);
    if (named !== undefined && isEmptyCopy(named) && best !== undefined && best.zxid > 0)
      return `server ${best.id} has data up to ${formatZxid(best.zxid)}, so the ensemble would not be empty`;
    if (named !== undefined) return best ? named : `no voter that is present has the copy ${formatCopy(named)}`;
    const withData = all.filter(({ zxid }) => zxid > 0);
    const sides = new Set(withData.map(({ id, isOther }) => isOther === true || id === seededAhead));
    if (waiting!.kind === "ensemble" || sides.size > 1)
      return "the members have two histories, so the command has to name one with --copy";
    const gone = bestOf(reports.copies((id) => joined.has(id), false));
    if (gone !== undefined && gone.zxid > (best?.zxid ?? 0))
      return `server ${gone.id} had data up to ${formatZxid(gone.zxid)}, and no longer answers`;
    if (best !== undefined && best.zxid > 0) return nameOfCopy(best);
    const mayHaveData = absentMembers(view, copies).length > 0 || [...all, ...copies.observers].some(holdsData);
    return mayHaveData
      ? "no voter that is present has data that it can load, and starting empty takes --empty"
      : EMPTY_COPY;
  }

  #voteForBestCopy(cx: Context, best: Copy | undefined): void {
    const { myId, repair } = this.#host;
    if (this.#copies.voters.find(({ id }) => id === myId)?.isIntact !== false) return;
    if (best === undefined || (!best.isIntact && best.id !== myId)) return this.#withdrawVote(cx);
    const { id: leader, epoch: peerEpoch, zxid } = best;
    const cast = repair.proxyVote;
    if (cast?.leader === leader && cast.peerEpoch === peerEpoch && cast.zxid === zxid) return;
    // The earlier vote could end the election, and a role would begin while the epoch is being written.
    this.#withdrawVote(cx);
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

  #withdrawVote(cx: Context): void {
    const { repair } = this.#host;
    if (repair.proxyVote === undefined) return;
    repair.proxyVote = undefined;
    this.#life.lookForLeader(cx);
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
    const isComplete = this.#copies.voters.length === view.members().length;
    return Math.max(accepted, current + (isComplete ? LOSS_EPOCH_JUMP : LOST_EPOCHS_MAX));
  }

  #poll(cx: Context): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    this.#host.disk.run(
      cx,
      (io) => takeLossRequest(io, (named) => this.#decide(named)),
      (then, copy) => {
        this.#isPolling = false;
        if (copy === undefined || copy instanceof StorageError || this.checkAt === Infinity) return;
        then.facts.log("warn", "the operator accepts a loss of data", { copy: formatCopy(copy) });
        this.#setCommand(then, copy);
      },
    );
  }

  #setCommand(cx: Context, copy: CopyName | undefined): void {
    this.#command = copy && { copy, until: cx.now + LOSS_REQUEST_LIFETIME };
    this.#life.election.announceReport(cx);
  }

  #log(cx: Context, { kind, reason, command }: Waiting): void {
    // The zxid of a side that serves changes all the time.
    const gist = kind === "ensemble" ? reason.replace(/0x[0-9a-f]+/g, "") : reason;
    if (gist === this.#logged.reason && cx.now < this.#logged.at + REMINDER_INTERVAL) return;
    this.#logged = { reason: gist, at: cx.now };
    const { damage } = this.#host.repair;
    if (kind === "ensemble") cx.facts.log("error", TWO_ENSEMBLES, { reason, command });
    else if (damage === undefined) cx.facts.log("warn", "still waiting for a leader", { reason, command });
    else cx.facts.log("warn", REPAIR_WAITING, { damage, reason, command });
  }
}
