/** Calls a listener that gets a whole list after each change, which for a long list would be quadratic. */
import { callSafely } from "../sessions/error-policy.ts";
import type { ErrorHandler } from "../sessions/error-policy.ts";

const ENTRIES_PER_MILLISECOND = 100;

/** After reporting a list it pauses for a millisecond per 100 entries. Changes meanwhile share the next report. */
export class Reporter {
  readonly #onError: ErrorHandler | undefined;
  readonly #sizeOf: (key: string) => number;
  readonly #report: (key: string) => unknown;
  readonly #pauses: Map<string, { readonly timer: ReturnType<typeof setTimeout>; isDue: boolean }> = new Map();

  constructor(onError: ErrorHandler | undefined, sizeOf: (key: string) => number, report: (key: string) => unknown) {
    this.#onError = onError;
    this.#sizeOf = sizeOf;
    this.#report = report;
  }

  changed(key: string): void {
    const pause = this.#pauses.get(key);
    if (pause !== undefined) return void (pause.isDue = true);
    callSafely(this.#onError, () => this.#report(key));
    const delay = Math.floor(this.#sizeOf(key) / ENTRIES_PER_MILLISECOND);
    if (delay > 0)
      this.#pauses.set(key, { timer: setTimeout(() => this.#endPause(key) && this.changed(key), delay), isDue: false });
  }

  /** Reports all that is due, and leaves no timer. */
  flush(): void {
    for (const key of this.#pauses.keys()) if (this.#endPause(key)) callSafely(this.#onError, () => this.#report(key));
  }

  /** Whether a report is due. */
  #endPause(key: string): boolean {
    const { timer, isDue } = this.#pauses.get(key)!;
    clearTimeout(timer);
    this.#pauses.delete(key);
    return isDue;
  }
}
