import { setTimeout as delay } from "node:timers/promises";
import type { Millis } from "../../core/actor.ts";

/** The time limit for servers to start and elect a leader on a busy machine. */
export const START_MS: Millis = 60_000;
const POLL_MS = 5;

/** Polls `condition`. False if the time ran out; throws the signal's reason. */
export async function waitFor(condition: () => boolean, within: Millis, signal: AbortSignal): Promise<boolean> {
  const until = performance.now() + within;
  for (;;) {
    signal.throwIfAborted();
    if (condition()) return true;
    if (performance.now() > until) return false;
    await delay(POLL_MS);
  }
}
