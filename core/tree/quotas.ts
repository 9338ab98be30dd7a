/**
 * Quotas (Java: Quotas, StatsTrack, DataTree.updateQuotaStat, ZooKeeperServer.checkQuota). Usage is stored in nodes of
 * the tree, without txns and outside the digest. The deepest prefix with a limits node applies.
 */
import { KeyedMap } from "../base/keyed-map.ts";
import { decodeUtf8, encodeUtf8 } from "../jute/utf8.ts";
import { NO_NODE, type NodeRef, type Usage } from "./node-table.ts";
import { QUOTA_PATH, topPart } from "./paths.ts";
import { PrefixMap } from "./prefix-map.ts";
import type { Audit } from "../verify.ts";

export const LIMITS = "/zookeeper_limits";
export const STATS = "/zookeeper_stats";
const UNLIMITED = -1;
const LIMIT_KEYS = ["countHardLimit", "byteHardLimit", "count", "bytes"];
/**
 * Every write under a quota parses its stats node, so one that a client makes longer keeps only the usage. That holds
 * without a limits node too, because a pending one is enough.
 */
const STATS_BYTES_MAX = 256;

/** The numbers of a limits node. */
export type QuotaLimits = ReadonlyMap<string, number>;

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
  #prefixes = new PrefixMap<QuotaLimits>();

  constructor(host: QuotaHost) {
    this.#host = host;
  }

  /** No quota exists, so the tree need not report changes outside /zookeeper/quota. */
  get isEmpty(): boolean {
    return this.#prefixes.size === 0;
  }

  get limits(): ReadonlyMap<string, QuotaLimits> {
    return this.#prefixes.entries;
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
    if (limited !== undefined) this.#prefixes.set(limited, undefined);
    this.#onUsageChanged(path, -bytes, -1);
  }

  onDataChanged(path: string, bytesDelta: number): void {
    const limited = limitedPath(path, LIMITS);
    if (limited !== undefined) this.#register(limited);
    const counted = limitedPath(path, STATS);
    if (counted !== undefined) this.#shortenStats(counted);
    this.#onUsageChanged(path, bytesDelta, 0);
  }

  #onUsageChanged(path: string, bytesDelta: number, countDelta: number): void {
    const prefix = this.#prefixes.longestPrefixOf(path)?.[0];
    if (prefix === undefined) return;
    const n = this.#host.find(QUOTA_PATH + prefix + STATS);
    if (n === NO_NODE) return;
    const usage = parseQuota(this.#host.dataOf(n));
    usage.set("count", valueOf(usage, "count") + countDelta);
    usage.set("bytes", valueOf(usage, "bytes") + bytesDelta);
    this.#host.replaceData(n, encodeUtf8(formatQuota(usage)));
  }

  excess(path: string, bytes: number, count: number): QuotaExcess | undefined {
    const quota = this.#prefixes.longestPrefixOf(path);
    if (quota === undefined) return undefined;
    const [prefix, limits] = quota;
    const used = this.usageOf(prefix);
    return used && excessOf(prefix, limits, used, { count, bytes });
  }

  /** Limits and usage by the first part of their paths, as `mntr` names them (Java: QuotaMetricsUtils). */
  totals(): Map<string, number> {
    const totals = new KeyedMap<string, number>();
    for (const [prefix, limits] of this.limits) {
      const usage = this.usageOf(prefix);
      if (usage === undefined) continue;
      const add = (what: string, value: number): void => {
        const key = `${topPart(prefix)}_quota_${what}_per_namespace`;
        totals.set(key, (totals.get(key) ?? 0) + value);
      };
      add("count_limit", limitOf(limits, "countHardLimit", "count"));
      add("bytes_limit", limitOf(limits, "byteHardLimit", "bytes"));
      add("count_usage", usage.count);
      add("bytes_usage", usage.bytes);
    }
    return totals;
  }

  /** After a snapshot is loaded: registers every limits node and counts what is below its prefix. */
  setUp(): void {
    this.#prefixes = new PrefixMap();
    for (const path of this.#host.quotaPaths()) {
      const counted = limitedPath(path, STATS);
      if (counted !== undefined) this.#shortenStats(counted);
      const limited = limitedPath(path, LIMITS);
      if (limited === undefined) continue;
      this.#register(limited);
      this.#recount(limited);
    }
  }

  #register(prefix: string): void {
    const n = this.#host.find(QUOTA_PATH + prefix + LIMITS);
    this.#prefixes.set(prefix, parseLimits(n === NO_NODE ? null : this.#host.dataOf(n)));
  }

  #shortenStats(prefix: string): void {
    const n = this.#host.find(QUOTA_PATH + prefix + STATS);
    const data = n === NO_NODE ? null : this.#host.dataOf(n);
    if (data === null || data.length <= STATS_BYTES_MAX) return;
    this.#host.replaceData(n, encodeUtf8(formatQuota(parseQuota(data, ["count", "bytes"]))));
  }

  /** What the stats node says, if there is one. */
  usageOf(prefix: string): Usage | undefined {
    const n = this.#host.find(QUOTA_PATH + prefix + STATS);
    return n === NO_NODE ? undefined : parseUsage(this.#host.dataOf(n));
  }

  #recount(prefix: string): void {
    const stats = this.#host.find(QUOTA_PATH + prefix + STATS);
    if (stats === NO_NODE) return;
    const n = this.#host.find(prefix);
    const { count, bytes } = n === NO_NODE ? { count: 0, bytes: 0 } : this.#host.usageOf(n);
    this.#host.replaceData(stats, encodeUtf8(`count=${count},bytes=${bytes}`));
  }

  verify(audit: Audit): void {
    const prefixes = this.#host.quotaPaths().flatMap((path) => limitedPath(path, LIMITS) ?? []);
    audit.sameItems("the paths with a quota", this.limits.keys(), prefixes);
    this.#prefixes.verify(audit);
    for (const prefix of prefixes) {
      const limits = parseQuota(this.#host.dataOf(this.#host.find(QUOTA_PATH + prefix + LIMITS)), LIMIT_KEYS);
      audit.equal("the parsed limits of a quota", formatQuota(this.limits.get(prefix)!), formatQuota(limits));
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

/** The limit that the growth would exceed, hard limits first. */
export function excessOf(prefix: string, limits: QuotaLimits, used: Usage, growth: Usage): QuotaExcess | undefined {
  for (const key of LIMIT_KEYS) {
    const kind = key.startsWith("count") ? "count" : "bytes";
    const limit = valueOf(limits, key);
    const usage = used[kind] + growth[kind];
    if (growth[kind] !== 0 && limit > UNLIMITED && usage > limit)
      return { prefix, kind, hard: key !== kind, usage, limit };
  }
  return undefined;
}

export function parseLimits(data: Uint8Array | null): QuotaLimits {
  return parseQuota(data, LIMIT_KEYS);
}

export function parseUsage(data: Uint8Array | null): Usage {
  const values = parseQuota(data, ["count", "bytes"]);
  return { count: valueOf(values, "count"), bytes: valueOf(values, "bytes") };
}

/** A hard limit counts before a soft one. */
function limitOf(limits: ReadonlyMap<string, number>, hard: string, soft: string): number {
  const limit = valueOf(limits, hard);
  return limit > UNLIMITED ? limit : valueOf(limits, soft);
}

/** The path whose quota node this is, or undefined. The root has no quota. */
export function limitedPath(path: string, ending: string): string | undefined {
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
