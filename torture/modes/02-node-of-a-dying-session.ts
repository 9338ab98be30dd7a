import { exclusive } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again, NaiveLocksmith } from "../naive-lock.ts";
import type { Lock, Recipe } from "../recipes.ts";
import { anyServer, SESSION } from "../scenery.ts";

export const nodeOfADyingSession: Mode = mode({
  number: 2,
  title: "a contender adopts the node of its previous, expiring session",
  reported: "CURATOR-498",
  whose: "user",
  breaks: "one at a time: the lock",
  naive: lockWithName,
  careful: ({ recipes }) => recipes.lock,
  async play(world, lock) {
    await (await world.connect()).create("/lock");
    const holding = exclusive(world, "the lock");
    for (const name of ["ann", "bob"]) {
      const contender = world.process(name, async (its) => {
        const locksmith = await lock(its, "/lock", anyServer(world));
        const held = await locksmith.acquire();
        await holding.run(async () => {
          if (name === "ann" && its.run === 1) contender.crash(50);
          for (let rest = 150; rest > 0 && held.held; rest--) await its.sleep(10);
        });
        await held.release();
        await locksmith.close();
      });
    }
  },
  plan: { faultPeriod: 3 * SESSION },
});

/** So that no answer can be lost, the node has a name in it by which its owner finds it again. */
function lockWithName(client: Adapter): Recipe<Lock> {
  return async (its, path, asked) => {
    const zk = await client.connect(its, asked);
    const locksmith = new NaiveLocksmith(zk, path);
    const acquire: Lock["acquire"] = async () => {
      const found = (await again(() => zk.children(path))).find((name) => name.startsWith(`${its.name}-`));
      const own = found && `${path}/${found}`;
      return locksmith.standBehind(own ?? (await zk.create(`${path}/${its.name}-lock-`, "", "ephemeral_sequential")));
    };
    return { acquire, acquireWithin: acquire, close: () => locksmith.close() };
  };
}
