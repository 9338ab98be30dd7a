/**
 * Bytes that their owner may now reuse. The simulator overwrites them at once, so that whatever still points into them
 * reads nonsense in every run, and not only when the reuse happens to come first. Other hosts leave the hook unset.
 */

/** `memory[start..end)` is free. */
export type OnReleased = (memory: Uint8Array | Int32Array, start: number, end: number) => void;

/** Call it as `released?.(…)`, which does not compute the arguments while it is unset. */
export let released: OnReleased | undefined;

/** Runs `body` with the hook set. */
export function withReleased<T>(hook: OnReleased, body: () => T): T {
  const outer = released;
  released = hook;
  try {
    return body();
  } finally {
    released = outer;
  }
}
