/**
 * A member's dealings with its operator while it waits: it logs why, takes the request of `vivarium data accept-loss`,
 * and asks the table (table.ts) at intervals whether the ensemble can go on.
 */
import type { Context, Millis } from "../../actor.ts";
import type { Election } from "../../election/election.ts";
import type { Vote } from "../../election/vote.ts";
import { haveLogsAppeared } from "../../storage/rewrite/absent-logs.ts";
import type { DiskIo, DiskJob } from "../../storage/disk/disk-runner.ts";
import { attempt, StorageError } from "../../storage/disk/disk-runner.ts";
import type { RecoveryCell } from "../../storage/member/recovery-events.ts";
import type { LossCommand, LossRecord } from "../../storage/member/recovery-state.ts";
import type { RoleHost } from "../../zab/role.ts";
import type { Member } from "../../quorum/config-text.ts";
import type { Contacts } from "../../quorum/contacts.ts";
import { explainAbsence, withReconfigCaution } from "../contact-messages.ts";
import type { CopyName } from "../loss-request.ts";
import { formatCopy, LOSS_REQUEST_LIFETIME, takeLossRequest } from "../loss-request.ts";
import type { Repair } from "../repair.ts";
import { REPAIR_WAITING } from "../repair.ts";
import { answerRequest, commandedCopy, takesRequests } from "./acceptance.ts";
import { absentMembers } from "./copies.ts";
import { isElectedByLoss, logLoss } from "./loss-report.ts";
import type { Expectation } from "./outcome.ts";
import { expectationOf, outcomeOf } from "./outcome.ts";
import { isWriting } from "./own-state.ts";
import type { Rejoin } from "./rejoin.ts";
import type { Situation } from "./situation.ts";
import { decideOnCheck } from "./table.ts";
import type { Waiting } from "./wait-messages.ts";
import { describeWait } from "./wait-messages.ts";
import type { WaitName } from "./waits.ts";
import { absentVoters, WAITS } from "./waits.ts";

const TWO_ENSEMBLES = "the members have the data of two ensembles: an operator has to choose";

/** Long enough to hear from voters that start at the same time. */
const GRACE_MAX: Millis = 3000;
const CHECK_INTERVAL_MAX: Millis = 500;
const REMINDER_INTERVAL: Millis = 30_000;

type Host = Pick<RoleHost, "config" | "ensemble" | "disk" | "lineage"> & {
  readonly recovery: RecoveryCell;
  readonly repair: Repair;
  readonly contacts: Contacts;
};

interface Lifecycle {
  readonly election: Election;
  readonly rejoin: Rejoin;
  readonly isElecting: boolean;
  readonly isServing: boolean;
}

export class AcceptedLoss {
  /** When {@link onDeadline} is due. Infinity while this server serves, and no member waits beside it. */
  checkAt: Millis = Infinity;
  readonly #host: Host;
  readonly #life: Lifecycle;
  /** The last request that this member has taken. Unlike its command, it outlasts the wait, for the sake of the outcome. */
  #taken: (Expectation & { readonly until: Millis }) | undefined;
  /** The members that were absent when the last request was taken or refused. */
  #unheard: readonly number[] = [];
  #isPolling = false;
  /** A member that its leader refuses spends part of its time on attempts to follow, and reports this meanwhile. */
  #refusal: Waiting | undefined;
  #logged = { reason: "", at: -Infinity };
  /** The last accepted loss at the start, or when this server last served. */
  #knownLoss: LossRecord | undefined;

  constructor(host: Host, lifecycle: Lifecycle) {
    this.#host = host;
    this.#life = lifecycle;
  }

  get waiting(): Waiting | undefined {
    const { isElecting, isServing, rejoin } = this.#life;
    if (!isElecting && !isServing) return this.#refusal;
    if (isServing && this.checkAt === Infinity) return undefined;
    const s = rejoin.situation();
    return this.#describe(s, decideOnCheck(s).wait);
  }

  /** The voters whose absence {@link waiting} explains. */
  get awaited(): readonly Member[] {
    if (!this.#life.isElecting) return [];
    const s = this.#life.rejoin.situation();
    return awaitedVoters(s, decideOnCheck(s).wait);
  }

  /** Called at startup, and when a role ends in which this server served clients. */
  onUnavailable(cx: Context): void {
    this.#knownLoss = this.#host.lineage.loss;
    this.checkAt = cx.now + Math.min(GRACE_MAX, this.#host.ensemble.syncLimit * this.#host.config.tickTime);
  }

  onElected(cx: Context, vote: Vote): void {
    const loss = { time: Math.max(0, Math.floor(cx.wall)), zxid: vote.zxid };
    const isByLoss = isElectedByLoss(this.#life.rejoin.situation(), vote);
    this.#host.recovery.apply({ does: "elect", loss: isByLoss ? loss : undefined });
  }

  onServing(cx: Context): void {
    logLoss(cx, this.#host.lineage.loss, this.#knownLoss);
    this.checkAt =
      this.#taken !== undefined || this.#life.rejoin.situation().contestedCopies.length > 0 ? cx.now : Infinity;
    this.#refusal = undefined;
    this.#logged = { reason: "", at: -Infinity };
  }

  /** A member may have reported another ensemble's data. */
  onHeard(cx: Context): void {
    if (this.checkAt === Infinity && this.#life.rejoin.situation().contestedCopies.length > 0) this.checkAt = cx.now;
  }

  onDeadline(cx: Context): void {
    this.#host.contacts.expire(cx.now);
    if (cx.now < this.checkAt) return;
    const { rejoin, election } = this.#life;
    this.checkAt = cx.now + Math.min(CHECK_INTERVAL_MAX, this.#host.config.tickTime);
    if (cx.now >= (this.#host.recovery.memory.command?.until ?? Infinity)) this.#setCommand(cx, undefined);
    if (cx.now >= (this.#taken?.until ?? Infinity)) this.#taken = undefined;
    const s = rejoin.situation(cx.now);
    const { action, wait } = decideOnCheck(s);
    if (action?.does === "giveUp") return rejoin.act(cx, action);
    if (s.member.activity === "between" || isWriting(s.member.state)) return;
    const waiting = this.#describe(s, wait);
    if (waiting !== undefined && commandedCopy(s, s.voterCopies) === undefined) this.#log(cx, waiting);
    if (takesRequests(s, wait) || s.member.data.missingLogs !== undefined || this.#taken !== undefined) this.#poll(cx);
    if (s.isServing) {
      if (waiting === undefined && this.#taken === undefined) this.checkAt = Infinity;
      return;
    }
    this.#refusal = waiting?.kind === "repair" ? waiting : undefined;
    // The other side only answers, and its clients may have written meanwhile.
    if (waiting?.kind === "ensemble") election.announceReport(cx);
    if (action !== undefined) rejoin.act(cx, action);
  }

  #describe(s: Situation, wait: WaitName | undefined): Waiting | undefined {
    const waiting = wait && describeWait(wait, s, this.#host.config.description);
    if (waiting === undefined) return undefined;
    const absent = awaitedVoters(s, wait);
    const explained = explainAbsence(waiting, absent, this.#host.contacts);
    return this.#host.config.reconfigEnabled && absent.length > 0 ? withReconfigCaution(explained) : explained;
  }

  #poll(cx: Context): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    let expected: Expectation | undefined;
    const answer = (named: CopyName | undefined): CopyName | string => {
      const s = this.#life.rejoin.situation();
      const { wait } = decideOnCheck(s);
      const copy = answerRequest(s, wait, named);
      // A member that serves keeps no messages of its own ensemble, so a connection counts instead.
      this.#unheard = absentMembers(s.view, s).filter((id) => !s.isServing || !this.#life.election.links.isUp(id));
      if (typeof copy !== "string") expected = expectationOf(s, wait, copy);
      return copy;
    };
    this.#host.disk.run(
      cx,
      (io) => this.#takeRequest(io, answer),
      (then, copy) => {
        this.#isPolling = false;
        if (copy === undefined || copy instanceof StorageError || this.checkAt === Infinity) return;
        then.facts.log("warn", "the operator accepts a loss of data", { copy: formatCopy(copy) });
        const until = then.now + LOSS_REQUEST_LIFETIME;
        this.#taken = { ...expected!, until };
        this.#setCommand(then, { copy, until });
      },
    );
  }

  *#takeRequest(io: DiskIo, answer: (named: CopyName | undefined) => CopyName | string): DiskJob<CopyName | undefined> {
    const { absentLogs, isNeeded } = this.#host.repair;
    if (absentLogs !== undefined && isNeeded) {
      const haveAppeared = (yield* attempt(haveLogsAppeared(io, absentLogs))) === true;
      this.#host.recovery.apply({ does: "checkLogs", haveAppeared });
    }
    const outcome = (): string => outcomeOf(this.#life.rejoin.situation(), this.#taken);
    return yield* takeLossRequest(io, answer, outcome, this.#unheard);
  }

  #setCommand(cx: Context, command: LossCommand | undefined): void {
    this.#host.recovery.apply({ does: "setCommand", command });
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

/** The absent voters, if `wait` asks the operator to start them. */
function awaitedVoters(s: Situation, wait: WaitName | undefined): Member[] {
  if (wait === undefined || s.isServing || (WAITS[wait].kind === "repair" && wait !== "lostEpochs")) return [];
  const { current, lastSeen } = s.view;
  const ids = absentVoters(s).filter((id) => !s.contestedCopies.some((copy) => copy.id === id));
  return ids.flatMap((id) => current.members.get(id) ?? lastSeen.members.get(id) ?? []);
}
