/** `node:timers/promises` for simulated processes, built on their timers. */
import { delayOf } from "./globals.ts";
import { Origin } from "./origin.ts";
import type { ProcessActor } from "./process-actor.ts";

export interface SleepOptions {
  readonly signal?: AbortSignal | undefined;
  readonly ref?: boolean;
}

/** Rejects as Node does when the signal aborts. */
export function sleep(
  process: ProcessActor,
  delay: number,
  value?: unknown,
  { signal, ref = true }: SleepOptions = {},
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      process.timers.clear(timer);
      const error = new Error("The operation was aborted", { cause: signal?.reason });
      reject(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }));
    };
    const wake = (): void => {
      signal?.removeEventListener("abort", abort);
      resolve(value);
    };
    const timer = process.setTimer(
      wake,
      delay,
      undefined,
      new Origin(undefined, process.tracesSleep(delay) ? undefined : 0),
    );
    process.noteTimer(delay);
    process.hasNewWork ||= ref;
    process.timers.ref(timer, ref, !ref);
    if (signal?.aborted === true) abort();
    else signal?.addEventListener("abort", abort, { once: true });
  });
}

/** A slow consumer still gets every tick. */
export async function* ticks(
  process: ProcessActor,
  every: unknown,
  value?: unknown,
  options?: SleepOptions,
): AsyncGenerator<unknown, never> {
  const delay = delayOf(every);
  for (let due = process.now + delay; ; due += delay) {
    await sleep(process, Math.max(due - process.now, 0), undefined, options);
    yield value;
  }
}
