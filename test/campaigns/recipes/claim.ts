/** Helpers for claims. A claim tests one recipe's guarantee, with processes that use it under generated faults. */
import type { Millis } from "../../../core/actor.ts";
import type { ZooKeeper } from "../../../core/client/index.ts";
import { isZooKeeperError } from "../../../core/client/index.ts";
import type { Lock } from "../../../recipes/index.ts";
import { Sessions } from "../../../recipes/index.ts";
import type { Environment, World } from "../../../testing/index.ts";

export interface Claim {
  readonly name: string;
  readonly body: (world: World) => void;
}

/** Runs `work`, and starts it over in a new session whenever the session expires. */
export async function inSessions(
  { connect }: Environment,
  sessionTimeout: Millis,
  work: (zk: ZooKeeper) => Promise<void>,
): Promise<void> {
  for (;;) {
    const zk = await connect({ sessionTimeout, connectTimeout: Infinity });
    try {
      await work(zk);
      return await zk.close();
    } catch (error) {
      if (!isZooKeeperError(error, "SESSIONEXPIRED")) throw error;
    }
  }
}

export const RESTARTED = { restartAfter: 50 };

/** Starts a process that does `work` with {@link inSessions}, and restarts after errors. */
export function startClient(world: World, name: string, work: (zk: ZooKeeper, env: Environment) => Promise<void>) {
  return world.process(name, (env) => inSessions(env, drawTimeout(env), (zk) => work(zk, env)), RESTARTED);
}

export function sessionsOf({ connect }: Environment, sessionTimeout: Millis): Sessions {
  return new Sessions((carried) => connect({ sessionTimeout, ...carried }));
}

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
