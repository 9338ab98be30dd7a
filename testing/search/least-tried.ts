/** Hands out the pairs of a fault and a kind of point, each time in a seed that the pair has not had. */
import type { ProcessPoint, Target } from "../faults/run-search.ts";

type Candidate = Target & Pick<ProcessPoint, "at" | "session">;

interface Pair {
  readonly weight: number;
  readonly triedSeeds: Set<number>;
  /** The earliest such point in the other seeds. It leaves the most time, and the most rivals, for the harm. */
  next: Candidate | undefined;
}

export class LeastTried {
  readonly #faults: readonly string[];
  readonly #pairs = new Map<string, Pair>();

  constructor(faults: readonly string[]) {
    this.#faults = faults;
  }

  /** A run has passed `point` before any fault. */
  add(seed: number, { kind, when, at, session, faults }: ProcessPoint): void {
    for (const fault of this.#faults) {
      const weight = faults.filter((one) => one === fault).length;
      if (weight === 0) continue;
      const key = `${fault} at ${kind}`;
      const pair = this.#pairs.get(key) ?? { weight, triedSeeds: new Set(), next: undefined };
      this.#pairs.set(key, pair);
      if (!pair.triedSeeds.has(seed) && at < (pair.next?.at ?? Infinity))
        pair.next = { seed, fault, when, at, session };
    }
  }

  /** The pair that was tried least for its weight, and how often that was. `fault` limits the choice. */
  take(fault?: string): { readonly target: Candidate; readonly tries: number } | undefined {
    const rankOf = ({ triedSeeds, weight }: Pair): number => (triedSeeds.size + 0.5) / weight;
    const isReady = ({ next }: Pair): boolean => next !== undefined && next.fault === (fault ?? next.fault);
    const [pair] = [...this.#pairs.values()].filter(isReady).sort((a, b) => rankOf(a) - rankOf(b));
    if (pair?.next === undefined) return undefined;
    const taken = { target: pair.next, tries: pair.triedSeeds.size };
    pair.triedSeeds.add(pair.next.seed);
    pair.next = undefined;
    return taken;
  }
}
