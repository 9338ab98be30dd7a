/**
 * Checks each loss of data that a member accepts without an operator (invariant R5). The member's report only starts the
 * check: the conditions are read from the faults, the processes and the disks. A member that goes on from damaged files
 * without a report violates R1 or D4. Register it after the `DiskTruth`.
 */
import type { DiskOutcome, RoleName, ServerMark, SyncMode } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { counterOf, epochOf } from "../../core/base/zxid.ts";
import { ACCEPT_LOSS_REQUEST } from "../../core/server/loss-request.ts";
import { LINEAGE_FILE } from "../../core/storage/disk/files.ts";
import { parseLoss } from "../../core/storage/member/loss-record.ts";
import { DefaultMap } from "../base/default-map.ts";
import type { Finding, ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { InvariantId } from "../base/invariants.ts";
import type { Electorate } from "../ensemble/electorate.ts";
import type { Fault } from "../faults/table.ts";
import { traitsOf } from "../faults/table.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Checker } from "./checker.ts";
import type { DiskTruth } from "./disk-truth.ts";

export interface LossSetup {
  readonly recoverFromBestCopy: boolean;
  readonly disks: DiskTruth;
  /** The voters of the active and of the newest configuration of a running member. */
  readonly electoratesOf: (host: string) => readonly Electorate[];
  /** Whether the history up to `tip` has `zxid`. Absent where an operator replaces histories: H4 checks those. */
  readonly contains?: (tip: number, zxid: number) => boolean | undefined;
  /** Called for an accepted loss that meets the conditions. */
  readonly onAccepted?: (host: string) => void;
  readonly report: ReportViolation;
}

/** Times are counts of this checker's events. Infinity means that the state lasts. */
class Member {
  startedAt = 0;
  ranUntil = -1;
  damagedUntil = -1;
  /** A SNAP is replacing all files that a fault may have damaged. */
  isReceiving = false;
  /** It has started without any of the logs that its marks show. */
  lacksLogs = false;
  /** A log or a snapshot that is there may be unreadable, which is no missing mount. */
  mayBeCorrupt = false;
}

/** From an accepted loss until the next leader is established. */
interface Recovery {
  /** The last committed txn at the acceptance. */
  readonly committed: number;
  /** The last committed txn on each undamaged voter. */
  readonly held: Map<string, number>;
  /** Leaders of epochs up to this one were elected without the loss. */
  readonly epoch: number;
}

/** A member's accepted loss, until that member serves. */
interface Acceptance {
  process: "running" | "ended";
  /**
   * What it still excuses once the process has ended, because the loss stays on the disk: D4 and D9 until the member has
   * recovered a history, D1 until the next leader is established, and R4 until the member loses its disk again.
   */
  readonly lasting: Set<InvariantId>;
}

export class AcceptedLosses implements Checker {
  readonly name = "R5";
  premises = 0;
  /** The members that have accepted a loss while only damaged voters held some committed txn. */
  readonly losingCommits: Set<string> = new Set();
  readonly #setup: LossSetup;
  readonly #members = new DefaultMap<string, Member>(() => new Member());
  readonly #acceptances = new Map<string, Acceptance>();
  /** Ascending. */
  #committed: number[] = [];
  #newestEpoch = 0;
  #recovery: Recovery | undefined;
  /** The last leader that was established without some committed txn. `kept` is the last one that it has. */
  #rollback: { readonly epoch: number; readonly tip: number; readonly kept: number } | undefined;
  #hasCommand = false;
  #now = 0;

  constructor(setup: LossSetup) {
    this.#setup = setup;
  }

  /** The last committed txn on the disk of `host`; 0 if a fault may have damaged it. */
  committedOn(host: string): number {
    if (this.#members.of(host).damagedUntil === Infinity) return 0;
    return this.#committed.findLast((zxid) => this.#setup.disks.holds(host, zxid)) ?? 0;
  }

  /** The members whose rightly accepted loss can still explain a violation of `invariant`. */
  accepting(invariant: InvariantId): ReadonlySet<string> {
    const hosts = new Set<string>();
    for (const [host, { process, lasting }] of this.#acceptances) {
      // D1 is about all servers, so a member that still waits to serve does not prolong its excuse.
      const isOwnState = process === "running" && invariant !== "D1";
      if (isOwnState || lasting.has(invariant)) hosts.add(host);
    }
    return hosts;
  }

  /** A member has accepted a loss, and no later leader is established yet. That leader's history shows what is lost. */
  get isRecovering(): boolean {
    return this.#recovery !== undefined;
  }

  /** A fault or an operator has changed the server's files. */
  noteDamage(host: string): void {
    const member = this.#members.of(host);
    member.damagedUntil = Infinity;
    member.isReceiving = false;
    this.#recovery?.held.delete(host);
    this.#noteLostCommits();
  }

  onFault(fault: Fault): void {
    const damagesDisk = traitsOf(fault).damagesDisk || fault.kind === "oldDisk";
    if (damagesDisk && "host" in fault) this.noteDamage(fault.host);
    if (fault.kind === "rot" || fault.kind === "misdirect" || fault.kind === "lyingSync")
      this.#members.of(fault.host).mayBeCorrupt = true;
    if (fault.kind === "loseDisk") this.#acceptances.get(fault.host)?.lasting.delete("R4");
  }

  onDiskOp(host: string, { verb, name }: DiskRequest, outcome: DiskOutcome): void {
    this.#hasCommand ||= name === ACCEPT_LOSS_REQUEST && outcome.kind !== "failed";
    if (verb === "rename") this.#noteLateDamage(host);
  }

  onRecovered(host: string, zxid: number): void {
    const member = this.#members.of(host);
    // A running member recovers a second time when it salvages its history.
    const hasSalvaged = member.ranUntil === Infinity && zxid >= 0;
    if (hasSalvaged && member.lacksLogs && !this.#hasCommand)
      this.#setup.report("R5", finding`${{ server: host }} continues without its missing logs, and without a command`);
    member.startedAt = ++this.#now;
    member.ranUntil = Infinity;
    member.lacksLogs = zxid < 0 && !member.mayBeCorrupt && this.#setup.disks.missingLogsOf(host) !== undefined;
    // A write that a power loss has torn can look like corruption.
    if (zxid < 0 && this.#setup.disks.hasTornLog(host)) this.noteDamage(host);
    this.#noteLateDamage(host);
    if (zxid < 0) return;
    const acceptance = this.#acceptances.get(host);
    acceptance?.lasting.delete("D4");
    acceptance?.lasting.delete("D9");
  }

  onExit(host: string): void {
    const acceptance = this.#acceptances.get(host);
    if (acceptance !== undefined) acceptance.process = "ended";
    const member = this.#members.of(host);
    member.ranUntil = Math.min(member.ranUntil, ++this.#now);
    if (this.#setup.disks.removals.interrupted.has(host)) this.noteDamage(host);
  }

  onSynced(host: string, how: SyncMode): void {
    this.#members.of(host).isReceiving = how === "snap";
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (epoch === 0 || role === "readonly") return;
    const member = this.#members.of(host);
    if (member.isReceiving) member.damagedUntil = Math.min(member.damagedUntil, ++this.#now);
    member.lacksLogs = false;
    this.#acceptances.delete(host);
    this.#checkRecord(host, epoch);
  }

  /** A member that begins to serve has a record of lost commits on its disk, and none without an accepted loss. */
  #checkRecord(host: string, epoch: number): void {
    const { disks, report } = this.#setup;
    const record = parseLoss(disks.textOf(host, LINEAGE_FILE));
    if (record !== undefined && this.premises === 0 && !this.#hasCommand)
      report("R5", finding`${{ server: host }} records a loss of data that no member has accepted`);
    if (epoch !== this.#rollback?.epoch || disks.removals.open.has(host)) return;
    if (record === undefined || record.zxid < this.#rollback.kept || record.zxid > this.#rollback.tip)
      report("R5", finding`${{ server: host }} serves after a loss of committed writes, without a record of it`);
  }

  onAdopted(_host: string, epoch: number): void {
    this.#newestEpoch = Math.max(this.#newestEpoch, epoch);
  }

  onCommitted(_host: string, zxid: number): void {
    if (zxid > (this.#committed.at(-1) ?? 0)) this.#committed.push(zxid);
  }

  onMark(host: string, mark: ServerMark): void {
    if (mark !== "lossAccepted" || this.#hasCommand) return;
    this.premises++;
    const electorates = this.#setup.electoratesOf(host);
    const objection = this.#objectionTo(host, electorates);
    if (objection !== undefined)
      return this.#setup.report("R5", finding`${{ server: host }} accepts a loss of data, but ${objection}`);
    // A voter without weight cannot lead, so its copy counts as little as an observer's.
    const candidates = electorates.flatMap(({ voters, weightless }) =>
      voters.filter((one) => !weightless?.includes(one)),
    );
    this.#recovery ??= {
      committed: this.#committed.at(-1) ?? 0,
      held: new Map(candidates.map((voter) => [voter, this.committedOn(voter)])),
      epoch: this.#newestEpoch,
    };
    this.#acceptances.set(host, { process: "running", lasting: new Set(["D1", "D4", "D9", "R4"]) });
    this.#noteLostCommits();
    this.#setup.onAccepted?.(host);
  }

  onEstablished(host: string, epoch: number, tip: number): void {
    const { contains, disks, report } = this.#setup;
    const recovery = this.#recovery;
    if (recovery !== undefined && contains !== undefined) {
      for (const [voter, zxid] of epoch > recovery.epoch ? recovery.held : []) {
        if (zxid === 0 || contains(tip, zxid) !== false) continue;
        const leads = finding`${{ server: host }} leads after an accepted loss without the committed ${{ zxid }}`;
        report("R5", finding`${leads}, which was on the undamaged ${{ host: voter }}`);
      }
      const kept = this.#committed.filter((zxid) => contains(tip, zxid) !== false);
      if (kept.length < this.#committed.length)
        this.#rollback = { epoch, tip, kept: kept.findLast((zxid) => contains(tip, zxid) === true) ?? 0 };
      this.#committed = kept;
      if (epoch > recovery.epoch) this.#endRecovery();
    }
    // D1 is waived from the first lost commit on, but a later commit may only be lost by another accepted loss.
    const required = this.#committed.findLast((zxid) => epochOf(zxid as Zxid) < epoch) ?? 0;
    if (this.losingCommits.size > 0 && required > 0 && contains?.(tip, required) === false)
      report(
        "R5",
        finding`${{ server: host }} leads without ${{ zxid: required }}, which no accepted loss has given up`,
      );
    // The initial history is committed too. It may end with a restore, which is in no log.
    if (disks.payloads.has(tip) || counterOf(tip as Zxid) === 1) this.onCommitted(host, tip);
  }

  #endRecovery(): void {
    this.#recovery = undefined;
    for (const { lasting } of this.#acceptances.values()) lasting.delete("D1");
  }

  /** A member decides from messages, so whatever has been true since its start counts. */
  #objectionTo(host: string, electorates: readonly Electorate[]): Finding | string | undefined {
    if (!this.#setup.recoverFromBestCopy) return "neither a setting nor a command allows that";
    const { startedAt } = this.#members.of(host);
    const voters = [...new Set(electorates.flatMap((one) => one.voters))];
    const absent = voters.find((voter) => this.#members.of(voter).ranUntil < startedAt);
    if (absent !== undefined) return finding`the voter ${{ host: absent }} is down`;
    const undamaged = voters.filter((voter) => this.#members.of(voter).damagedUntil < startedAt);
    const isQuorum = electorates.every((one) => one.isQuorum(new Set(undamaged)));
    return isQuorum ? finding`no fault has damaged the files of the quorum ${{ hosts: undamaged }}` : undefined;
  }

  /** Some faults do their damage long after their injection, such as a sync that the disk skips. */
  #noteLateDamage(host: string): void {
    const { disks } = this.#setup;
    const isKnown = this.#members.of(host).damagedUntil === Infinity;
    if (!isKnown && disks.mayBeDamaged(host) && disks.isInRepair(host)) this.noteDamage(host);
  }

  #noteLostCommits(): void {
    const recovery = this.#recovery;
    if (recovery === undefined || Math.max(0, ...recovery.held.values()) >= recovery.committed) return;
    for (const host of this.#acceptances.keys()) this.losingCommits.add(host);
  }
}
