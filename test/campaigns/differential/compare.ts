/** Compares the two servers' replies and events for one step, entry by entry and connection by connection. */
import { EXPLAINED } from "./explained.ts";
import { type Entry, entryText } from "./replies.ts";
import type { Seen } from "./side.ts";

export interface Difference {
  readonly slot: number;
  /** The first entry that differs, as text; undefined where one side saw less. */
  readonly reference: string | undefined;
  readonly subject: string | undefined;
  /** What the connection had seen in this step until then. */
  readonly before: readonly string[];
}

export class Comparer {
  /** How often each explanation was needed. */
  readonly explained = new Map<string, number>();

  /** The first difference that explained.ts does not list. */
  compare(reference: readonly Seen[], subject: readonly Seen[]): Difference | undefined {
    for (let at = 0; at < Math.max(reference.length, subject.length); at++) {
      const a = reference[at];
      const b = subject[at];
      const slot = a?.slot ?? b?.slot ?? -1;
      const difference = this.#compareSlot(slot, a?.entries ?? [], b?.entries ?? []);
      if (difference !== undefined) return difference;
    }
    return undefined;
  }

  #compareSlot(slot: number, reference: readonly Entry[], subject: readonly Entry[]): Difference | undefined {
    for (let at = 0; at < Math.max(reference.length, subject.length); at++) {
      const a = reference[at];
      const b = subject[at];
      if (!this.#agree(a, b)) {
        return {
          slot,
          reference: a && entryText(a),
          subject: b && entryText(b),
          before: reference.slice(0, at).map(entryText),
        };
      }
    }
    return undefined;
  }

  #agree(a: Entry | undefined, b: Entry | undefined): boolean {
    if (a === undefined || b === undefined) return false;
    if (entryText(a) === entryText(b)) return true;
    const explanation = EXPLAINED.find((known) => known.explains(a, b));
    if (explanation === undefined) return false;
    this.explained.set(explanation.name, (this.explained.get(explanation.name) ?? 0) + 1);
    return true;
  }
}
