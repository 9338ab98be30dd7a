/** Seeds from text, and random streams for a test's own data. */
import seedrandom from "seedrandom";

/** Leaves room to count upward from any text seed. */
const TEXT_SEEDS = 2 ** 48;

/**
 * A non-negative integer, also as text, is its own seed. Other text, such as a commit hash, always gives the same number.
 * Throws a RangeError for empty text and for a negative or fractional number, which are more likely mistakes.
 */
export function toSeed(seed: number | string): number {
  const text = String(seed).trim();
  if (/^$|^-[\d.]+$|^\d*\.\d*[1-9]\d*$/.test(text))
    throw new RangeError("expected a whole number from 0 on, or text such as a commit hash");
  const number = Number(text);
  return Number.isSafeInteger(number) && number >= 0 ? number : Math.floor(seedrandom(`${text}\0`)() * TEXT_SEEDS);
}

/** Like `Math.random`. The numbers depend only on the seed and the name. */
export function randomStream(seed: number, name: string): () => number {
  return seedrandom(`${seed}:${name}\0`);
}
