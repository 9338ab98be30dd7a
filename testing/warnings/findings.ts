/**
 * A finding is something that went wrong in a run without failing it: an error that a restart hid, work that the end of
 * the run dropped, or a condition that cannot be false. It could be innocent, so it is a warning that does not fail a
 * strict test. The option `failOnWarning` makes it fail the test, and `intended` silences it.
 */
import { plural } from "../../sim/base/text.ts";
import type { Intended } from "./intended.ts";

const REPORTED_MAX = 10;

export interface Finding {
  /** The same for all findings with one cause, in any run. */
  readonly key: string;
  /** What happened, where, and the remedy. */
  readonly text: string;
  /** Its text in version 0.5, which an entry of `intended` may quote. */
  readonly formerText?: string | undefined;
  /** It is reported only if no run refutes its key. */
  readonly isSuspicion: boolean;
  /** The description of an error, at which a replay of the run stops. */
  readonly error?: string;
  /** Its run has not recorded the place, so an entry of `intended` that quotes the place cannot match it. */
  readonly lacksPlace?: boolean;
}

/** The findings of one run. */
export class RunFindings {
  readonly raised: Map<string, Finding> = new Map();
  readonly refuted: Set<string> = new Set();
  readonly #suspected = new Set<string>();

  raise(key: string, text: string, error?: string, formerText?: string): void {
    if (!this.raised.has(text))
      this.raised.set(text, { key, text, formerText, isSuspicion: false, ...(error && { error }) });
  }
  raiseWithoutPlace(key: string, text: string): void {
    if (!this.raised.has(text)) this.raised.set(text, { key, text, isSuspicion: false, lacksPlace: true });
  }
  /** As `raise`, unless this or another run calls `refute` with the key. */
  suspect(key: string, text: string): void {
    this.#suspected.add(key);
    if (!this.raised.has(text)) this.raised.set(text, { key, text, isSuspicion: true });
  }
  isSuspected(key: string): boolean {
    return this.#suspected.has(key);
  }
  refute(key: string): void {
    this.refuted.add(key);
  }
}

/** Saves the run that has shown `error`, and returns a sentence on how to replay it. */
export type SaveRun = (error: string) => string;

/** The findings of all runs of a test: the first one of each key. */
export class Findings {
  readonly #first = new Map<string, Finding>();
  readonly #refuted = new Set<string>();
  readonly #intended: Intended;
  readonly #silenced = new Set<string>();

  constructor(intended: Intended) {
    this.#intended = intended;
  }

  add({ raised, refuted }: RunFindings, save?: SaveRun): void {
    for (const key of refuted) this.#refuted.add(key);
    for (const finding of raised.values()) {
      const { key, text, formerText = text, error } = finding;
      const isIntended = this.#intended.filter([text, formerText]).length < 2;
      if (isIntended) this.#silenced.add(key);
      const isSilenced = isIntended || (finding.lacksPlace === true && this.#silenced.has(key));
      if (isSilenced || this.#first.has(key)) continue;
      const replay = error !== undefined && this.#reported.length < REPORTED_MAX ? save?.(error) : undefined;
      this.#first.set(key, { ...finding, text: [`${text} ${DECLARE}`, ...(replay ? [replay] : [])].join("\n") });
    }
  }

  get #reported(): Finding[] {
    return [...this.#first.values()].filter(({ key }) => !this.#refuted.has(key));
  }
  /** Those that further runs cannot refute. */
  get certain(): Finding[] {
    return this.#reported.filter(({ isSuspicion }) => !isSuspicion).slice(0, REPORTED_MAX);
  }
  get warnings(): string[] {
    const texts = this.#reported.map(({ text }) => text);
    const more = texts.splice(REPORTED_MAX).length;
    return more === 0 ? texts : [...texts, `${plural(more, "more warning")} will show once these are resolved.`];
  }
}

const DECLARE = "If this is intended, quote a part of this warning in the option intended.";
