/**
 * Quotas (Java: Quotas, StatsTrack, DataTree.updateQuotaStat, ZooKeeperServer.checkQuota). Usage is stored in nodes of
 * the tree, without txns and outside the digest. The deepest prefix with a limits node applies.
 */
import { hashKey, hashText, hashTextPrefixes } from "../base/keyed-hash.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import { decodeUtf8, encodeUtf8 } from "../jute/utf8.ts";
import { NO_NODE, type NodeRef, type Usage } from "./node-table.ts";
import { QUOTA_PATH, topPart } from "./paths.ts";
import type { Audit } from "../verify.ts";

const LIMITS = "/zookeeper_limits";
const STATS = "/zookeeper_stats";
const UNLIMITED = -1;
const LIMIT_KEYS = ["countHardLimit", "byteHardLimit", "count", "bytes"];
/** Every write under a quota parses its stats node, so one that a client makes longer keeps only the usage. */
const STATS_BYTES_MAX = 256;

export interface QuotaHost {
  find(path: string): NodeRef;
  dataOf(n: NodeRef): Uint8Array | null;
  /** Replaces data without touching the stat. */
  replaceData(n: NodeRef, data: Uint8Array): void;
  /** Nodes and data bytes of a subtree, its top included. */
  usageOf(n: NodeRef): Usage;
  quotaPaths(): readonly string[];
}

export class Quotas {
  readonly #host: QuotaHost;
  /** Paths with a limits node, and its numbers. They are parsed once, because the text can have a megabyte. */
  readonly #prefixes = new KeyedMap<string, ReadonlyMap<string, number>>();
  /** How many of them have each hash. Looking up every prefix of a deep path as a string would take quadratic time. */
  readonly #hashes = new Map<number, number>();
  readonly #hashKey = hashKey();

  constructor(host: QuotaHost) {
    this.#host = host;
  }

  /** No quota exists, so the tree need not report changes outside /zookeeper/quota. */
  get isEmpty(): boolean {
    return this.#prefixes.size === 0;
  }

  /** After a create: a limits node registers its prefix, a stats node is filled in, then usage grows. */
  onCreated(path: string, bytes: number): void {
    const limited = limitedPath(path, LIMITS);
    if (limited !== undefined) this.#register(limited);
    else {
      const counted = limitedPath(path, STATS);
      if (counted !== undefined) this.#recount(counted);
    }
    this.#onUsageChanged(path, bytes, 1);
  }

  onDeleted(path: string, bytes: number): void {
    const limited = limitedPath(path, LIMITS);
    if (limited !== undefined && this.#prefixes.delete(limited)) this.#countHash(limited, -1);
    this.#onUsageChanged(path, -bytes, -1);
  }

  onDataChanged(path: string, bytesDelta: number): void {
    const prefix = limitedPath(path, LIMITS) ?? limitedPath(path, STATS);
    if (prefix !== undefined && this.#prefixes.has(prefix)) {
      if (path.endsWith(LIMITS)) this.#register(prefix);
      else this.#shortenStats(prefix);
    }
    this.#onUsageChanged(path, bytesDelta, 0);
  }

  #onUsageChanged(path: string, bytesDelta: number, countDelta: number): void {
    const prefix = this.#prefixOf(path);
    if (prefix === undefined) return;
    const n = this.#host.find(QUOTA_PATH + prefix + STATS);
    if (n === NO_NODE) return;
    const usage = parseQuota(this.#host.dataOf(n));
    usage.set("count", valueOf(usage, "count") + countDelta);
    usage.set("bytes", valueOf(usage, "bytes") + bytesDelta);
    this.#host.replaceData(n, encodeUtf8(formatQuota(usage)));
  }

  /** The limit that the change would exceed, hard limits first. */
  excess(path: string, bytesDelta: number, countDelta: number): QuotaExcess | undefined {
    const prefix = this.#prefixOf(path);
    if (prefix === undefined) return undefined;
    const limits = this.#prefixes.get(prefix)!;
    const used = this.#usageOf(prefix);
    if (used === undefined) return undefined;
    for (const key of LIMIT_KEYS) {
      const [kind, delta] = key.startsWith("count")
        ? (["count", countDelta] as const)
        : (["bytes", bytesDelta] as const);
      const [limit, usage] = [valueOf(limits, key), valueOf(used, kind) + delta];
      if (delta !== 0 && limit > UNLIMITED && usage > limit) return { prefix, kind, hard: key !== kind, usage, limit };
    }
    return undefined;
  }

  /** Limits and usage by the first part of their paths, as `mntr` names them (Java: QuotaMetricsUtils). */
  totals(): Map<string, number> {
    const totals = new KeyedMap<string, number>();
    for (const [prefix, limits] of this.#prefixes) {
      const usage = this.#usageOf(prefix);
      if (usage === undefined) continue;
      const add = (what: string, value: number): void => {
        const key = `${topPart(prefix)}_quota_${what}_per_namespace`;
        totals.set(key, (totals.get(key) ?? 0) + value);
      };
      add("count_limit", limitOf(limits, "countHardLimit", "count"));
      add("bytes_limit", limitOf(limits, "byteHardLimit", "bytes"));
      add("count_usage", valueOf(usage, "count"));
      add("bytes_usage", valueOf(usage, "bytes"));
    }
    return totals;
  }

  /** After a snapshot is loaded: registers every limits node and counts what is below its prefix. */
  setUp(): void {
    this.#prefixes.clear();
    this.#hashes.clear();
    for (const path of this.#host.quotaPaths()) {
      const limited = limitedPath(path, LIMITS);
      if (limited === undefined) continue;
      this.#register(limited);
      this.#recount(limited);
    }
  }

  #register(prefix: string): void {
    if (!this.#prefixes.has(prefix)) this.#countHash(prefix, 1);
    const n = this.#host.find(QUOTA_PATH + prefix + LIMITS);
    this.#prefixes.set(prefix, parseQuota(n === NO_NODE ? null : this.#host.dataOf(n), LIMIT_KEYS));
    this.#shortenStats(prefix);
  }

  #shortenStats(prefix: string): void {
    const n = this.#host.find(QUOTA_PATH + prefix + STATS);
    const data = n === NO_NODE ? null : this.#host.dataOf(n);
    if (data === null || data.length <= STATS_BYTES_MAX) return;
    this.#host.replaceData(n, encodeUtf8(formatQuota(parseQuota(data, ["count", "bytes"]))));
  }

  #countHash(prefix: string, change: number): void {
    const hash = hashText(this.#hashKey, prefix);
    const count = (this.#hashes.get(hash) ?? 0) + change;
    if (count === 0) this.#hashes.delete(hash);
    else this.#hashes.set(hash, count);
  }

  #usageOf(prefix: string): ReadonlyMap<string, number> | undefined {
    const n = this.#host.find(QUOTA_PATH + prefix + STATS);
    return n === NO_NODE ? undefined : parseQuota(this.#host.dataOf(n));
  }

  #recount(prefix: string): void {
    const stats = this.#host.find(QUOTA_PATH + prefix + STATS);
    if (stats === NO_NODE) return;
    const n = this.#host.find(prefix);
    const { count, bytes } = n === NO_NODE ? { count: 0, bytes: 0 } : this.#host.usageOf(n);
    this.#host.replaceData(stats, encodeUtf8(`count=${count},bytes=${bytes}`));
  }

  #prefixOf(path: string): string | undefined {
    if (this.#prefixes.size === 0) return undefined;
    const ends: number[] = [];
    for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) ends.push(end);
    ends.push(path.length);
    const hashes = hashTextPrefixes(this.#hashKey, path, ends);
    for (let i = ends.length - 1; i >= 0; i--) {
      if (!this.#hashes.has(hashes[i]!)) continue;
      const prefix = path.slice(0, ends[i]);
      if (this.#prefixes.has(prefix)) return prefix;
    }
    return undefined;
  }

  verify(audit: Audit): void {
    const prefixes = this.#host.quotaPaths().flatMap((path) => limitedPath(path, LIMITS) ?? []);
    audit.sameItems("the paths with a quota", this.#prefixes.keys(), prefixes);
    const hashes = prefixes.map((prefix) => hashText(this.#hashKey, prefix));
    audit.sameItems("the hashes of the paths with a quota", this.#hashes.keys(), hashes);
    for (const [hash, count] of this.#hashes)
      audit.equal("the number of quotas with one hash", count, hashes.filter((other) => other === hash).length);
    for (const prefix of prefixes) {
      const limits = parseQuota(this.#host.dataOf(this.#host.find(QUOTA_PATH + prefix + LIMITS)), LIMIT_KEYS);
      audit.equal("the parsed limits of a quota", formatQuota(this.#prefixes.get(prefix)!), formatQuota(limits));
    }
  }
}

export interface QuotaExcess {
  readonly prefix: string;
  readonly kind: "count" | "bytes";
  readonly hard: boolean;
  /** After the change. */
  readonly usage: number;
  readonly limit: number;
}

/** A hard limit counts before a soft one. */
function limitOf(limits: ReadonlyMap<string, number>, hard: string, soft: string): number {
  const limit = valueOf(limits, hard);
  return limit > UNLIMITED ? limit : valueOf(limits, soft);
}

/** The path whose quota node this is, or undefined. The root has no quota. */
function limitedPath(path: string, ending: string): string | undefined {
  if (!path.startsWith(QUOTA_PATH) || !path.endsWith(ending)) return undefined;
  const end = path.length - ending.length;
  return end > QUOTA_PATH.length && path.charAt(QUOTA_PATH.length) === "/"
    ? path.slice(QUOTA_PATH.length, end)
    : undefined;
}

/** The numbers of a limits or stats node. What cannot be read is missing, where Java would throw while applying. */
export function parseQuota(data: Uint8Array | null, only?: readonly string[]): Map<string, number> {
  const values = new KeyedMap<string, number>();
  if (data === null) return values;
  for (const pair of decodeUtf8(data, 0, data.length).split(/[,;]+/)) {
    const [key, value] = pair.split("=");
    if (key === undefined || key === "" || only?.includes(key) === false) continue;
    const number = value === undefined || value === "" ? UNLIMITED : Number(value);
    if (Number.isSafeInteger(number)) values.set(key, number);
  }
  return values;
}

/** The lone `=` before the first `;` keeps parsers from before hard limits working. */
export function formatQuota(values: ReadonlyMap<string, number>): string {
  const extra = [...values.keys()].filter((key) => key !== "count" && key !== "bytes").sort(byCodeUnits);
  const base = `count=${valueOf(values, "count")},bytes=${valueOf(values, "bytes")}`;
  return extra.length === 0 ? base : `${base}=;${extra.map((key) => `${key}=${values.get(key)!}`).join(";")}`;
}

function valueOf(values: ReadonlyMap<string, number>, key: string): number {
  return values.get(key) ?? UNLIMITED;
}

function byCodeUnits(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
