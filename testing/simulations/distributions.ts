/** The distributions from which a simulation is drawn. */
import type { Prng } from "../../core/base/prng.ts";
import { pick, shuffled } from "../../sim/base/random.ts";

/** An integer from 1 to `most`, or 1 if `most` is less. */
export function upTo(prng: Prng, most: number): number {
  return 1 + prng.below(Math.max(1, Math.floor(most)));
}

/** As {@link upTo}, but each power of two is about as likely as the next. */
export function anyMagnitude(prng: Prng, most: number): number {
  const bits = Math.floor(most).toString(2).length;
  return upTo(prng, most / 2 ** prng.below(bits));
}

/** From one to `most` of the entries, in random order. */
export function someOf<T>(prng: Prng, all: readonly T[], most: number): T[] {
  return shuffled(prng, all).slice(0, upTo(prng, most));
}

/** `whole` divided by one of the `divisors`, rounded down. */
export function fractionOf(prng: Prng, whole: number, divisors: readonly number[]): number {
  return Math.floor(whole / pick(prng, divisors));
}
