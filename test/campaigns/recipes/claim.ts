/** Helpers for claims. A claim tests one recipe's guarantee, with processes that use it under generated faults. */
import type { Millis } from "../../../core/actor.ts";
import type { Lock } from "../../../recipes/index.ts";
import type { Environment, World } from "../../../testing/index.ts";
import type { Setting } from "./setting.ts";

export interface Claim {
  readonly name: string;
  readonly body: (world: World, setting: Setting) => void;
}

export const RESTARTED = { restartAfter: 50 };

/** A random session timeout, so that sessions do not all expire at once. */
export function drawTimeout({ random }: Environment): Millis {
  return 400 + 200 * Math.floor(random() * 5);
}

/** Stays in the critical section for `lasts`, or until the lock is lost. */
export async function holdWhileHeld(
  lock: Lock,
  enter: () => () => void,
  { sleep }: Environment,
  lasts: Millis,
): Promise<void> {
  if (!lock.held) return;
  const leave = enter();
  const lost = new Promise<void>((resolve) => {
    const end = (): void => {
      leave();
      resolve();
    };
    lock.signal.addEventListener("abort", end, { once: true });
  });
  await Promise.race([sleep(lasts), lost]);
  leave();
}

/** Returns a check that fencing tokens strictly increase. */
export function increasingTokens(world: World): (token: number) => void {
  let last = 0;
  return (token) => {
    if (token <= last) world.reportViolation("tokens grow", `${token} comes after ${last}`);
    last = token;
  };
}
