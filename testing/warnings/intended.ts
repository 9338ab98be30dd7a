/** The option `intended`, which silences the warnings that its entries match. */

type Pattern = string | RegExp;

export class Intended {
  readonly #entries: readonly Pattern[];
  readonly #unused: Set<Pattern>;

  constructor(entries: readonly Pattern[] = []) {
    this.#entries = entries;
    this.#unused = new Set(entries);
  }

  /** `except`: an entry that does not count. */
  silences(warning: string, except?: Pattern): boolean {
    const matches = this.#entries.filter((entry) => entry !== except && matchFirstLine(entry, warning));
    for (const entry of matches) this.#unused.delete(entry);
    return matches.length > 0;
  }

  /** The warnings that no entry silences. */
  filter(warnings: Iterable<string | undefined>): string[] {
    return [...warnings].filter((warning): warning is string => warning !== undefined && !this.silences(warning));
  }

  /** A warning for each entry that has silenced nothing so far. Only another entry can silence that warning. */
  describeUnused(): string[] {
    const describe = (entry: Pattern): string =>
      `The entry ${String(entry)} of the option intended has silenced nothing. If its warning is gone, remove the entry.`;
    const reported = [...this.#unused].filter((entry) => !this.silences(describe(entry), entry));
    return reported.filter((entry) => this.#unused.has(entry)).map(describe);
  }
}

/** The match must begin in the first line. The further lines of a failed assertion quote data, which may contain any text. */
export function matchFirstLine(pattern: Pattern, whole: string): boolean {
  const line = whole.split("\n", 1)[0]!;
  return [line, whole].some((text) => {
    // Unlike `test`, `search` keeps no state in a global expression.
    const at = typeof pattern === "string" ? text.indexOf(pattern) : text.search(pattern);
    return at >= 0 && at < line.length;
  });
}
