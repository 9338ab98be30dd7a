/** Notices a test whose checks never see the work of its processes, because they run too early or too late. */
import type { RunWarnings } from "../warnings/collect.ts";
import { countOfExpects } from "../runners/expect-calls.ts";

const KEY = "no check";

/** The checks of one run. */
export class Checks {
  /** The test has declared a property that is checked after each step. */
  hasWatcher = false;
  readonly #warnings: RunWarnings;
  /** The count when the first process was created, and later when it began. */
  #expects: number | undefined;
  #hasEarlyExpect = false;
  #hasWorkBegun = false;
  /** The properties that were declared after the processes had finished, with no request since. */
  readonly #late: string[] = [];

  constructor(warnings: RunWarnings) {
    this.#warnings = warnings;
  }

  /** The body creates a process, which begins only once the body waits or returns. */
  noteCreated(): void {
    this.#expects ??= countOfExpects();
  }
  /** A process begins its `main`. */
  noteStart(): void {
    if (this.#hasWorkBegun) return;
    this.#hasEarlyExpect = countOfExpects() > this.#expects!;
    this.#expects = countOfExpects();
    this.#hasWorkBegun = true;
  }
  /** A process or the body makes a request. */
  noteRequest(): void {
    while (this.#late.length > 0) this.#warnings.refute(this.#late.pop()!);
  }

  /** For a property that must hold at each step. `isOver`: no process is running. */
  noteDeclared(property: string, isOver: boolean): void {
    const key = `too late ${property}`;
    if (!this.#hasWorkBegun || !isOver) return this.#warnings.refute(key);
    this.#late.push(key);
    this.#warnings.raise("late-property", { property }, key);
  }

  /** For the end of a run. */
  report(hasFinalChecks: boolean): void {
    if (!this.#hasEarlyExpect || this.hasWatcher || hasFinalChecks || countOfExpects() > this.#expects!)
      return this.#warnings.refute(KEY);
    this.#warnings.raise("early-expect", {}, KEY);
  }
}
