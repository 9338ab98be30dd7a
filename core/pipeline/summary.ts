/** Running statistics of observed values. Java: AvgMinMaxPercentileCounter, AvgMinMaxCounterSet. */
import { NO_NODE } from "../tree/data-tree.ts";
import type { DataTree, NodeRef } from "../tree/data-tree.ts";
import type { Audit } from "../verify.ts";

/** Histogram buckets per power of two, which gives an error of at most 3.2 %. Values below twice this are exact. */
const STEPS = 32;

export class Summary {
  count = 0;
  sum = 0;
  min = 0;
  max = 0;
  /** A histogram for {@link quantile}. */
  buckets: number[] = [];

  /** `value` is an integer from 0 to 2^32 - 1. */
  add(value: number): void {
    if (this.count === 0 || value < this.min) this.min = value;
    if (value > this.max) this.max = value;
    this.sum += value;
    this.count++;
    const shift = Math.max(0, Math.clz32(STEPS) - Math.clz32(value));
    const index = shift * STEPS + (value >>> shift);
    const { buckets } = this;
    while (buckets.length <= index) buckets.push(0);
    buckets[index]!++;
  }

  /** Time since a wall-clock instant of another server. A negative one is clock skew, and is skipped as in Apache. */
  addElapsed(value: number): void {
    if (value >= 0) this.add(value);
  }

  get average(): number {
    return this.count === 0 ? 0 : this.sum / this.count;
  }

  reset(): void {
    this.count = this.sum = this.min = this.max = 0;
    this.buckets = [];
  }
}

/** The lower bound of the bucket that holds quantile `q`. NaN without observations. */
export function quantile(buckets: readonly number[], q: number): number {
  let left = Math.max(1, Math.ceil(q * buckets.reduce((sum, count) => sum + count, 0)));
  for (const [index, count] of buckets.entries()) {
    left -= count;
    if (left > 0) continue;
    const shift = Math.max(0, Math.floor(index / STEPS) - 1);
    return ((index - shift * STEPS) << shift) >>> 0;
  }
  return NaN;
}

/** Clients choose the names, so their number and length are bounded. Further namespaces are not reported. */
export const NAMESPACES_MAX: number = 256;
export const NAMESPACE_LENGTH_MAX: number = 128;

/** A copy of a part of a path. V8 would keep the whole path alive for a slice of it. */
export function detached(name: string): string {
  return name.split("").join("");
}

/** One summary per namespace: the first component of a path. */
export class NamespaceSummaries {
  readonly all: Map<string, Summary> = new Map();

  /** The last path asked for, up to its second slash. Comparing is cheaper than hashing a new name. */
  #lastPrefix = "";
  #last: Summary | undefined;

  /** Undefined for the root, and beyond the limits. */
  of(path: string): Summary | undefined {
    if (this.#last !== undefined && path.startsWith(this.#lastPrefix)) return this.#last;
    const end = path.indexOf("/", 1);
    const name = end < 0 ? path.slice(1) : path.slice(1, end);
    let summary = this.all.get(name);
    if (summary === undefined && name !== "" && name.length <= NAMESPACE_LENGTH_MAX && this.all.size < NAMESPACES_MAX)
      this.all.set(detached(name), (summary = new Summary()));
    if (end > 0) {
      this.#lastPrefix = path.slice(0, end + 1);
      this.#last = summary;
    }
    return summary;
  }

  reset(): void {
    for (const summary of this.all.values()) summary.reset();
  }
}

/** Counts bytes by namespace. Remembers the last top-level node, which is much cheaper than comparing paths. */
export class NamespaceCounter {
  readonly #summaries: NamespaceSummaries;
  readonly #tree: DataTree;
  readonly #root: NodeRef;
  #top: NodeRef = NO_NODE;
  /** Distinguishes the node from a later one with the same reference. */
  #czxid = 0;
  #summary: Summary | undefined;

  constructor(summaries: NamespaceSummaries, tree: DataTree) {
    this.#summaries = summaries;
    this.#tree = tree;
    this.#root = tree.find("/");
  }

  /** `node` is the one at `path`, or NO_NODE if the caller has not looked it up. */
  add(path: string, node: NodeRef, bytes: number): void {
    if (node === NO_NODE || node === this.#root) return this.#summaries.of(path)?.add(path.length + bytes);
    const tree = this.#tree;
    let top = node;
    for (let parent = tree.parent(top); parent !== this.#root; parent = tree.parent(top)) top = parent;
    if (top !== this.#top || tree.czxid(top) !== this.#czxid) {
      this.#top = top;
      this.#czxid = tree.czxid(top);
      this.#summary = this.#summaries.of(path);
    }
    this.#summary?.add(path.length + bytes);
  }

  verify(audit: Audit): void {
    const isKnown = this.#summary === undefined || [...this.#summaries.all.values()].includes(this.#summary);
    audit.holds(isKnown, "the cached summary of a namespace is one that is reported");
  }
}
