/** Notices a test whose checks never see the work of its processes, because they run too early or not at all. */
import type { RunFindings } from "./findings.ts";
import { countOfExpects } from "../runners/expect-calls.ts";

const KEY = "no check";
/** A compiler may have turned `always(` into `(0, kit.always)(`. */
const CHECKS = /\b(always|never|eventually|noOrphans|converges|linearizable|exclusive|expect)\)?\(/;
/** The kit cannot count these. */
const OTHER_CHECKS = /\bassert|\b(throw|reportViolation|blame|until)\b/;

/** Whether the test's body has checks, all of which the kit can count. */
export function hasOnlyCountedChecks(body: unknown): boolean {
  return CHECKS.test(String(body)) && !OTHER_CHECKS.test(String(body));
}

/** The checks of one run. */
export class Checks {
  /** The test has declared a property that is checked after each step. */
  hasWatcher = false;
  readonly #findings: RunFindings;
  #expects = countOfExpects();
  #hasWorkBegun = false;
  /** The properties that were declared after the processes had finished, with no request since. */
  readonly #late: string[] = [];

  constructor(findings: RunFindings) {
    this.#findings = findings;
  }

  /** A process begins its `main`. */
  noteStart(): void {
    if (!this.#hasWorkBegun) this.#expects = countOfExpects();
    this.#hasWorkBegun = true;
  }
  /** A process or the body makes a request. */
  noteRequest(): void {
    while (this.#late.length > 0) this.#findings.refute(this.#late.pop()!);
  }

  /** For a property that must hold at each step. `isOver`: no process is running. */
  noteDeclared(property: string, isOver: boolean): void {
    const key = `too late ${property}`;
    if (!this.#hasWorkBegun || !isOver) return this.#findings.refute(key);
    this.#late.push(key);
    const text = `"${property}" was declared after all processes had finished, so it saw none of their steps. Declare it before they start.`;
    this.#findings.suspect(key, text);
  }

  /** For the end of a run whose body {@link hasOnlyCountedChecks}. */
  report(hasFinalChecks: boolean): void {
    if (this.hasWatcher || hasFinalChecks || countOfExpects() > this.#expects) return this.#findings.refute(KEY);
    const when = this.#hasWorkBegun ? "after the first process had begun" : "at all";
    const text = `The test has checks, but none of them ran ${when}. Declare properties directly in the body, and await the processes before an expect.`;
    this.#findings.suspect(KEY, text);
  }
}
