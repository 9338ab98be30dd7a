/** What simulate.test.ts and simulate.slow.test.ts share. */
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Environment, World } from "../../testing/index.ts";
import { exclusive } from "../../testing/index.ts";

/** A lock that treats every error except session expiry as "held by another process". */
export async function naive({ connect, sleep }: Environment, held: () => Promise<void>): Promise<void> {
  const zk = await connect({ sessionTimeout: 600 });
  for (;;) {
    try {
      await zk.create("/lock", null, { mode: "ephemeral" });
      break;
    } catch (error) {
      if (isZooKeeperError(error, "SESSIONEXPIRED")) throw error;
      await sleep(20);
    }
  }
  await held();
  await zk.close();
}

export function twoWith(world: World, lasts: number): void {
  const lock = exclusive(world, "the lock");
  for (const name of ["ann", "bob"]) {
    world.process(name, (env) => naive(env, () => lock.run(() => env.sleep(lasts))), { restartAfter: 50 });
  }
}
