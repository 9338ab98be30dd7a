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
  return entryFor(start.split(LONG_NUMBER));
}

/** Matches the parts with numbers between them. Its code has no backslash or `#`, which a TAP reporter would escape. */
export function entryFor(parts: readonly string[]): Entry {
  const text = parts.join("");
  if (parts.length === 1 && !/["#\\\p{Cc}]/u.test(text)) return text;
  const escape = (special: string): string => ("$()*+./?{|}".includes(special) ? `[${special}]` : ".");
  return new RegExp(parts.map((part) => part.replace(/[#$()*+./?[\\\]^{|}\p{Cc}]/gu, escape)).join("[0-9.]+"));
}

/** `present`: the test's entries, which the printed line has to keep. */
export function describeAnswers(quotes: readonly Quotes[], present: readonly Entry[]): string[] {
  const narrow = new Set(quotes.map((one) => asCode(one.narrow)));
  const added = narrow.size <= NARROW_MAX ? narrow : new Set(quotes.map((one) => asCode(one.wide)));
  const entries = [...present.map(asCode), ...added].join(", ");
  return [
    "  failOnWarning: true, // this is a bug",
    `  intended: [${entries}], // this is intended (keep all entries in one list)`,
  ];
}

function asCode(entry: Entry): string {
  return typeof entry === "string" ? JSON.stringify(entry) : String(entry);
}
