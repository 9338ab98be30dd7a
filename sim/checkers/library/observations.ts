/** Finds the observations that concern one listener, so that a check of many listeners does not read all for each. */
import { Groups } from "../../base/groups.ts";
import type { Listener, Observation } from "../../workload/library/caller-log.ts";

export class ObservationIndex {
  readonly #all: readonly Observation[];
  /** The positions of each listener's observations, and of the disconnections. */
  readonly #own = new Groups<Listener, number>();
  readonly #disconnections: number[] = [];
  /** For each position, the highest zxid of a result up to there. */
  readonly #reached: number[] = [];

  constructor(all: readonly Observation[]) {
    this.#all = all;
    for (const [i, one] of all.entries()) {
      this.#reached.push(Math.max(this.#reached.at(-1) ?? 0, one.kind === "result" ? one.zxid : 0));
      if (one.kind === "disconnected") this.#disconnections.push(i);
      else if (one.kind !== "result") this.#own.add(one.listener, i);
    }
  }

  /** What follows the listener's `set`. It may skip other listeners' observations, and results below `wanted()`. */
  *after(listener: Listener, wanted: () => number): Generator<Observation> {
    const own = this.#own.get(listener);
    for (let at = own[0]! + 1; ; at++) {
      at = Math.min(
        own[firstAtLeast(own, at)] ?? Infinity,
        this.#disconnections[firstAtLeast(this.#disconnections, at)] ?? Infinity,
        Math.max(at, firstAtLeast(this.#reached, wanted())),
      );
      if (at >= this.#all.length) return;
      yield this.#all[at]!;
    }
  }
}

/** The first index of a sorted list with at least `value`, or its length. */
function firstAtLeast(sorted: readonly number[], value: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
