import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import { anyServer } from "../helpers.ts";
import { LIVENESS } from "../../testing/base/violation.ts";

export const lostCreateReply: Mode = mode({
  number: 1,
  title: "a lost create reply leaves an orphan node that blocks the lock",
  reported: "Netflix/curator#3, accumulo#637, zk-ruby#54",
  whose: "user", // The application must handle it, not the client library.
  breaks: LIVENESS,
  naive: naiveLock, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    await (await world.connect()).create("/lock");
    world.loseReply("ann", 1);
    for (const name of ["ann", "bob"]) {
      world.process(name, async (env) => {
        const mutex = await lock(env, "/lock", anyServer(world));
        const held = await mutex.acquire();
        await env.sleep(50);
        await held.release();
        // Keep the session open, as a service would.
        await env.sleep(500);
        await mutex.close();
      });
    }
  },
});
