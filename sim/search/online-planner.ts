/**
 * Places faults while a run lasts, at the pairs of fault and kind of point that earlier runs tried least. Unlike `Planner`
 * it repeats no run, so every run can have a seed and data of its own. See docs/internals/search.md.
 */
import type { Prng } from "../../core/base/prng.ts";
import type { Coverage } from "./coverage.ts";
import type { FaultPoint } from "./planner.ts";

/**
 * `fresh`: no fault has struck in this run. `recovering`: the last one still lasts, or has just ended. `closed`: no fault
 * may strike any more, and the point only counts as seen.
 */
export type RunState = "fresh" | "recovering" | "recovered" | "closed";
/** Takes every point as it is passed. Returns the fault that is to strike there, if any. */
export type Chooser = (point: FaultPoint, state: RunState) => string | undefined;

interface Pair {
  readonly kind: string;
  readonly fault: string;
  readonly weight: number;
  /** Strikes, and fractions for runs that aimed at it in vain. */
  attempts: number;
  /** The most times that one run passed it before any fault. Zero for a point of the recovery. */
  passes: number;
}

/** A run aims at several pairs, because it may not pass the first, or may have time for more. */
const TARGETS = 6;
const MISS = 0.5;
const RECOVERY_FAULTS_MAX = 2;

export class OnlinePlanner {
  readonly coverage: Coverage = Object.create(null) as Coverage;
  readonly #random: Prng;
  /** By kind, then by fault. */
  readonly #pairs = new Map<string, Map<string, Pair>>();

  constructor(random: Prng) {
    this.#random = random;
  }

  /** For a run that places nothing: learns its points. */
  observe(): Chooser {
    const passed = new Map<Pair, number>();
    return (point, state) => void this.#count(point, state, passed);
  }

  /** For one run. Some runs place further faults in the recovery from the first. */
  aim(): Chooser {
    const passed = new Map<Pair, number>();
    const targets = this.#chooseTargets();
    const [first] = targets.keys();
    const attempts = first?.attempts ?? 0;
    // A target that comes earlier in the run must not keep taking the turn of one that was tried less.
    const mayStrike = (pair: Pair): boolean => pair === first || !targets.has(first!) || pair.attempts <= attempts;
    let missed = first;
    if (missed !== undefined) missed.attempts += MISS;
    let recoveryFaults = this.#random.chance(1, 3) ? RECOVERY_FAULTS_MAX : 0;
    return (point, state) => {
      const pairs = this.#count(point, state, passed);
      if (state === "closed") return undefined;
      let due = pairs.find(
        (pair) => state !== "recovering" && passed.get(pair)! >= (targets.get(pair) ?? Infinity) && mayStrike(pair),
      );
      if (due === undefined && state !== "fresh" && recoveryFaults > 0) {
        const isNew = pairs.some((pair) => pair.passes === 0 && passed.get(pair) === 1);
        if (!this.#random.chance(1, isNew ? 3 : 12)) return undefined;
        recoveryFaults--;
        due = this.#leastTried(pairs)[0];
      }
      if (due === undefined) return undefined;
      // The fault may keep the run from its first target, which says nothing about that one.
      if (missed !== undefined) missed.attempts -= MISS;
      missed = undefined;
      targets.delete(due);
      this.countTried(due.kind, due.fault);
      return due.fault;
    };
  }

  /** Counts a fault that has struck at a kind of point that a run has passed. */
  countTried(kind: string, fault: string): void {
    this.#pairs.get(kind)!.get(fault)!.attempts++;
    this.coverage[kind]![fault]!++;
  }

  /** For each pair, the occurrence to strike at. */
  #chooseTargets(): Map<Pair, number> {
    const random = this.#random;
    const known = [...this.#pairs.values()].flatMap((pairs) => [...pairs.values()]).filter(({ passes }) => passes > 0);
    return new Map(
      this.#leastTried(known)
        .slice(0, TARGETS)
        // The first occurrence meets the start-up. After the last, no later call repairs the damage.
        .map((pair) => [pair, [1, pair.passes, pair.passes, 1 + random.below(pair.passes)][random.below(4)]!]),
    );
  }

  #leastTried(pairs: readonly Pair[]): Pair[] {
    return pairs
      .map((pair) => ({ pair, rank: (pair.attempts + 0.5) / pair.weight, tie: this.#random.next() }))
      .sort((a, b) => a.rank - b.rank || a.tie - b.tie)
      .map(({ pair }) => pair);
  }

  #count({ kind, faults }: FaultPoint, state: RunState, passed: Map<Pair, number>): Pair[] {
    let known = this.#pairs.get(kind);
    if (known === undefined) this.#pairs.set(kind, (known = new Map()));
    const pairs: Pair[] = [];
    for (const fault of faults) {
      let pair = known.get(fault);
      if (pair === undefined) {
        pair = { kind, fault, weight: faults.filter((one) => one === fault).length, attempts: 0, passes: 0 };
        known.set(fault, pair);
        (this.coverage[kind] ??= {})[fault] = 0;
      }
      if (pairs.includes(pair)) continue;
      pairs.push(pair);
      const times = (passed.get(pair) ?? 0) + 1;
      passed.set(pair, times);
      if (state === "fresh") pair.passes = Math.max(pair.passes, times);
    }
    return pairs;
  }
}
