/**
 * Accumulates the outcomes of a campaign's seeds. It keeps only sums, so it stays small and shards can be merged. The
 * hash is a sum too, over each seed and the hashes of its runs.
 */
import { addCoverage } from "../search/coverage.ts";
import type { Outcome } from "./explore-seed.ts";
import type { CampaignReport, Failure, SearchSums } from "./report.ts";
import { ALSO_MAX } from "./report.ts";

const FAILURES_MAX = 30;

/** The fields of a report that a campaign adds to. */
type Counts = Record<"marks" | "premises" | "waivers", Record<string, number>>;

export class Tally {
  /** The seeds that are done. */
  count: number;
  events: number;
  /** Simulated time in milliseconds. */
  simulated: number;
  readonly #report: CampaignReport;
  readonly #counts: Counts;
  readonly #failures: Map<string, Failure> = new Map();
  readonly #search: SearchSums;
  #hash: bigint;

  /** Continues `report`, which must have one range of seeds. */
  constructor(report: CampaignReport) {
    this.#report = report;
    this.count = report.seeds[0]!.count;
    this.#hash = BigInt(`0x${report.hash}`);
    this.events = report.events;
    this.simulated = Math.round(report.simulatedSeconds * 1000);
    this.#counts = copyOfCounts(report);
    this.#search = addSearch(report.search);
    for (const failure of report.failures) addFailure(this.#failures, failure);
  }

  get isFull(): boolean {
    return this.#failures.size >= FAILURES_MAX;
  }
  get failures(): number {
    return this.#failures.size;
  }
  get marks(): number {
    return Object.keys(this.#counts.marks).length;
  }

  /** Call it in the order of the seeds. Returns the failure, if any; `times` counts the failures of its kind. */
  add(outcome: Outcome): Failure | undefined {
    const { seed, hash, violation, runs, coverage, triggered } = outcome;
    this.count++;
    for (const run of runs) this.#addRun(seed, run);
    this.#search.runs += runs.length;
    this.#search.triggers += triggered.generated;
    this.#search.struck += triggered.struck;
    addCoverage(this.#search.faultPoints, coverage);
    if (violation === undefined) return undefined;
    const failure: Failure = { seed, ...violation, hash: hash.toString(16), times: 1, also: [] };
    return { ...failure, times: addFailure(this.#failures, failure).times };
  }

  #addRun(seed: number, run: Outcome["runs"][number]): void {
    const { hash, events, lasted, premises, marks, crossed = [], waived, uncheckedSteps } = run;
    const once = (names: readonly string[]): [string, number][] => [...new Set(names)].map((name) => [name, 1]);
    this.#hash = addHash(this.#hash, digestOf(seed, hash));
    this.events += events;
    this.simulated += lasted;
    addCounts(this.#counts.premises, premises);
    addCounts(this.#counts.marks, marks);
    for (const name of crossed) addCounts((this.#search.crossed ??= {}), [[name, 1]]);
    if (uncheckedSteps !== undefined) this.#search.partlyChecked = (this.#search.partlyChecked ?? 0) + 1;
    const givesUp = waived?.givesUp ?? [];
    addCounts(this.#counts.waivers, once(givesUp.map(({ what }) => what)));
    addCounts(this.#search.excused, once(givesUp.flatMap(({ excused = [] }) => excused.map((one) => one.invariant))));
  }

  /** `seconds`: the total real time. */
  report(seconds: number, finished: boolean): CampaignReport {
    return {
      ...this.#report,
      seeds: [{ ...this.#report.seeds[0]!, count: this.count }],
      finished,
      hash: formatHash(this.#hash),
      seconds: Math.round(seconds * 10) / 10,
      events: this.events,
      simulatedSeconds: this.simulated / 1000,
      ...copyOfCounts(this.#counts),
      search: addSearch(this.#search),
      failures: [...this.#failures.values()],
    };
  }
}

export function addSearch(...parts: readonly (SearchSums | undefined)[]): SearchSums {
  const sum: SearchSums = { runs: 0, triggers: 0, struck: 0, excused: {}, faultPoints: {} };
  for (const part of parts) {
    if (part === undefined) continue;
    for (const key of ["runs", "triggers", "struck"] as const) sum[key] += part[key];
    addCounts(sum.excused, Object.entries(part.excused));
    if (part.partlyChecked !== undefined) sum.partlyChecked = (sum.partlyChecked ?? 0) + part.partlyChecked;
    addCoverage(sum.faultPoints, part.faultPoints);
    for (const entry of Object.entries(part.crossed ?? {})) addCounts((sum.crossed ??= {}), [entry]);
  }
  return sum;
}

function copyOfCounts({ marks, premises, waivers }: Partial<Counts>): Counts {
  return { marks: { ...marks }, premises: { ...premises }, waivers: { ...waivers } };
}

export function addCounts(sum: Record<string, number>, more: Iterable<readonly [string, number]>): typeof sum {
  for (const [name, times] of more) sum[name] = (sum[name] ?? 0) + times;
  return sum;
}

/** The key by which failures are grouped: the invariant and the message, without numbers. */
function causeOf({ invariant, what }: Pick<Failure, "invariant" | "what">): string {
  return `${invariant} ${what.replace(/\b[0-9a-f]+:[0-9a-f]+\b|0x[0-9a-f]+|\d+/g, "#")}`;
}

/** Merges a failure into the entry of its cause, and returns that entry. */
export function addFailure(kinds: Map<string, Failure>, failure: Failure): Failure {
  const known = kinds.get(causeOf(failure));
  const also = [...(known?.also ?? []), failure.seed, ...failure.also].sort((a, b) => a - b).slice(0, ALSO_MAX);
  const merged = known === undefined ? failure : { ...known, times: known.times + failure.times, also };
  kinds.set(causeOf(failure), merged);
  return merged;
}

export function formatHash(hash: bigint): string {
  return hash.toString(16).padStart(16, "0");
}
export function addHash(one: bigint, other: bigint): bigint {
  return BigInt.asUintN(64, one + other);
}

/** Spreads seed and hash over 64 bits (the finalizer of splitmix64), so that no two changes cancel out in a sum. */
function digestOf(seed: number, hash: number): bigint {
  let x = BigInt.asUintN(64, BigInt(seed) * 0x9e3779b97f4a7c15n) ^ BigInt(hash);
  x = BigInt.asUintN(64, (x ^ (x >> 30n)) * 0xbf58476d1ce4e5b9n);
  x = BigInt.asUintN(64, (x ^ (x >> 27n)) * 0x94d049bb133111ebn);
  return x ^ (x >> 31n);
}
