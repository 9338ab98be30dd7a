/**
 * Injects faults during a run, at the pairs of fault and kind of point that earlier runs tried least. Unlike `Planner`
 * it repeats no run, so every run can have its own seed and data. See docs/internals/search.md.
 */
import type { Prng } from "../../core/base/prng.ts";
import type { Coverage } from "./coverage.ts";
import type { FaultPoint } from "./planner.ts";

/**
 * `fresh`: no fault was injected in this run. `recovering`: the last one still lasts, or has just ended. `closed`: no
 * more faults may be injected, and the point only counts as seen.
 */
export type RunState = "fresh" | "recovering" | "recovered" | "closed";
/** Called at every point that the run passes. Returns the fault to inject there, if any. */
export type Chooser = (point: FaultPoint, state: RunState) => string | undefined;

interface Pair {
  readonly kind: string;
  readonly fault: string;
  readonly weight: number;
  /** How often it was injected, plus `MISS` for each run that targeted it and never reached it. */
  attempts: number;
  /** The most times that one run passed it before any fault. Zero for a point that occurs only after a fault. */
  passes: number;
}

/** A run targets several pairs, because it may not reach the first, or may have time for more. */
const TARGETS = 6;
const MISS = 0.5;
const RECOVERY_FAULTS_MAX = 2;

export class OnlinePlanner {
  readonly coverage: Coverage = Object.create(null) as Coverage;
  readonly #prng: Prng;
  readonly #pairs = new Map<string, Map<string, Pair>>();

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** For a run without faults: only records its points. */
  observe(): Chooser {
    const passed = new Map<Pair, number>();
    return (point, state) => void this.#count(point, state, passed);
  }

  /**
   * For a run with faults. Some runs place further faults during the recovery from the first. `mayFollow` says which
   * faults may come after the run's first.
   */
  aim(mayFollow: (first: string, next: string) => boolean = () => true): Chooser {
    const passed = new Map<Pair, number>();
    const targets = this.#chooseTargets();
    const [first] = targets.keys();
    const attempts = first?.attempts ?? 0;
    // A target that comes early in the run must not keep displacing one that was tried less.
    const mayInject = (pair: Pair): boolean => pair === first || !targets.has(first!) || pair.attempts <= attempts;
    let missed = first;
    if (missed !== undefined) missed.attempts += MISS;
    let recoveryFaults = this.#prng.chance(1, 3) ? RECOVERY_FAULTS_MAX : 0;
    let firstFault: string | undefined;
    return (point, state) => {
      const pairs = this.#count(point, state, passed).filter(
        ({ fault }) => firstFault === undefined || mayFollow(firstFault, fault),
      );
      if (state === "closed") return undefined;
      let due = pairs.find(
        (pair) => state !== "recovering" && passed.get(pair)! >= (targets.get(pair) ?? Infinity) && mayInject(pair),
      );
      if (due === undefined && state !== "fresh" && recoveryFaults > 0) {
        const isNew = pairs.some((pair) => pair.passes === 0 && passed.get(pair) === 1);
        if (!this.#prng.chance(1, isNew ? 3 : 12)) return undefined;
        recoveryFaults--;
        due = this.#leastTried(pairs)[0];
      }
      if (due === undefined) return undefined;
      // This fault may keep the run from its first target, so that does not count as a miss.
      if (missed !== undefined) missed.attempts -= MISS;
      missed = undefined;
      targets.delete(due);
      firstFault ??= due.fault;
      this.countTried(due.kind, due.fault);
      return due.fault;
    };
  }

  /** Counts a fault that was injected at a kind of point that a run has passed. */
  countTried(kind: string, fault: string): void {
    this.#pairs.get(kind)!.get(fault)!.attempts++;
    this.coverage[kind]![fault]!++;
  }

  /** Chooses the pairs to target, each with the occurrence of its point at which to inject the fault. */
  #chooseTargets(): Map<Pair, number> {
    const prng = this.#prng;
    const known = [...this.#pairs.values()].flatMap((pairs) => [...pairs.values()]).filter(({ passes }) => passes > 0);
    return new Map(
      this.#leastTried(known)
        .slice(0, TARGETS)
        // The first occurrence tests the start-up. After the last, no later call can repair the damage.
        .map((pair) => [pair, [1, pair.passes, pair.passes, 1 + prng.below(pair.passes)][prng.below(4)]!]),
    );
  }

  #leastTried(pairs: readonly Pair[]): Pair[] {
    return pairs
      .map((pair) => ({ pair, rank: (pair.attempts + 0.5) / pair.weight, tie: this.#prng.next() }))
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
