/** Whole numbers on the command line. */
import { InvalidArgumentError } from "commander";

/** An option parser for an integer from `min` to `max`. */
export function whole(min: number, max: number = Infinity): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(
      `Write a whole number${max === Infinity ? `, ${min} or more` : ` from ${min} to ${max}`}.`,
    );
  };
}
