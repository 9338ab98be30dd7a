/** Retries across connection loss. */
import { isConnectionLost, isZooKeeperError } from "../../core/client/errors.ts";

/**
 * Repeats an idempotent call until it gets a reply. This causes no retry storm: the client holds a call until it has
 * tried every server, so there is one attempt per round of servers.
 */
export async function retry<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!(await isRetryable(error))) throw error;
    }
  }
}

/** Whether the error is transient and the session may still be alive. Resolves when it is time to retry. */
export async function isRetryable(error: unknown): Promise<boolean> {
  // Read-only and throttling servers refuse at once, so pause before the retry.
  if (!isZooKeeperError(error, "NOTREADONLY", "THROTTLEDOP")) return isConnectionLost(error);
  await new Promise((resolve) => setTimeout(resolve, REFUSED_PAUSE));
  return true;
}

const REFUSED_PAUSE = 100;

/** For a write whose lost replies the recipe must know of, even if the client has the option `retry`. */
export const ONCE = { retry: false } as const;

/** The request was sent, so it may have been applied, or may still be. */
export function isUnanswered(error: unknown): boolean {
  return isZooKeeperError(error) && error.outcomeUnknown;
}

/** The session is over or about to be, and its ephemeral nodes with it. */
export function isSessionOver(error: unknown): boolean {
  return isZooKeeperError(error, "SESSIONEXPIRED", "AUTHFAILED");
}
