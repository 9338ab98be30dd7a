/** Polls with a timeout, for tests with other processes and real sockets. */
import { setTimeout as pause } from "node:timers/promises";

const PAUSE_MS = 20;
/** Only bounds a hang. A start of an ensemble takes 3 s on an idle machine, and many times that beside other tests. */
const LIMIT_MS = 60_000;

/** The first value of `ask` that is neither undefined nor false. Rejects with `what` when there is none in time. */
export async function until<T>(
  what: string,
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  milliseconds: number = LIMIT_MS,
): Promise<T> {
  const end = performance.now() + milliseconds;
  for (;;) {
    const answer = await ask();
    if (answer !== undefined && answer !== false) return answer;
    if (performance.now() > end) throw new Error(`not within ${milliseconds} ms: ${what}`);
    await pause(PAUSE_MS);
  }
}
