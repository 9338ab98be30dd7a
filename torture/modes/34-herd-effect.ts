import { PacketLog } from "../../sim/wire/packet-log.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { firstOf, readAndWatch, retrying } from "../naive-lock.ts";
import type { Held, Lock, Recipe } from "../recipes.ts";
import { holdOnce } from "../helpers.ts";
import { NO_HERD } from "../properties.ts";

const CONTENDERS = 12;

export const herdEffect: Mode = mode({
  number: 34,
  title: "releasing a lock wakes every waiter (herd effect)",
  reported: "ZooKeeper's documentation, Recipes",
  whose: "user", // The application must handle it, not the client library.
  breaks: NO_HERD,
  naive: lockWatchingAllChildren, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    let notifications = 0;
    new PacketLog(["client"], (_from, _to, says) => void (notifications += says.startsWith("event") ? 1 : 0)).listen(
      world.backend.network,
    );
    await (await world.connect()).create("/lock");
    for (let index = 0; index < CONTENDERS; index++) {
      world.process(`client${index + 1}`, async (env) => {
        await holdOnce(world, env, lock, () => env.sleep(20));
        if (notifications > 2 * CONTENDERS) {
          world.reportViolation(NO_HERD, `${notifications} notifications for at most ${CONTENDERS} releases`);
        }
      });
    }
  },
});

/** Every waiter watches the whole list of children. */
function lockWatchingAllChildren(client: Adapter): Recipe<Lock> {
  return async (env, path, options) => {
    const zk = await client.connect(env, options);
    const acquire = async (): Promise<Held> => {
      const own = await retrying(() => zk.create(`${path}/lock-`, "", "ephemeral_sequential"));
      for (;;) {
        const { fired } = await readAndWatch((watch) => zk.children(path, watch));
        if ((await firstOf(zk, path)) === own) break;
        await fired;
      }
      return {
        held: true,
        release: () => zk.delete(own),
        write: async (node, data) => void (await zk.set(node, data)),
      };
    };
    return { acquire, acquireWithin: acquire, close: () => zk.close() };
  };
}
