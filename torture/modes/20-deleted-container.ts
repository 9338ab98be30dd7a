import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import { anyServer } from "../helpers.ts";

export const deletedContainer: Mode = mode({
  number: 20,
  title: "a lock's empty container is deleted under the next contender",
  reported: "CURATOR-308, CURATOR-435, CURATOR-180, kazoo#563",
  whose: "user", // The application must handle it, not the client library.
  breaks: "ann fails",
  naive: naiveLock, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  plan: { config: { containerCheckInterval: 50 } },
  async test(world, lock) {
    await (await world.connect()).create("/lock", null, { mode: "container" });
    world.process("ann", async (env) => {
      const mutex = await lock(env, "/lock", anyServer(world));
      for (let times = 10; times > 0; times--) {
        const held = await mutex.acquire();
        await env.sleep(10);
        await held.release();
        await env.sleep(env.random() * 100);
      }
      await mutex.close();
    });
  },
});
