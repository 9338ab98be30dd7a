/**
 * The recovery check: after a sampled disk operation, the real recovery runs on a copy of that server's disk as a crash
 * would leave it. This file decides when a refusal to start is right. What a server must recover is the `Subject`'s
 * business, because it differs between a member and a standalone server.
 */
import type { Actor, DiskOutcome, ServerMark, SyncMode } from "../../../core/actor.ts";
import { REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import { DefaultMap } from "../../base/default-map.ts";
import type { Ensemble } from "../../ensemble/ensemble.ts";
import type { Disk, DiskRequest } from "../../world/disk/disk.ts";
import { Prng } from "../../../core/base/prng.ts";
import type { ServerConfig } from "../../../core/config.ts";
import type { DiskTruth } from "../disk-truth.ts";
import type { Activity, Crash } from "./sampling.ts";
import { formatCrash, Sampling } from "./sampling.ts";
import type { Original, Trial } from "./trial.ts";
import { tryRecovery } from "./trial.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { Finding, ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

export const RECOVERY_PREMISE = "recovery of copies";

export interface Subject<Server> {
  /** See {@link Sampling}. */
  readonly rarity?: number;
  isStandalone(host: string): boolean;
  boot(config: ServerConfig, host: string, disk: Disk): Server;
  /** Replaces the record of the faults, where an operator damages the files. */
  mayBeDamaged?(host: string): boolean;
  isReplacingHistory(host: string): boolean;
  /** The first node in which the tree of a recovered copy differs from the model, as a clause. */
  wrongNode(server: Server): Finding | undefined;
  /** `least`: after the loss of a file, the txns up to this one are all that the server has to find. */
  check(host: string, server: Server, did: Finding, least: number | undefined): void;
}

class Status {
  hasRecovered = false;
  isInRepair = false;
  /** It may then have failed to record its newest log, whose loss it would not notice. */
  hadDiskError = false;
  /** The last txn that it has reported as durable or recovered. */
  reported = 0;
  /** Files were removed, and no copy has been recovered since its check of them. */
  hadRemoval = false;
}

/** Register it after the other checkers, whose records it reads. */
export class RecoveryCheck<Server extends Actor> implements Observer {
  /** How many recoveries were tried. */
  premises = 0;
  isOff = false;
  readonly #subject: Subject<Server>;
  readonly #ensemble: () => Ensemble;
  readonly #disks: DiskTruth;
  readonly #report: ReportViolation;
  readonly #servers = new DefaultMap<string, Status>(() => new Status());
  #sampling: Sampling | undefined;

  constructor(subject: Subject<Server>, ensemble: () => Ensemble, disks: DiskTruth, report: ReportViolation) {
    this.#subject = subject;
    this.#ensemble = ensemble;
    this.#disks = disks;
    this.#report = report;
  }

  /** TRUNC and SNAP may remove what was reported. */
  onSynced(host: string, how: SyncMode): void {
    if (how !== "diff") this.#servers.of(host).reported = 0;
  }

  onDurable(host: string, zxid: number): void {
    this.#servers.of(host).reported = Math.max(0, zxid);
  }

  onRecovered(host: string, zxid: number): void {
    this.onDurable(host, zxid);
    const status = this.#servers.of(host);
    status.hasRecovered = true;
  }

  /** The next start has to accept a torn log, so this is not left to the sampling. */
  onExit(host: string, power: boolean): void {
    const status = this.#servers.of(host);
    status.hasRecovered = false;
    if (!power || this.isOff || !this.#ensemble().names.includes(host) || status.isInRepair) return;
    if ((this.#subject.mayBeDamaged?.(host) ?? this.#disks.mayBeDamaged(host)) || !this.#disks.hasTornLog(host)) return;
    this.premises++;
    const trial = this.#try(host, { power: "nothing" }, new Prng(0));
    // The other checkers judge the history that the server itself recovers.
    if (trial.zxid < 0) this.#judge(host, status, trial, finding`this power loss`);
  }

  /** The files have to be complete again after a check, so this is not left to the sampling. */
  onMark(host: string, mark: ServerMark): void {
    const status = this.#servers.of(host);
    if (mark !== "filesChecked" || !status.hadRemoval || this.#disks.removals.open.has(host)) return;
    status.hadRemoval = false;
    if (this.isOff || (this.#subject.mayBeDamaged?.(host) ?? this.#disks.mayBeDamaged(host))) return;
    this.premises++;
    const trial = this.#try(host, { power: "nothing" }, new Prng(0));
    this.#judge(host, status, trial, finding`a power loss right after the ${{ copiedAfter: "check of its files" }}`);
  }

  /** An operator has replaced the server's files. */
  forget(host: string): void {
    this.#servers.delete(host);
  }

  onDiskOp(host: string, request: DiskRequest, outcome: DiskOutcome): void {
    const ensemble = this.#ensemble();
    if (this.isOff || !ensemble.names.includes(host)) return;
    const status = this.#servers.of(host);
    status.isInRepair = !this.#subject.isStandalone(host) && this.#disks.isInRepair(host);
    status.hadDiskError ||= outcome.kind === "failed" && outcome.error !== "missing";
    const window = this.#disks.removals.open.get(host);
    status.hadRemoval ||= window !== undefined;
    if (window !== undefined && window.stage !== "guarded") return;
    // Other checkers know what a fault may have done to the files. The note that covers removed epochs begins no repair.
    if (
      outcome.kind === "failed" ||
      ((this.#subject.mayBeDamaged?.(host) ?? this.#disks.mayBeDamaged(host)) &&
        !(status.isInRepair && status.hasRecovered && window === undefined))
    )
      return;
    if (request.isInstant) return;
    const activity = this.#activityOf(host, status);
    const sample = (this.#sampling ??= new Sampling(
      ensemble.world.fork("recovery check"),
      this.#subject.rarity,
    )).sample(activity, request);
    if (sample === undefined) return;
    const mayLoseFile = activity === "running" && !status.hadDiskError;
    const crash: Crash = mayLoseFile ? sample.crash : { ...sample.crash, losesFile: false };
    const trial = this.#try(host, crash, sample.prng);
    this.premises++;
    const [first, later] = formatCrash(crash, trial.lostFile);
    const when = finding`${first} right after the ${{ copiedAfter: `${request.verb} of ${request.name}` }}${later}`;
    this.#judge(host, status, trial, when);
  }

  /**
   * A clause to append to the digest mismatch of a server that is recovering, with the first wrong node. Its own tree
   * cannot be read yet, so that of a copy is.
   */
  readonly explainDigest = (host: string): Finding | "" => {
    const { server, zxid } = this.#try(host, { power: undefined }, new Prng(0));
    const node = zxid < 0 ? undefined : this.#subject.wrongNode(server);
    return node === undefined ? "" : finding`: on ${{ host }}, ${node}`;
  };

  #try(host: string, crash: Crash, prng: Prng): Trial<Server> {
    const ensemble = this.#ensemble();
    const { isInRepair } = this.#servers.of(host);
    const original: Original<Server> = {
      disk: ensemble.host(host).disk,
      oneVolume: ensemble.oneVolume,
      isStandalone: this.#subject.isStandalone(host),
      // After a power loss, damage to the last txn cannot be told from a torn write.
      boot: (disk, lostPower) =>
        this.#subject.boot(ensemble.configOf(host, disk, lostPower && !isInRepair), host, disk),
    };
    return tryRecovery(original, crash, prng);
  }

  #activityOf(host: string, { hasRecovered, isInRepair }: Status): Activity {
    const { disk, runs } = this.#ensemble().host(host);
    if (this.#disks.removals.open.has(host)) return "rewriting";
    if (isInRepair || this.#subject.isReplacingHistory(host) || disk.file(REWRITE_NOTE) !== undefined)
      return "rewriting";
    return hasRecovered ? "running" : runs === 1 ? "first start" : "start";
  }

  #judge(host: string, status: Status, trial: Trial<Server>, when: Finding): void {
    const { zxid, before = zxid, lostFile } = trial;
    // The specification lets a server restart without a history, so one that does so silently would pass.
    const isSilentLoss = zxid < 0 && status.reported > 0;
    const complaint =
      trial.complaint ??
      (isSilentLoss
        ? finding`it finds no history, although it had txns up to ${{ zxid: status.reported }}`
        : undefined);
    const would = finding`${{ server: host }} would, after ${when},`;
    if (trial.hasThrown) return this.#report("L2", finding`${would} end with: ${complaint ?? ""}`);
    if (trial.isStuck) return this.#report("L2", finding`${would} never finish its recovery`);
    if (trial.hasExited || (zxid < 0 && complaint !== undefined)) {
      const isRight =
        status.isInRepair || lostFile !== undefined || trial.looksDamaged || this.#disks.removals.open.has(host);
      return isRight
        ? undefined
        : this.#report(trial.hasExited ? "L2" : "R2", finding`${would} refuse its files: ${complaint ?? ""}`);
    }
    // A server that has given its history up logs an error at every start.
    const isGivenUp = status.isInRepair && this.#disks.hasGivenUpHistory(host);
    if (complaint !== undefined && lostFile === undefined && !isGivenUp) {
      const node = this.#subject.wrongNode(trial.server);
      return this.#report("L4", finding`${would} report "${complaint}"${node === undefined ? "" : finding`: ${node}`}`);
    }
    if (zxid < before)
      return this.#report("D4", finding`${would} recover ${{ zxid: before }} first, and then only ${{ zxid }}`);
    this.#subject.check(
      host,
      trial.server,
      finding`would, after ${when}, restart`,
      lostFile === undefined ? undefined : status.reported,
    );
  }
}
