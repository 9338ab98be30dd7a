/**
 * Chooses the points for the faults of `target: "apache"`. They need a process at a follower, and the leader's own client
 * wins most races for a lock. So a run repeats the seed of an earlier run that has passed a suitable point.
 */
import type { Millis } from "../../core/actor.ts";
import { APACHE_FAULT_NAMES } from "../faults/point-faults.ts";
import { DEFAULT_SESSION } from "../faults/faults.ts";
import type { ProcessPoint, Target } from "../faults/run-search.ts";

type Candidate = Target & Pick<ProcessPoint, "at" | "session">;

/** A late write does harm after the program's backoff, and before its session closes. Other runs try it without any. */
const BACKOFFS: readonly Millis[] = [700, 1400, 0, 2100];
/** Code with a longer session may also wait longer. The fault limits the stall to what the follower tolerates. */
const LONG_BACKOFFS: readonly Millis[] = [700, Infinity, 1400, 0, 2100, 3000, 3900, 4800];

/** A fault at a kind of point. */
interface Pair {
  readonly weight: number;
  readonly triedSeeds: Set<number>;
  /** The earliest such point in the other seeds. It leaves the most time, and the most rivals, for the harm. */
  next: Candidate | undefined;
}

export class ApacheTargets {
  readonly #pairs = new Map<string, Pair>();
  #taken = 0;

  /** A run has passed `point` before any fault. */
  add(seed: number, { kind, when, at, session, faults }: ProcessPoint): void {
    for (const fault of APACHE_FAULT_NAMES) {
      const weight = faults.filter((one) => one === fault).length;
      if (weight === 0) continue;
      const key = `${fault} at ${kind}`;
      const pair = this.#pairs.get(key) ?? { weight, triedSeeds: new Set(), next: undefined };
      this.#pairs.set(key, pair);
      if (!pair.triedSeeds.has(seed) && at < (pair.next?.at ?? Infinity))
        pair.next = { seed, fault, when, at, session };
    }
  }

  /** The faults take turns, each at its least tried kind of point. Undefined if the fault has no point. */
  take(): Target | undefined {
    const fault = APACHE_FAULT_NAMES[this.#taken++ % APACHE_FAULT_NAMES.length];
    const rankOf = ({ triedSeeds, weight }: Pair): number => (triedSeeds.size + 0.5) / weight;
    const ready = [...this.#pairs.values()].filter(({ next }) => next?.fault === fault);
    const [pair] = ready.sort((a, b) => rankOf(a) - rankOf(b));
    if (pair?.next === undefined) return undefined;
    const backoffs = pair.next.session > DEFAULT_SESSION ? LONG_BACKOFFS : BACKOFFS;
    const target = { ...pair.next, lasts: backoffs[pair.triedSeeds.size % backoffs.length] };
    pair.triedSeeds.add(target.seed);
    pair.next = undefined;
    return target;
  }
}
