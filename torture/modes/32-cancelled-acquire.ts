import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import { anyServer } from "../helpers.ts";
import { LIVENESS } from "../../testing/base/violation.ts";

export const cancelledAcquire: Mode = mode({
  number: 32,
  title: "a cancelled lock attempt leaves a node that blocks others",
  reported: "Netflix/curator#274, spring-integration#2557",
  whose: "user", // The application must handle it, not the client library.
  breaks: LIVENESS,
  naive: naiveLock, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    await (await world.connect()).create("/lock");
    let isFree = false;
    for (const name of ["ann", "bob", "carl"]) {
      world.process(name, async (env) => {
        const mutex = await lock(env, "/lock", anyServer(world));
        // bob gives up at a random stage: before the create, while listing the contenders, or while waiting.
        const held = name === "bob" ? await mutex.acquireWithin(env.random() * 20) : await mutex.acquire();
        await env.sleep(200);
        await held?.release();
        isFree ||= name === "carl";
        while (!isFree) await env.sleep(50);
        await mutex.close();
      });
      await world.sleep(50);
    }
  },
});
