/**
 * Checks that after a crash a server recovers every txn that it reported as durable, and none that it never had
 * (invariant D4). Facts are the protocol events that servers report; `a` and `b` are their arguments. "adopted" means
 * that currentEpoch is durable.
 */
import { ROLE_CODES, SYNC_CODES } from "../world/host/facts.ts";
import type { Agreement } from "./agreement.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Checker } from "./checker.ts";
import { formatZxid } from "../base/names.ts";
import { DefaultMap } from "../base/default-map.ts";

const SUBSCRIBED_EVENTS = ["logged", "applied", "durable", "synced", "adopted", "recovered", "role"] as const;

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
  readonly hears: typeof SUBSCRIBED_EVENTS = SUBSCRIBED_EVENTS;
  readonly #report: ReportViolation;
  readonly #agreement: Agreement;
  readonly #servers = new DefaultMap<string, Server>(() => ({ durable: 0, logged: 0, replacing: false, sent: -1 }));
  premises = 0; // The number of checks made.

  constructor(report: ReportViolation, agreement: Agreement) {
    this.#report = report;
    this.#agreement = agreement;
  }

  fact(host: string, name: (typeof SUBSCRIBED_EVENTS)[number], a: number | bigint, b: number): void {
    const value = Number(a);
    const server = this.#servers.of(host);
    switch (name) {
      case "logged":
      // An observer may keep snapshots only.
      case "applied":
        server.logged = Math.max(server.logged, value);
        return;
      case "durable":
        server.durable = Math.max(server.durable, value);
        return;
      case "synced":
        return this.#onSynced(host, value, b);
      case "adopted":
        // The snapshot is durable before the epoch is adopted.
        server.durable = Math.max(server.durable, server.sent);
        server.replacing = false;
        return;
      // An incomplete SNAP is discarded.
      case "role":
        if (value === ROLE_CODES.looking) server.sent = -1;
        return;
      case "recovered":
        return this.#onRecovered(host, value);
      default:
        name satisfies never;
    }
  }

  #onSynced(host: string, how: number, zxid: number): void {
    const server = this.#servers.of(host);
    server.sent = how === SYNC_CODES.snap ? zxid : -1;
    // After TRUNC or SNAP, recovery may still find the old txns until their removal is durable.
    if (how === SYNC_CODES.diff) return;
    // The start of an epoch is never logged. Other checkers cover the txns before it.
    server.durable = this.#agreement.isEpochStart(zxid) ? 0 : Math.min(server.durable, zxid);
    server.replacing = true;
    if (how === SYNC_CODES.snap) server.logged = Math.max(server.logged, zxid);
  }

  #onRecovered(host: string, zxid: number): void {
    this.premises++;
    const server = this.#servers.of(host);
    if (zxid < server.durable) {
      this.#report("D4", `${host} recovered up to ${formatZxid(zxid)}; it had ${formatZxid(server.durable)} durable`);
    }
    // A leader's snapshot may be named after the start of its epoch, which is not a txn.
    if (zxid > server.logged && !this.#agreement.isEpochStart(zxid)) {
      this.#report(
        "D4",
        `${host} recovered up to ${formatZxid(zxid)}; it never had more than ${formatZxid(server.logged)}`,
      );
    }
    server.durable = zxid;
    server.sent = -1;
    if (!server.replacing) server.logged = zxid;
  }
}
