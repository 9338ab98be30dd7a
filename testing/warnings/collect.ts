/** Collects the warnings of one run, and those of all runs of a test. */
import { plural } from "../../sim/base/text.ts";
import { describeAnswers } from "./answers.ts";
import type { Intended } from "./intended.ts";
import type { Facts, Quotes, ReplayStop, Warning, WarningId } from "./warning.ts";
import { warning } from "./warning.ts";

const SHOWN_MAX = 10;

export class RunWarnings {
  readonly raised: Map<string, Warning> = new Map();
  readonly refuted: Set<string> = new Set();

  raise<Id extends WarningId>(id: Id, facts: Facts<Id>, key?: string): void {
    this.add(warning(id, facts, key));
  }
  add(one: Warning | undefined): void {
    if (one !== undefined && !this.raised.has(one.text)) this.raised.set(one.text, one);
  }
  has(key: string): boolean {
    return [...this.raised.values()].some((one) => one.key === key);
  }
  /** No warning with this key is reported, whichever run raises it. */
  refute(key: string): void {
    this.refuted.add(key);
  }
  /** For the report of a failure. */
  get notes(): string[] {
    return [...this.raised.values()].filter(({ basis }) => basis === "setup").map(({ text }) => text);
  }
}

/** Saves the run that has shown a failure, and returns a sentence on how to replay it. */
export type SaveRun = (stop: ReplayStop) => string;

interface Kept {
  readonly first: Warning;
  /** The lines on how to replay its run, if that was saved. */
  readonly replay: readonly string[];
  /** Of all warnings with its key, because the printed entry of `intended` has to silence them all. */
  readonly quotes: Quotes[];
}

/** Keeps the first warning of each key that `intended` does not silence. */
export class TestWarnings {
  readonly #kept = new Map<string, Kept>();
  readonly #refuted = new Set<string>();
  readonly #intended: Intended;
  readonly #silenced = new Set<string>();

  constructor(intended: Intended) {
    this.#intended = intended;
  }

  addAll({ raised, refuted }: RunWarnings, save?: SaveRun): void {
    for (const key of refuted) this.#refuted.add(key);
    for (const one of raised.values()) this.add(one, save);
  }
  add(one: Warning, save?: SaveRun): void {
    const { key, stop, lacksPlace = false } = one;
    if (this.#intended.silences(one)) return void this.#silenced.add(key);
    const quotes = one.quotes === undefined ? [] : [one.quotes];
    const kept = this.#kept.get(key);
    kept?.quotes.push(...quotes);
    const outranksNote = kept?.first.fails === false && one.fails;
    if ((kept !== undefined && !outranksNote) || (lacksPlace && this.#silenced.has(key))) return;
    const replay =
      stop && save && this.all.filter((other) => other.fails || !one.fails).length < SHOWN_MAX ? [save(stop)] : [];
    this.#kept.set(key, { first: one, replay, quotes: kept?.quotes ?? quotes });
  }
  get all(): Warning[] {
    return Array.from(this.#kept.values(), (kept) => this.#withAdvice(kept)).filter(
      ({ key }) => !this.#refuted.has(key),
    );
  }

  #withAdvice({ first, replay, quotes }: Kept): Warning {
    const answers = quotes.length === 0 ? [] : describeAnswers(quotes, this.#intended.entries);
    return { ...first, text: [first.text, ...answers, ...replay].join("\n") };
  }
}

/** The warnings that are worth showing at once. */
export function shortList(warnings: readonly Warning[]): Warning[] {
  if (warnings.length <= SHOWN_MAX) return [...warnings];
  const count = plural(warnings.length - SHOWN_MAX, "more warning");
  return [...warnings.slice(0, SHOWN_MAX), warning("more-warnings", { count })];
}
