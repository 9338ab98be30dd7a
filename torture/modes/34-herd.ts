import { PacketLog } from "../../sim/wire/packet-log.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again, firstOf } from "../naive-lock.ts";
import type { Held, Lock, Recipe } from "../recipes.ts";
import { anyServer } from "../scenery.ts";

const CONTENDERS = 12;

export const herd: Mode = mode({
  number: 34,
  title: "releasing a lock wakes every waiter (herd effect)",
  reported: "ZooKeeper's documentation, Recipes",
  whose: "user",
  breaks: "a release wakes few",
  naive: lockOfAll,
  careful: ({ recipes }) => recipes.lock,
  async play(world, lock) {
    let notifications = 0;
    new PacketLog(["client"], (_from, _to, says) => void (notifications += says.startsWith("event") ? 1 : 0)).listen(
      world.backend.network,
    );
    await (await world.connect()).create("/lock");
    for (let index = 0; index < CONTENDERS; index++) {
      world.process(`client${index + 1}`, async (its) => {
        const locksmith = await lock(its, "/lock", anyServer(world));
        const held = await locksmith.acquire();
        await its.sleep(20);
        await held.release();
        await locksmith.close();
        if (notifications > 2 * CONTENDERS) {
          world.reportViolation(
            "a release wakes few",
            `${notifications} notifications for at most ${CONTENDERS} releases`,
          );
        }
      });
    }
  },
});

/** Looks again whenever anything changes. */
function lockOfAll(client: Adapter): Recipe<Lock> {
  return async (its, path, asked) => {
    const zk = await client.connect(its, asked);
    const acquire = async (): Promise<Held> => {
      const own = await again(() => zk.create(`${path}/lock-`, "", "ephemeral_sequential"));
      for (;;) {
        let changed = (): void => {};
        const change = new Promise<void>((resolve) => (changed = resolve));
        await again(() => zk.children(path, changed));
        if ((await firstOf(zk, path)) === own) break;
        await change;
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
