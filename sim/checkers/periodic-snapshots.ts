/**
 * Checks that a periodic snapshot needs no log that begins at or before its zxid (F7): such a log holds no later txn.
 * F6 and the recovery check show that the snapshot and the txns after it give the right tree.
 *
 * A snapshot is periodic if the server has applied its txn while serving. One that begins a role is of an earlier
 * txn, that of a restore is of none, and no run requests one. Register the checker after the `DiskTruth`.
 */
import type { DiskOutcome, RoleName, SyncMode } from "../../core/actor.ts";
import { DefaultMap } from "../base/default-map.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Checker } from "./checker.ts";
import type { DiskTruth } from "./disk-truth.ts";
import { parseName } from "./disk/file-names.ts";

class Status {
  /** A standalone server reports no role. */
  isServing = true;
  /** The first and the last txn that it has applied since it last began to serve. */
  first = Infinity;
  last = -1;
  /** The zxid of its newest periodic snapshot. */
  snapshot: number | undefined;
}

export class PeriodicSnapshots implements Checker {
  readonly name = "F7";
  premises = 0;
  readonly #report: ReportViolation;
  readonly #disks: DiskTruth;
  readonly #servers = new DefaultMap<string, Status>(() => new Status());

  constructor(report: ReportViolation, disks: DiskTruth) {
    this.#report = report;
    this.#disks = disks;
  }

  onExit(host: string): void {
    this.#servers.delete(host);
  }

  onRecovered(host: string): void {
    this.#servers.delete(host);
  }

  onSynced(host: string, how: SyncMode): void {
    if (how !== "diff") this.#servers.of(host).snapshot = undefined;
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    const status = this.#servers.of(host);
    status.isServing = epoch > 0;
    // A snapshot may still get its name between two roles.
    if (role !== "looking") status.first = Infinity;
  }

  onApplied(host: string, zxid: number): void {
    const status = this.#servers.of(host);
    if (!status.isServing) return;
    status.first = Math.min(status.first, zxid);
    status.last = zxid;
  }

  onDiskOp(host: string, { verb, name, otherName }: DiskRequest, outcome: DiskOutcome): void {
    if (outcome.kind === "failed" || (verb !== "append" && verb !== "rename")) return;
    const status = this.#servers.of(host);
    if (verb === "append") return this.#check(host, status.snapshot, name);
    // The snapshot that replaces removed files follows no roll.
    if (this.#disks.removals.suspended.has(host)) return;
    const { snapshot } = parseName(otherName);
    if (snapshot === undefined || snapshot < status.first || snapshot > status.last) return;
    status.snapshot = snapshot;
    this.premises++;
    this.#check(host, snapshot);
  }

  #check(host: string, zxid: number | undefined, only?: string): void {
    if (zxid === undefined) return;
    const log = this.#disks.logAcross(host, zxid, only);
    if (log === undefined) return;
    this.#report(
      "F7",
      finding`${{ server: host }} took a periodic snapshot at ${{ zxid }}, but ${log} holds later transactions`,
    );
  }
}
