/**
 * Circular lists, oldest first, that are doubly linked through two words of each record. The caller keeps each list's
 * first record. A list may change while it is iterated.
 */
import { NONE } from "./records.ts";
import type { Records, Ref } from "./records.ts";
import type { Audit } from "../verify.ts";

/** The record that an iteration visits next. */
interface Cursor {
  at: Ref;
}

export class RecordLists {
  readonly #records: Records;
  readonly #previous: number;
  readonly #next: number;
  /** The iterations in progress: one for each monitoring command that is being answered. */
  readonly #cursors: Cursor[] = [];

  constructor(records: Records, previousWord: number, nextWord: number) {
    this.#records = records;
    this.#previous = previousWord;
    this.#next = nextWord;
  }

  /** The record after `ref` in the list that begins with `first`, or NONE. */
  after(first: Ref, ref: Ref): Ref {
    const next = this.#records.get(ref, this.#next);
    return next === first ? NONE : next;
  }

  /** Returns the list's first record. */
  append(first: Ref, ref: Ref): Ref {
    if (first === NONE) {
      this.#join(ref, ref);
      return ref;
    }
    this.#join(this.#records.get(first, this.#previous), ref);
    this.#join(ref, first);
    return first;
  }

  /** Returns the list's first record, or NONE. */
  remove(first: Ref, ref: Ref): Ref {
    for (const cursor of this.#cursors) if (cursor.at === ref) cursor.at = this.after(first, ref);
    const next = this.#records.get(ref, this.#next);
    if (next === ref) return NONE;
    this.#join(this.#records.get(ref, this.#previous), next);
    return ref === first ? next : first;
  }

  /** A record has been copied to another number. Returns its list's first record. */
  onMoved(first: Ref, from: Ref, to: Ref): Ref {
    for (const cursor of this.#cursors) if (cursor.at === from) cursor.at = to;
    const previous = this.#records.get(to, this.#previous);
    const next = this.#records.get(to, this.#next);
    this.#join(previous === from ? to : previous, to);
    this.#join(to, next === from ? to : next);
    return first === from ? to : first;
  }

  /**
   * Visits every record that stays in `list` throughout, and at most as many as it has at first: new records alone
   * could keep it going forever. An iteration that is given up must be ended with `return`, which frees its cursor.
   */
  *map<T>(list: { readonly first: Ref; readonly size: number }, read: (ref: Ref) => T): Generator<T> {
    const cursor: Cursor = { at: list.first };
    this.#cursors.push(cursor);
    try {
      for (let left = list.size; left > 0 && cursor.at !== NONE; left--) {
        const ref = cursor.at;
        cursor.at = this.after(list.first, ref);
        yield read(ref);
      }
    } finally {
      this.#cursors.splice(this.#cursors.indexOf(cursor), 1);
    }
  }

  #join(before: Ref, after: Ref): void {
    this.#records.set(before, this.#next, after);
    this.#records.set(after, this.#previous, before);
  }

  /** Returns the records of the list that begins with `first`. */
  verifyList(audit: Audit, first: Ref): Ref[] {
    const refs: Ref[] = [];
    for (let ref = first; ref !== NONE; ref = this.after(first, ref)) {
      const next = this.#records.get(ref, this.#next);
      audit.holds(this.#records.get(next, this.#previous) === ref, "a list of the watch table is linked both ways");
      refs.push(ref);
    }
    return refs;
  }

  /** `live` are the records of all lists. */
  verify(audit: Audit, live: readonly Ref[]): void {
    audit.cursors("lists of the watch table", this.#cursors.length);
    for (const { at } of this.#cursors)
      audit.holds(at === NONE || live.includes(at), "a cursor in the watch table is at a record");
  }
}
