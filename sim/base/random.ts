import type { Prng } from "../../core/base/prng.ts";

/** An interval of integers to draw from, including both ends. */
export type Range = readonly [least: number, most: number];

export function drawFrom(prng: Prng, range: Range): number {
  const width = range[1] - range[0];
  return width === 0 ? range[0] : range[0] + prng.below(width + 1);
}

export function shuffled<T>(prng: Prng, items: readonly T[]): T[] {
  const left = [...items];
  return items.map(() => left.splice(prng.below(left.length), 1)[0]!);
}

export function pick<T>(prng: Prng, from: readonly T[]): T {
  return from[prng.below(from.length)]!;
}
