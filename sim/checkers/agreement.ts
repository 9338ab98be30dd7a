/**
 * Checks that all servers apply one sequence of txns: a zxid has the same predecessor and yields the same tree
 * everywhere (TLA+: PrefixConsistency, Agreement, TotalOrder and GlobalPrimaryOrder are I3, I5, I6 and I8). This
 * includes the uncommitted txns that a server applies when its role ends. A tip is the last zxid of a history.
 *
 * Snapshots are fuzzy: a tree loaded from one may contain changes after its zxid. Its digests are compared again only
 * past the newest change that it can contain.
 */
import { counterOf, epochOf } from "../../core/base/zxid.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import type { Checker } from "./checker.ts";
import { DefaultMap } from "../base/default-map.ts";
import { TXNS_MAX } from "../spec/histories.ts";
import type { SyncMode } from "../../core/actor.ts";
import type { Finding, ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

interface Server {
  /** The last zxid applied; -1 after a SNAP or TRUNC replaced the tree. */
  last: number;
  newest: number;
  /** Digests up to this zxid are not comparable. Infinity while a snapshot arrives. */
  fuzzyTo: number;
}

interface Applied {
  readonly digest: number;
  readonly by: string;
}

export class Agreement implements Checker {
  readonly name = "I3 I5 I6 I8 D6";
  readonly #report: ReportViolation;
  readonly #firstCounter: number;
  readonly #servers = new DefaultMap<string, Server>(() => ({ last: -1, newest: 0, fuzzyTo: 0 }));
  readonly #applied: Map<number, Applied> = new Map();
  readonly #predecessors: Map<number, number> = new Map();
  /** The last zxid of each epoch's initial history. */
  readonly #tips: Map<number, number> = new Map();
  #newest = 0;
  premises = 0; // The number of checks made.

  /** `firstCounter`: the zxid counter that a server starts from when it first leads (testingonly.initialZxid). */
  constructor(report: ReportViolation, firstCounter = 0) {
    this.#report = report;
    this.#firstCounter = firstCounter;
  }

  /** Says in which node the tree of one of these servers is wrong; empty if that is not known. */
  explainDigests: (...hosts: string[]) => Finding | "" = () => "";

  /** The zxids that name a restored tree, and the server that stored each. */
  readonly restores: Map<number, string> = new Map();

  /** `host` replaces its history, which ended with `last`, with a restored tree. */
  restored(host: string, zxid: number, last: number): void {
    const other = this.restores.get(zxid);
    if (other !== undefined)
      this.#report("I4", finding`${{ server: host }} and ${{ host: other }} each restored a tree as ${{ zxid }}`);
    if (zxid <= last)
      this.#report("I6", finding`${{ server: host }} noted a restore as ${{ zxid }} after ${{ zxid: last }}`);
    this.restores.set(zxid, host);
    this.#predecessors.set(zxid, last);
    this.#servers.of(host).last = zxid;
  }

  /** Its tree may hold effects of txns after its zxid. */
  mayBeFuzzy(host: string): boolean {
    const { last, fuzzyTo } = this.#servers.of(host);
    return last < fuzzyTo;
  }

  lastOf(host: string): number {
    return this.#servers.of(host).last;
  }

  /** The last zxid of an established epoch's initial history. */
  tipOf(epoch: number): number | undefined {
    return this.#tips.get(epoch);
  }

  /** Whether the history that ends with `tip` contains `zxid`; undefined if a predecessor in between is unknown. */
  contains(tip: number, zxid: number): boolean | undefined {
    let at: number | undefined = tip;
    for (let left = TXNS_MAX; at !== undefined && at > zxid;) at = left-- > 0 ? this.#predecessor(at) : undefined;
    return at === undefined ? undefined : at === zxid;
  }

  /** The zxids up to `tip`, in order; undefined if a predecessor is unknown. `known`: every txn ever logged. */
  historyUpTo(tip: number, known: ReadonlyMap<number, unknown>): number[] | undefined {
    const chain: number[] = [];
    let at: number | undefined = tip;
    for (; at !== undefined && at > 0; at = this.#predecessor(at)) {
      if (this.isEpochStart(at)) continue;
      if (!known.has(at) && !this.restores.has(at)) return undefined;
      chain.push(at);
    }
    return at === undefined ? undefined : chain.reverse();
  }

  /** Whether `zxid` is the start of an epoch, which belongs to no txn. */
  isEpochStart(zxid: number): boolean {
    const counter = counterOf(zxid as Zxid);
    return counter === 0 || counter === this.#firstCounter;
  }

  /** For a txn that servers only recovered and never applied, it follows from the counter or the epoch's history. */
  #predecessor(zxid: number): number | undefined {
    let before = this.#predecessors.get(zxid);
    before ??= this.isEpochStart(zxid) || this.isEpochStart(zxid - 1) ? this.tipOf(epochOf(zxid as Zxid)) : zxid - 1;
    // One that is not older could close a cycle. It was reported as I6 when it was recorded.
    return before !== undefined && before < zxid ? before : undefined;
  }

  onEstablished(_host: string, epoch: number, zxid: number): void {
    this.#tips.set(epoch, zxid);
  }

  onAdopted(host: string): void {
    const server = this.#servers.of(host);
    // The snapshot is complete. It contains nothing newer than the newest txn that any server has applied.
    if (server.fuzzyTo === Infinity) server.fuzzyTo = this.#newest;
  }

  onApplied(host: string, zxid: number, digest: number): void {
    const server = this.#servers.of(host);
    const { last } = server;
    if (this.restores.has(zxid))
      this.#report("I4", finding`${{ server: host }} applied a txn as ${{ zxid }}, which names a restore`);
    if (zxid <= last) this.#report("I6", finding`${{ server: host }} applied ${{ zxid }} after ${{ zxid: last }}`);
    server.last = zxid;
    server.newest = Math.max(server.newest, zxid);
    this.#newest = Math.max(this.#newest, zxid);
    // The start of an epoch is not a txn, so it is no predecessor. The txn after zxid 0 may have any counter
    // (testingonly.initialZxid).
    if (last === 0 || (last > 0 && !this.isEpochStart(last))) this.#checkPredecessor(host, zxid, last);
    else if (last < 0 || epochOf(last as Zxid) !== epochOf(zxid as Zxid)) this.premises++;
    if (zxid > server.fuzzyTo) this.#compare(host, zxid, digest);
  }

  #checkPredecessor(host: string, zxid: number, last: number): void {
    const known = this.#predecessors.get(zxid);
    if (known === undefined) {
      this.#predecessors.set(zxid, last);
      return;
    }
    this.premises++;
    if (known === last) return;
    const found = finding`${{ server: host }} applied ${{ zxid }} after ${{ zxid: last }}`;
    this.#report("I6", finding`${found}, others after ${{ zxid: known }}`);
  }

  #compare(host: string, zxid: number, digest: number): void {
    const known = this.#applied.get(zxid);
    if (known === undefined) {
      this.#applied.set(zxid, { digest, by: host });
      return;
    }
    this.premises++;
    if (known.digest === digest) return;
    const found = finding`after ${{ zxid }} ${{ host }} has the digest ${digest.toString(16)}`;
    this.#report(
      "D6",
      finding`${found}, ${{ host: known.by }} ${known.digest.toString(16)}${this.explainDigests(host, known.by)}`,
    );
  }

  onRecovered(host: string, zxid: number, digest: number): void {
    const server = this.#servers.of(host);
    server.last = zxid;
    // The recovered snapshot may contain txns that were applied but never reached the log.
    if (server.fuzzyTo === Infinity) server.fuzzyTo = this.#newest;
    server.fuzzyTo = server.newest > zxid ? Math.max(server.newest, server.fuzzyTo) : server.fuzzyTo;
    if (zxid > server.fuzzyTo && this.#applied.has(zxid)) this.#compare(host, zxid, digest);
  }

  onSynced(host: string, how: SyncMode): void {
    if (how === "diff") return;
    const server = this.#servers.of(host);
    server.last = -1;
    if (how === "snap") server.fuzzyTo = Infinity;
  }
}
