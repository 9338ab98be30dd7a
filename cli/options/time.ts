/** Times on the command line: a number with a unit, such as `2s` or `400ms`, or a bare number in the option's own unit. */
import { InvalidArgumentError } from "commander";

const MILLIS = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000 } as const;
const UNIT_NAMES = { ms: "milliseconds", s: "seconds", min: "minutes" } as const;
export type TimeUnit = keyof typeof UNIT_NAMES;

/** The time in `unit`, which is also the unit of a bare number. NaN if the text is no time. */
export function readTime(text: string, unit: TimeUnit): number {
  const [, number, given = unit] = /^(\d+(?:\.\d+)?|\.\d+)(?: ?(ms|s|min|m|h))?$/.exec(text) ?? [];
  const exact = (Number(number) * MILLIS[given as keyof typeof MILLIS]) / MILLIS[unit];
  // In binary floating point, 1.001 * 1000 is not 1001.
  return Number.isFinite(exact) ? Number(exact.toPrecision(15)) : Number.NaN;
}

/** An option parser for a time since the beginning of a run. */
export function instant(unit: TimeUnit): (text: string) => number {
  return parser(unit, (value) => value >= 0, `a number of ${UNIT_NAMES[unit]} since the beginning`);
}

/** An option parser for a time above zero. */
export function duration(unit: TimeUnit): (text: string) => number {
  return parser(unit, (value) => value > 0, `a number of ${UNIT_NAMES[unit]} above 0`);
}

/** An option parser for a time that comes to a whole number of `unit`, from `min` to `max`. */
export function wholeDuration(unit: TimeUnit, min: number, max: number = Infinity): (text: string) => number {
  const isValid = (value: number): boolean => Number.isInteger(value) && value >= min && value <= max;
  const range = max === Infinity ? `from ${min} on` : `from ${min} to ${max}`;
  return parser(unit, isValid, `a whole number of ${UNIT_NAMES[unit]} ${range}`);
}

function parser(unit: TimeUnit, isValid: (value: number) => boolean, expected: string): (text: string) => number {
  return (text) => {
    const value = readTime(text, unit);
    if (isValid(value)) return value;
    throw new InvalidArgumentError(`Write ${expected}, or such a time with a unit (ms, s, min or h), e.g. 2s.`);
  };
}
