import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import { anyServer, loseRequest } from "../helpers.ts";
import { LIVENESS } from "../../testing/base/violation.ts";

export const lostRelease: Mode = mode({
  number: 5,
  title: "a release is lost with its connection, and the lock stays taken",
  reported: "CURATOR-678, nakadi#1257",
  whose: "user", // The application must handle it, not the client library.
  breaks: LIVENESS,
  naive: naiveLock, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    await (await world.connect()).create("/lock");
    loseRequest(world, "ann", "delete /lock");
    let isFree = false;
    for (const name of ["ann", "bob"]) {
      world.process(name, async (env) => {
        const mutex = await lock(env, "/lock", anyServer(world));
        const held = await mutex.acquire();
        await env.sleep(50);
        await held.release();
        isFree ||= name === "bob";
        // Keep ann's session open, so that its end does not release the lock.
        while (!isFree) await env.sleep(50);
        await mutex.close();
      });
      await world.sleep(100);
    }
  },
});
