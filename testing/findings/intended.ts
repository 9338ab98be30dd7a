/** The option `intended`, which silences the warnings that its entries match. */
import type { KnownFinding } from "../known.ts";
import { matchFirstLine } from "../known.ts";

export class Intended {
  readonly #entries: readonly KnownFinding[];
  readonly #unused: Set<KnownFinding>;

  constructor(entries: readonly KnownFinding[] = []) {
    this.#entries = entries;
    this.#unused = new Set(entries);
  }

  /** `except`: an entry that does not count. */
  silences(warning: string, except?: KnownFinding): boolean {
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
    const describe = (entry: KnownFinding): string =>
      `The entry ${String(entry)} of the option intended has silenced nothing. If its warning is gone, remove the entry.`;
    const reported = [...this.#unused].filter((entry) => !this.silences(describe(entry), entry));
    return reported.filter((entry) => this.#unused.has(entry)).map(describe);
  }
}
