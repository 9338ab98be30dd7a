import { setTimeout as delay } from "node:timers/promises";
import type { Millis } from "../../core/actor.ts";

/** The time limit for servers to start and elect a leader on a busy machine, if no election fails. */
const START_MS: Millis = 60_000;
const POLL_MS = 5;

/** The time limit for all servers to follow one leader. It outlasts their own timeouts, which grow with the session. */
export const electionLimitOf = ({ timeouts }: { readonly timeouts: Millis }): Millis => START_MS + timeouts;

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
