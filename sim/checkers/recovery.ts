/**
 * Checks that after a crash a server recovers every txn that it reported as durable, and none that it never had
 * (invariant D4).
 */
import type { Agreement } from "./agreement.ts";
import type { Checker } from "./checker.ts";
import { DefaultMap } from "../base/default-map.ts";
import type { RoleName, SyncMode } from "../../core/actor.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

interface Server {
  durable: number;
  logged: number;
  /** A TRUNC or SNAP is replacing its history. */
  replacing: boolean;
  /** The zxid of the SNAP that it is receiving; -1 if there is none. */
  sent: number;
}

export class CrashRecovery implements Checker {
  readonly name = "D4";
  readonly #report: ReportViolation;
  readonly #agreement: Agreement;
  readonly #isInRepair: (host: string) => boolean;
  readonly #servers = new DefaultMap<string, Server>(() => ({ durable: 0, logged: 0, replacing: false, sent: -1 }));
  premises = 0; // The number of checks made.

  /** `isInRepair`: the server waits for a repair, and so may have recovered no history to check. */
  constructor(report: ReportViolation, agreement: Agreement, isInRepair: (host: string) => boolean = () => false) {
    this.#isInRepair = isInRepair;
    this.#report = report;
    this.#agreement = agreement;
  }

  onLogged(host: string, zxid: number): void {
    const server = this.#servers.of(host);
    server.logged = Math.max(server.logged, zxid);
  }

  /** An observer may keep snapshots only. */
  onApplied(host: string, zxid: number): void {
    this.onLogged(host, zxid);
  }

  onDurable(host: string, zxid: number): void {
    const server = this.#servers.of(host);
    server.durable = Math.max(server.durable, zxid);
  }

  /** A snapshot is durable before the epoch is adopted. */
  onAdopted(host: string): void {
    this.onDurable(host, this.#servers.of(host).sent);
    this.#servers.of(host).replacing = false;
  }

  /** An incomplete SNAP is discarded. */
  onRole(host: string, role: RoleName): void {
    if (role === "looking") this.#servers.of(host).sent = -1;
  }

  onSynced(host: string, how: SyncMode, zxid: number): void {
    const server = this.#servers.of(host);
    server.sent = how === "snap" ? zxid : -1;
    // After TRUNC or SNAP, recovery may still find the old txns until their removal is durable.
    if (how === "diff") return;
    // The start of an epoch is never logged. Other checkers cover the txns before it.
    server.durable = this.#agreement.isEpochStart(zxid) ? 0 : Math.min(server.durable, zxid);
    server.replacing = true;
    if (how === "snap") server.logged = Math.max(server.logged, zxid);
  }

  onRecovered(host: string, zxid: number): void {
    if (zxid < 0 && this.#isInRepair(host)) return;
    this.premises++;
    const server = this.#servers.of(host);
    // Without `dbAutocreate`, a server that has no txn may have no database either.
    if (Math.max(zxid, 0) < server.durable) {
      this.#report(
        "D4",
        finding`${{ server: host }} recovered up to ${{ zxid }}; it had ${{ zxid: server.durable }} durable`,
      );
    }
    // A leader's snapshot may be named after the start of its epoch, which is not a txn.
    if (zxid > server.logged && !this.#agreement.isEpochStart(zxid)) {
      this.#report(
        "D4",
        finding`${{ server: host }} recovered up to ${{ zxid }}; it never had more than ${{ zxid: server.logged }}`,
      );
    }
    server.durable = zxid;
    server.sent = -1;
    if (!server.replacing) server.logged = zxid;
  }
}
