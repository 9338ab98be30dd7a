/** Parses a shell line as zkCli does (Java: ZooKeeperMain.MyCommandOptions and commons-cli's PosixParser). */

/** `-s` is a flag, `-v 3` has a value. */
export type OptionKinds = Readonly<Record<string, "flag" | "value">>;

export interface Arguments {
  /** Everything that is not an option, the command's name not included. */
  readonly words: readonly string[];
  readonly flags: ReadonlySet<string>;
  readonly values: ReadonlyMap<string, string>;
}

/** A command got wrong arguments. The shell then prints its usage. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/** A word of a line. */
export interface Word {
  /** Without its quotes. */
  readonly text: string;
  /** `'`, `"`, or "" if it is not quoted. */
  readonly quote: string;
  /** Its closing quote is missing. */
  readonly isOpen: boolean;
  /** Its place in the line, with its quotes. */
  readonly start: number;
  readonly end: number;
}

/**
 * Splits at whitespace. `'` or `"` at the start of a word quotes it, up to the closing quote. Inside a word, quotes are
 * literal, so that `set /a {"colour":"blue"}` stores valid JSON. A backslash is always literal.
 */
export function scanWords(line: string): Word[] {
  return [...eachWord(line)];
}

/** As {@link scanWords}, for a line that may have more words than fit in memory. */
export function* eachWord(line: string): Generator<Word> {
  for (const { 0: written, index: start } of line.matchAll(/"[^"]*"?|'[^']*'?|\S+/g)) {
    const quote = /^["']?/.exec(written)![0];
    const isOpen = quote !== "" && (written.length === 1 || !written.endsWith(quote));
    const text = quote === "" ? written : written.slice(1, isOpen ? undefined : -1);
    yield { text, quote, isOpen, start, end: start + written.length };
  }
}

/** A word that the system's shell has split off and unquoted. */
export function wordOf(text: string): Word {
  return { text, quote: "", isOpen: false, start: 0, end: text.length };
}

export function isComment(line: string): boolean {
  return /^\s*#/.test(line);
}

/** Options may stand anywhere, flags may be joined (`-sw`), and `--` ends the options. Throws {@link UsageError}. */
export function parseArguments(given: readonly string[], kinds: OptionKinds): Arguments {
  const words: string[] = [];
  const flags = new Set<string>();
  const values = new Map<string, string>();
  for (let i = 0; i < given.length; i++) {
    const word = given[i]!;
    if (word === "--") {
      words.push(...given.slice(i + 1));
      break;
    }
    // A lone dash and negative numbers are arguments.
    if (!/^-[A-Za-z]/.test(word)) {
      words.push(word);
      continue;
    }
    const name = word.slice(1);
    const kind = Object.hasOwn(kinds, name) ? kinds[name] : undefined;
    if (kind === "flag") flags.add(name);
    else if (kind === "value") {
      const value = given[++i];
      if (value === undefined) throw new UsageError(`Missing argument for option: ${name}`);
      // Join the values of a repeated option, as in `reconfig -add … -add …`. An option that takes no list fails later.
      values.set(name, values.has(name) ? `${values.get(name)},${value}` : value);
    } else {
      for (const letter of name) {
        if (!Object.hasOwn(kinds, letter) || kinds[letter] !== "flag") {
          throw new UsageError(`Unrecognized option: ${word}`);
        }
        flags.add(letter);
      }
    }
  }
  return { words, flags, values };
}

export function numberOf(text: string, what: string): number {
  if (!/^-?[0-9]+$/.test(text) || !Number.isSafeInteger(Number(text))) {
    throw new UsageError(`${what} is not a number: ${text}`);
  }
  return Number(text);
}
