/**
 * Writes the two lines of code with which a test answers the warning `undecided`. Neither changes the runs of the test. An
 * entry of `intended` never quotes the place, because adding the line would move that place.
 */
import type { Quotes } from "./warning.ts";

type Entry = string | RegExp;

const QUOTE_MAX = 120;
/** An assertion with more messages than this has yet others with another seed. */
const NARROW_MAX = 3;
/** Probably a time or an id, which changes with the seed and the build. */
const LONG_NUMBER = /(?:\d+\.)?\d{3,}(?:\.\d+)?/;

/** An entry of `intended` that matches a warning with `text`, also if its long numbers change. */
export function quoteOf(text: string): Entry {
  const start = text.length > QUOTE_MAX ? text.slice(0, QUOTE_MAX).replace(/[\d.\uD800-\uDBFF]+$/, "") : text;
  const parts = start.split(LONG_NUMBER);
  if (parts.length === 1) return start;
  return new RegExp(parts.map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&")).join("[\\d.]+"));
}

/** `present`: the test's entries, which the printed line has to keep. */
export function describeAnswers(quotes: readonly Quotes[], present: readonly Entry[]): string[] {
  const narrow = new Set(quotes.map((one) => asCode(one.narrow)));
  const added = narrow.size <= NARROW_MAX ? narrow : new Set(quotes.map((one) => asCode(one.wide)));
  const entries = [...present.map(asCode), ...added].join(", ");
  const replaces = present.length === 0 ? "" : " (replaces your list)";
  return ["  failOnWarning: true, // this is a bug", `  intended: [${entries}], // this is intended${replaces}`];
}

function asCode(entry: Entry): string {
  return typeof entry === "string" ? JSON.stringify(entry) : String(entry);
}
