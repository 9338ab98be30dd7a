import { exclusive } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying, succeeds } from "../naive-lock.ts";
import type { Held, Lock, Recipe } from "../recipes.ts";
import { holdOnce, workWhileHeld } from "../helpers.ts";

export const clockSkew: Mode = mode({
  number: 37,
  title: "processes judge a timeout by their own clocks and disagree",
  reported: "ClickHouse#79071",
  whose: "user", // The application must handle it, not the client library.
  breaks: "one at a time: the lock",
  naive: lockWithDeadline, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    await (await world.connect()).create("/lock");
    const holding = exclusive(world, "the lock");
    for (const name of ["ann", "bob"]) {
      world.process(name, (env) =>
        holdOnce(world, env, lock, (held) => holding.run(() => workWhileHeld(env, held, 300))),
      );
      if (name === "bob") world.strike({ kind: "stepWall", host: name, by: 60_000 });
      await world.sleep(50);
    }
  },
});

const LEASE = 10_000;

/** The node holds a deadline, after which another process may take the lock. */
function lockWithDeadline(client: Adapter): Recipe<Lock> {
  return async (env, path, options) => {
    const zk = await client.connect(env, options);
    const acquire = async (): Promise<Held> => {
      for (;;) {
        const { data, version } = await retrying(() => zk.get(path));
        const until = Date.now() + LEASE;
        const isMine = Date.now() > Number(data) && (await succeeds(zk.set(path, String(until), version)));
        if (!isMine) {
          await env.sleep(20);
          continue;
        }
        return {
          get held() {
            return Date.now() < until;
          },
          release: async () => void (await retrying(() => zk.set(path, "0"))),
          write: async (node, text) => void (await zk.set(node, text)),
        };
      }
    };
    return { acquire, acquireWithin: acquire, close: () => zk.close() };
  };
}
