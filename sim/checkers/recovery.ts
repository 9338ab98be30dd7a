/** What a server has acknowledged or called durable is there after every crash, and no more than it had (D4). */
import { ROLE_CODES, SYNC_CODES } from "../world/host/facts.ts";
import type { Agreement } from "./agreement.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Checker } from "./checker.ts";
import { formatZxid } from "../base/names.ts";

const HEARS = ["logged", "applied", "durable", "synced", "adopted", "recovered", "role"] as const;

interface Server {
  durable: number;
  logged: number;
  /** A sync is replacing what it has. */
  replacing: boolean;
  /** The zxid of the tree that it is sent; -1: none. */
  sent: number;
}

export class RecoversWhatWasDurable implements Checker {
  readonly name = "D4";
  readonly hears: typeof HEARS = HEARS;
  readonly #blame: ReportViolation;
  readonly #agreement: Agreement;
  readonly #servers: Map<string, Server> = new Map();
  premises = 0;

  constructor(blame: ReportViolation, agreement: Agreement) {
    this.#blame = blame;
    this.#agreement = agreement;
  }

  fact(host: string, name: (typeof HEARS)[number], a: number | bigint, b: number): void {
    const value = Number(a);
    switch (name) {
      case "logged":
      // An observer may keep snapshots only.
      case "applied": {
        const server = this.#server(host);
        server.logged = Math.max(server.logged, value);
        return;
      }
      case "durable": {
        const server = this.#server(host);
        server.durable = Math.max(server.durable, value);
        return;
      }
      case "synced":
        return this.#onSynced(host, value, b);
      case "adopted": {
        const server = this.#server(host);
        // A tree is on the disk before the epoch is that it stands for.
        server.durable = Math.max(server.durable, server.sent);
        server.replacing = false;
        return;
      }
      // One that did not arrive whole is nobody's.
      case "role":
        if (value === ROLE_CODES.looking) this.#server(host).sent = -1;
        return;
      case "recovered":
        return this.#onRecovered(host, value);
      default:
    }
  }

  #onSynced(host: string, how: number, zxid: number): void {
    const server = this.#server(host);
    server.sent = how === SYNC_CODES.snap ? zxid : -1;
    // What is cut off or replaced may be found for as long as that is not durable.
    if (how === SYNC_CODES.diff) return;
    // Nobody logs the first zxid of an epoch: what is there before it, the other checkers know.
    server.durable = this.#agreement.isNobodys(zxid) ? 0 : Math.min(server.durable, zxid);
    server.replacing = true;
    if (how === SYNC_CODES.snap) server.logged = Math.max(server.logged, zxid);
  }

  #onRecovered(host: string, zxid: number): void {
    this.premises++;
    const server = this.#server(host);
    if (zxid < server.durable) {
      this.#blame("D4", `${host} recovered up to ${formatZxid(zxid)}; it had ${formatZxid(server.durable)} durable`);
    }
    // A leader's snapshot may bear its epoch's own zxid, which is nobody's txn.
    if (zxid > server.logged && !this.#agreement.isNobodys(zxid)) {
      this.#blame(
        "D4",
        `${host} recovered up to ${formatZxid(zxid)}; it never had more than ${formatZxid(server.logged)}`,
      );
    }
    server.durable = zxid;
    server.sent = -1;
    if (!server.replacing) server.logged = zxid;
  }

  #server(host: string): Server {
    let server = this.#servers.get(host);
    if (server === undefined) this.#servers.set(host, (server = { durable: 0, logged: 0, replacing: false, sent: -1 }));
    return server;
  }
}
