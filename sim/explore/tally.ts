/**
 * Accumulates the outcomes of a campaign's seeds. It keeps only sums, so it stays small and shards can be merged. The
 * hash is a sum too, over each seed and the hashes of its runs.
 */
import { addCoverage } from "../search/coverage.ts";
import type { Outcome } from "./explore-seed.ts";
import type { CampaignReport, Failure, SearchSums, Seeds } from "./report.ts";
import { ALSO_MAX } from "./report.ts";

const FAILURES_MAX = 30;

export class Tally {
  readonly #report: CampaignReport;
  readonly #premises: Map<string, number>;
  readonly #marks: Map<string, number>;
  readonly #failures: Map<string, Failure> = new Map();
  readonly #waivers: Record<string, number>;
  readonly #search: SearchSums;
  readonly #seeds: Seeds;
  #count: number;
  #hash: bigint;
  #events: number;
  #simulated: number;

  /** Continues `report`, which must have one range of seeds. */
  constructor(report: CampaignReport) {
    this.#report = report;
    [this.#seeds] = report.seeds as [Seeds];
    this.#count = this.#seeds.count;
    this.#hash = BigInt(`0x${report.hash}`);
    this.#events = report.events;
    this.#simulated = Math.round(report.simulatedSeconds * 1000);
    this.#premises = new Map(Object.entries(report.premises));
    this.#marks = new Map(Object.entries(report.marks));
    this.#waivers = { ...report.waivers };
    this.#search = addSearch(report.search);
    for (const failure of report.failures) this.#failures.set(causeOf(failure), failure);
  }

  get count(): number {
    return this.#count;
  }
  get isFull(): boolean {
    return this.#failures.size >= FAILURES_MAX;
  }
  get failures(): number {
    return this.#failures.size;
  }
  get marks(): number {
    return this.#marks.size;
  }
  get events(): number {
    return this.#events;
  }
  /** Simulated time in milliseconds. */
  get simulated(): number {
    return this.#simulated;
  }

  /** Call it in the order of the seeds. Returns the failure, if any; `times` counts the failures of its kind. */
  add(outcome: Outcome): Failure | undefined {
    const { seed, hash, violation, runs, coverage, triggered } = outcome;
    this.#count++;
    for (const run of runs) this.#addRun(seed, run);
    this.#search.runs += runs.length;
    this.#search.triggers += triggered.generated;
    this.#search.struck += triggered.struck;
    addCoverage(this.#search.faultPoints, coverage);
    if (violation === undefined) return undefined;
    const failure: Failure = { seed, ...violation, hash: hash.toString(16), times: 1, also: [] };
    const cause = causeOf(failure);
    const known = this.#failures.get(cause);
    const all = known === undefined ? failure : mergeFailures(known, failure);
    this.#failures.set(cause, all);
    return { ...failure, times: all.times };
  }

  #addRun(
    seed: number,
    { hash, events, lasted, premises, marks, crossed = [], waived, uncheckedSteps }: Outcome["runs"][number],
  ): void {
    this.#hash = addHash(this.#hash, digestOf(seed, hash));
    this.#events += events;
    this.#simulated += lasted;
    for (const [name, times] of premises) this.#premises.set(name, (this.#premises.get(name) ?? 0) + times);
    for (const [mark, times] of marks) this.#marks.set(mark, (this.#marks.get(mark) ?? 0) + times);
    for (const name of crossed) countCrossed(this.#search, name, 1);
    if (uncheckedSteps !== undefined) this.#search.partlyChecked = (this.#search.partlyChecked ?? 0) + 1;
    const givesUp = waived?.givesUp ?? [];
    for (const name of new Set(givesUp.map(({ what }) => what))) this.#waivers[name] = (this.#waivers[name] ?? 0) + 1;
    for (const id of new Set(givesUp.flatMap(({ excused = [] }) => excused.map(({ invariant }) => invariant))))
      this.#search.excused[id] = (this.#search.excused[id] ?? 0) + 1;
  }

  /** `seconds`: the total real time. */
  report(seconds: number, finished: boolean): CampaignReport {
    return {
      ...this.#report,
      seeds: [{ ...this.#seeds, count: this.#count }],
      finished,
      hash: formatHash(this.#hash),
      seconds: Math.round(seconds * 10) / 10,
      events: this.#events,
      simulatedSeconds: this.#simulated / 1000,
      marks: Object.fromEntries(this.#marks),
      premises: Object.fromEntries(this.#premises),
      waivers: { ...this.#waivers },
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
    for (const [id, runs] of Object.entries(part.excused)) sum.excused[id] = (sum.excused[id] ?? 0) + runs;
    if (part.partlyChecked !== undefined) sum.partlyChecked = (sum.partlyChecked ?? 0) + part.partlyChecked;
    addCoverage(sum.faultPoints, part.faultPoints);
    for (const [name, runs] of Object.entries(part.crossed ?? {})) countCrossed(sum, name, runs);
  }
  return sum;
}

function countCrossed(sums: SearchSums, name: string, runs: number): void {
  sums.crossed ??= {};
  sums.crossed[name] = (sums.crossed[name] ?? 0) + runs;
}

/** The key by which failures are grouped: the invariant and the message, without numbers. */
export function causeOf({ invariant, what }: Pick<Failure, "invariant" | "what">): string {
  return `${invariant} ${what.replace(/\b[0-9a-f]+:[0-9a-f]+\b|0x[0-9a-f]+|\d+/g, "#")}`;
}

export function mergeFailures(known: Failure, failure: Failure): Failure {
  const also = [...known.also, failure.seed, ...failure.also].sort((a, b) => a - b);
  return { ...known, times: known.times + failure.times, also: also.slice(0, ALSO_MAX) };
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
