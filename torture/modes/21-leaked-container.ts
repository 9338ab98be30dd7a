import { noOrphans } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { NaiveLock } from "../naive-lock.ts";
import type { Lock, Recipe } from "../recipes.ts";
import { anyServer } from "../helpers.ts";

export const leakedContainer: Mode = mode({
  number: 21,
  title: "a container that never had a child is never deleted",
  reported: "ZOOKEEPER-3546",
  whose: "user", // The application must handle it, not the client library.
  breaks: "no orphans below /locks",
  naive: parentFirst, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  plan: { config: { containerCheckInterval: 50 } },
  async test(world, lock) {
    await (await world.connect()).create("/locks");
    noOrphans(world, "/locks");
    const nth = 1 + (world.seed % 3);
    world.arm({ client: "ann", nth, write: "committed" }, { kind: "crash", host: "ann", seed: 0, down: Infinity });
    const ann = world.process(
      "ann",
      async (env) => {
        const mutex = await lock(env, "/locks/one", anyServer(world));
        await mutex.acquire();
      },
      { daemon: true },
    );
    await world.sleep(500);
    ann.crash();
  },
});

function parentFirst(client: Adapter): Recipe<Lock> {
  return async (env, path, options) => {
    const zk = await client.connect(env, options);
    await zk.create(path, "", "container");
    return new NaiveLock(zk, path);
  };
}
