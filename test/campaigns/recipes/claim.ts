/** What a recipe says of itself, put to the test: processes that use it while everything goes wrong. */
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

/** Does `work` from its beginning with one session after the other, until one lasts to its end. */
export async function persist(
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

export function sessionsOf({ connect }: Environment, sessionTimeout: Millis): Sessions {
  return new Sessions((carried) => connect({ sessionTimeout, ...carried }));
}

/** Sessions of different lengths, so that not everybody's ends at once. */
export function drawTimeout({ random }: Environment): Millis {
  return 400 + 200 * Math.floor(random() * 5);
}

/** Is in the room as long as the lock says that one may be, and no longer than `lasts`. */
export async function believe(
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

/** Tokens are given out in growing order. */
export function growing(world: World): (token: number) => void {
  let last = 0;
  return (token) => {
    if (token <= last) world.reportViolation("tokens grow", `${token} comes after ${last}`);
    last = token;
  };
}
