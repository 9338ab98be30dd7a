/** The option `intended`, which silences the warnings that its entries match. */
import { warning } from "./warning.ts";
import type { Warning } from "./warning.ts";

type Pattern = string | RegExp;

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
  // A quotation from the console or from an error may have words around the message, or end with the id.
  if (typeof entry === "string" && entry.includes(message.split("\n", 1)[0]!)) return true;
  const quoted = typeof entry === "string" ? entry.replace(new RegExp(` ?\\[${id}]$`), "") : entry;
  return entry === id || [text, message].some((one) => matchFirstLine(quoted, one));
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
