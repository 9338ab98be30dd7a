/**
 * Checks that a committed txn is in every later leader's history, is never truncated, and stays durable on a quorum of
 * voters' disks.
 */
import { epochOf } from "../../core/base/zxid.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import type { Agreement } from "./agreement.ts";
import type { Checker } from "./checker.ts";
import type { Electorate } from "../ensemble/electorate.ts";
import type { DiskTruth } from "./disk-truth.ts";
import type { RoleName, SyncMode } from "../../core/actor.ts";
import type { Finding, ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

interface Established {
  readonly host: string;
  readonly epoch: number;
  /** The last zxid of the leader's initial history; -1 if unknown. */
  readonly tip: number;
}

export class Commits implements Checker {
  readonly name = "D1 D8";
  readonly #report: ReportViolation;
  readonly #disks: DiskTruth;
  readonly #agreement: Agreement;
  readonly #electorate: () => Electorate;
  readonly #servers: ReadonlySet<string>;
  readonly #established: Established[] = [];
  /** The last zxid that each epoch's leader committed. */
  readonly #lastOf: Map<number, number> = new Map();
  /** The epoch that a server leads. */
  readonly #leads: Map<string, number> = new Map();
  #newest = 0;
  premises = 0; // The number of checks made.

  constructor(
    report: ReportViolation,
    disks: DiskTruth,
    agreement: Agreement,
    electorate: () => Electorate,
    servers: ReadonlySet<string>,
  ) {
    this.#servers = servers;
    this.#report = report;
    this.#disks = disks;
    this.#agreement = agreement;
    this.#electorate = electorate;
  }

  /** The newest txn that a leader has committed, or that was in an established leader's initial history. */
  get newest(): number {
    return this.#newest;
  }

  onAdopted(host: string, epoch: number): void {
    this.#checkStillDurable(finding`when ${{ host }} adopted epoch ${epoch}`);
  }

  onExit(host: string): void {
    if (!this.#servers.has(host)) return;
    this.#leads.delete(host);
    this.#checkStillDurable(finding`when ${{ host, action: { kind: "exit", host } }} exited`);
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (role !== "looking" && role !== "readonly" && epoch > 0) return;
    this.#leads.delete(host);
  }

  onCommitted(host: string, zxid: number): void {
    const epoch = epochOf(zxid as Zxid);
    if (this.#leads.get(host) !== epoch) return;
    this.premises++;
    this.#lastOf.set(epoch, zxid);
    // A leader may commit after a later leader was established, but only if the later history contains the txn.
    for (const later of this.#established) {
      if (later.epoch > epoch && this.#agreement.contains(later.tip, zxid) === false) {
        this.#report(
          "D1",
          finding`${{ server: host }} committed ${{ zxid }}, but ${{ host: later.host }} leads epoch ${later.epoch} without it`,
        );
      }
    }
    this.#newest = Math.max(this.#newest, zxid);
  }

  onEstablished(host: string, epoch: number, zxid: number): void {
    this.premises++;
    this.#leads.set(host, epoch);
    const last = this.#agreement.lastOf(host);
    const tip = this.#agreement.isEpochStart(zxid) ? last : zxid;
    this.#established.push({ host, epoch, tip });
    const required = this.#newestBefore(epoch);
    if (zxid < required) {
      const found = finding`${{ server: host }} leads epoch ${epoch} with a history up to ${{ zxid }}`;
      this.#report("D1", finding`${found}; ${{ zxid: required }} was committed before`);
    } else if (tip > 0 && !this.#agreement.isEpochStart(tip) && this.#agreement.contains(tip, required) === false) {
      const found = finding`the history that ${{ host }} leads epoch ${epoch} with`;
      this.#report(
        "D1",
        finding`${found} ends in ${{ zxid: tip }} and has no ${{ zxid: required }}, which was committed before`,
      );
    }
    if (tip > 0 && !this.#agreement.isEpochStart(tip)) this.#newest = Math.max(this.#newest, tip);
    this.#checkStillDurable(finding`when ${{ host }} was established`);
  }

  /** A paused leader may be established after a later epoch has begun. It need not have that epoch's txns. */
  #newestBefore(epoch: number): number {
    if (epochOf(this.#newest as Zxid) < epoch) return this.#newest;
    let newest = 0;
    for (const [led, last] of this.#lastOf) if (led < epoch) newest = Math.max(newest, last);
    for (const { epoch: led, tip } of this.#established) {
      if (led < epoch && !this.#agreement.isEpochStart(tip)) newest = Math.max(newest, tip);
    }
    return newest;
  }

  /**
   * A server may truncate a committed txn only if a quorum of the others holds it. The leader may have committed it
   * while the TRUNC was in flight, and then proposes it to this server again.
   */
  onSynced(host: string, how: SyncMode, zxid: number): void {
    if (how !== "trunc") return;
    this.premises++;
    const others = this.#holders(this.#newest);
    others.delete(host);
    if (this.#electorate().isQuorum(others)) return;
    if (zxid < this.#newest && this.#disks.logged(host, this.#newest)) {
      this.#report(
        "D8",
        finding`${{ server: host }} truncates its log to ${{ zxid }}, but ${{ zxid: this.#newest }} is committed`,
      );
    }
  }

  #checkStillDurable(when: Finding): void {
    const holders = this.#newest === 0 ? undefined : this.#holders(this.#newest);
    if (holders === undefined || this.#electorate().isQuorum(holders)) return;
    this.#report(
      "D1",
      finding`${when}, committed transaction ${{ zxid: this.#newest, holders: [...holders] }} was not durable on a quorum`,
    );
  }

  #holders(zxid: number): Set<string> {
    return new Set(this.#electorate().voters.filter((voter) => this.#disks.vouchesFor(voter, zxid)));
  }
}
