/**
 * What servers apply is one sequence: after the same zxid the same tree, before it the same zxid (TLA+:
 * PrefixConsistency, Agreement, TotalOrder and GlobalPrimaryOrder are I3, I5, I6 and I8). A txn that is applied without
 * being committed, when a role ends, obeys too: a zxid is one txn with one history behind it, whoever has it.
 *
 * Snapshots are fuzzy: a tree that came from one has changes that are newer than its zxid. Such a tree is compared again
 * from the first zxid on that is newer than whatever it can contain.
 */
import { counterOf, epochOf } from "../../core/base/zxid.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { SYNC_CODES } from "../world/host/facts.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Checker } from "./checker.ts";
import { formatZxid } from "../base/names.ts";

const HEARS = ["applied", "recovered", "synced", "established", "adopted"] as const;

interface Server {
  /** The last zxid applied; -1 when what is there came in one piece. */
  last: number;
  /** The newest zxid it ever applied. */
  newest: number;
  /** Up to here its digests mean nothing. Infinity: while a snapshot arrives. */
  fuzzyTo: number;
}

interface Applied {
  readonly digest: number;
  readonly by: string;
}

export class Agreement implements Checker {
  readonly name = "I3 I5 I6 I8 D6";
  readonly hears: typeof HEARS = HEARS;
  readonly #blame: ReportViolation;
  readonly #firstCounter: number;
  readonly #servers: Map<string, Server> = new Map();
  readonly #applied: Map<number, Applied> = new Map();
  readonly #before: Map<number, number> = new Map();
  /** What the history ended with that each epoch was established with. */
  readonly #tips: Map<number, number> = new Map();
  #newest = 0;
  /** Digests and predecessors compared. */
  premises = 0;

  /** `firstCounter`: where the counters of servers that lead for the first time begin (testingonly.initialZxid). */
  constructor(blame: ReportViolation, firstCounter = 0) {
    this.#blame = blame;
    this.#firstCounter = firstCounter;
  }

  /** The zxids that name a restored tree, and the server that stored each. */
  readonly restores: Map<number, string> = new Map();

  /** `host` replaces its history, which ended with `last`, with a restored tree. */
  restored(host: string, zxid: number, last: number): void {
    const other = this.restores.get(zxid);
    if (other !== undefined) this.#blame("I4", `${host} and ${other} each restored a tree as ${formatZxid(zxid)}`);
    this.restores.set(zxid, host);
    this.#before.set(zxid, last);
    this.#server(host).last = zxid;
  }

  /** Its tree may hold effects of txns after its zxid. */
  mayBeFuzzy(host: string): boolean {
    const { last, fuzzyTo } = this.#server(host);
    return last < fuzzyTo;
  }

  lastOf(host: string): number {
    return this.#server(host).last;
  }

  /**
   * Whether the history that ends with `tip` has `zxid`; undefined when nobody who applied the part in between said how
   * it goes on.
   */
  contains(tip: number, zxid: number): boolean | undefined {
    let at: number | undefined = tip;
    while (at !== undefined && at > zxid) at = this.#predecessor(at);
    return at === undefined ? undefined : at === zxid;
  }

  /**
   * The zxids that lead to `tip`, in order; undefined when the way back is lost. `known`: every txn that was ever logged.
   */
  historyUpTo(tip: number, known: ReadonlyMap<number, unknown>): number[] | undefined {
    const chain: number[] = [];
    let at: number | undefined = tip;
    for (; at !== undefined && at > 0; at = this.#predecessor(at)) {
      if (this.isNobodys(at)) continue;
      if (!known.has(at) && !this.restores.has(at)) return undefined;
      chain.push(at);
    }
    return at === undefined ? undefined : chain.reverse();
  }

  /** The zxid that an epoch begins from is no txn's. */
  isNobodys(zxid: number): boolean {
    const counter = counterOf(zxid as Zxid);
    return counter === 0 || counter === this.#firstCounter;
  }

  /** Txns that were recovered by all and applied by none are known by their numbers, and by how their epoch began. */
  #predecessor(zxid: number): number | undefined {
    const seen = this.#before.get(zxid);
    if (seen !== undefined) return seen;
    if (!this.isNobodys(zxid) && !this.isNobodys(zxid - 1)) return zxid - 1;
    const tip = this.#tips.get(epochOf(zxid as Zxid));
    return tip !== undefined && tip < zxid ? tip : undefined;
  }

  fact(host: string, name: (typeof HEARS)[number], a: number | bigint, b: number): void {
    switch (name) {
      case "applied":
        return this.#onApplied(host, Number(a), b);
      case "recovered":
        return this.#onRecovered(host, Number(a), b);
      case "synced":
        return this.#onSynced(host, Number(a));
      case "established":
        this.#tips.set(Number(a), b);
        return;
      case "adopted": {
        const server = this.#server(host);
        // The snapshot has arrived; it cannot have more than somebody had applied by now.
        if (server.fuzzyTo === Infinity) server.fuzzyTo = this.#newest;
        return;
      }
      default:
    }
  }

  #onApplied(host: string, zxid: number, digest: number): void {
    const server = this.#server(host);
    const { last } = server;
    if (this.restores.has(zxid))
      this.#blame("I4", `${host} applied a txn as ${formatZxid(zxid)}, which names a restore`);
    if (zxid <= last) this.#blame("I6", `${host} applied ${formatZxid(zxid)} after ${formatZxid(last)}`);
    server.last = zxid;
    server.newest = Math.max(server.newest, zxid);
    this.#newest = Math.max(this.#newest, zxid);
    // An epoch's own zxid is nobody's txn; what came before it is not known from it. Before zxid 0 there is nothing, and
    // the txn after it may have any number (testingonly.initialZxid).
    if (last === 0 || (last > 0 && !this.isNobodys(last))) this.#follows(host, zxid, last);
    else if (last < 0 || epochOf(last as Zxid) !== epochOf(zxid as Zxid)) this.premises++;
    if (zxid > server.fuzzyTo) this.#compare(host, zxid, digest);
  }

  #follows(host: string, zxid: number, last: number): void {
    const known = this.#before.get(zxid);
    if (known === undefined) {
      this.#before.set(zxid, last);
      return;
    }
    this.premises++;
    if (known === last) return;
    const found = `${host} applied ${formatZxid(zxid)} after ${formatZxid(last)}`;
    this.#blame("I6", `${found}, others after ${formatZxid(known)}`);
  }

  #compare(host: string, zxid: number, digest: number): void {
    const known = this.#applied.get(zxid);
    if (known === undefined) {
      this.#applied.set(zxid, { digest, by: host });
      return;
    }
    this.premises++;
    if (known.digest === digest) return;
    const found = `after ${formatZxid(zxid)} ${host} has the digest ${digest.toString(16)}`;
    this.#blame("D6", `${found}, ${known.by} ${known.digest.toString(16)}`);
  }

  #onRecovered(host: string, zxid: number, digest: number): void {
    const server = this.#server(host);
    server.last = zxid;
    // The snapshot it began from may have been written while txns were applied that the log does not have.
    if (server.fuzzyTo === Infinity) server.fuzzyTo = this.#newest;
    server.fuzzyTo = server.newest > zxid ? Math.max(server.newest, server.fuzzyTo) : server.fuzzyTo;
    if (zxid > server.fuzzyTo && this.#applied.has(zxid)) this.#compare(host, zxid, digest);
  }

  #onSynced(host: string, how: number): void {
    if (how === SYNC_CODES.diff) return;
    const server = this.#server(host);
    server.last = -1;
    if (how === SYNC_CODES.snap) server.fuzzyTo = Infinity;
  }

  #server(host: string): Server {
    let server = this.#servers.get(host);
    if (server === undefined) this.#servers.set(host, (server = { last: -1, newest: 0, fuzzyTo: 0 }));
    return server;
  }
}
