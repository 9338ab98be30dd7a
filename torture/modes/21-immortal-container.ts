import { noOrphans } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { NaiveLocksmith } from "../naive-lock.ts";
import type { Lock, Recipe } from "../recipes.ts";
import { anyServer } from "../scenery.ts";

export const immortalContainer: Mode = mode({
  number: 21,
  title: "a container that never had a child is never deleted",
  reported: "ZOOKEEPER-3546",
  whose: "user",
  breaks: "no orphans below /locks",
  naive: parentFirst,
  careful: ({ recipes }) => recipes.lock,
  plan: { config: { containerCheckInterval: 50 } },
  async play(world, lock) {
    await (await world.connect()).create("/locks");
    noOrphans(world, "/locks");
    const nth = 1 + (world.seed % 3);
    world.arm({ client: "ann", nth, write: "committed" }, { kind: "crash", host: "ann", seed: 0, down: Infinity });
    const ann = world.process(
      "ann",
      async (its) => {
        const locksmith = await lock(its, "/locks/one", anyServer(world));
        await locksmith.acquire();
      },
      { daemon: true },
    );
    await world.sleep(500);
    ann.crash();
  },
});

function parentFirst(client: Adapter): Recipe<Lock> {
  return async (its, path, asked) => {
    const zk = await client.connect(its, asked);
    await zk.create(path, "", "container");
    return new NaiveLocksmith(zk, path);
  };
}
