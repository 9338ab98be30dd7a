/** The option `intended`, which silences the warnings that its entries match. */
import { warning } from "./warning.ts";
import type { Warning } from "./warning.ts";

type Pattern = string | RegExp;

/** How the error of a test begins that a warning has failed. */
export const TITLES = {
  failure: "This test checks less than it says",
  note: "A warning fails this test, because of failOnWarning",
} as const;

export class Intended {
  readonly entries: readonly Pattern[];
  readonly #unused: Set<Pattern>;

  constructor(entries: readonly Pattern[] = []) {
    this.entries = entries;
    this.#unused = new Set(entries);
  }

  /** `except`: an entry that does not count. */
  silences(one: Warning, except?: Pattern): boolean {
    const matches = this.entries.filter((entry) => entry !== except && isEntryFor(one, entry));
    for (const entry of matches) this.#unused.delete(entry);
    return matches.length > 0;
  }

  /** The warnings that no entry silences. */
  filter(warnings: Iterable<Warning | undefined>): Warning[] {
    return [...warnings].filter((one): one is Warning => one !== undefined && !this.silences(one));
  }

  /** A warning for each entry that has silenced nothing so far. Only another entry can silence that warning. */
  describeUnused(): Warning[] {
    const describe = (entry: Pattern): Warning => warning("intended-unused", { entry: String(entry) });
    const reported = [...this.#unused].filter((entry) => !this.silences(describe(entry), entry));
    return reported.filter((entry) => this.#unused.has(entry)).map(describe);
  }
}

function isEntryFor({ id, text, message }: Warning, entry: Pattern): boolean {
  const quoted = typeof entry === "string" ? withoutAdditions(entry, id) : entry;
  return entry === id || [text, message].some((one) => matchFirstLine(quoted, one));
}

/** A quotation from the console or from an error may have a title, the number of runs and the id. */
function withoutAdditions(entry: string, id: string): string {
  const additions = new RegExp(`^(${Object.values(TITLES).join("|")}): |( \\(\\d+ runs?\\))?( ?\\[${id}])?$`, "g");
  return entry.replace(additions, "") || entry;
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
