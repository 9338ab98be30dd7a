import { exclusive } from "../../testing/index.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import { holdOnce, isolate, SESSION, workWhileHeld } from "../helpers.ts";

export const twoHolders: Mode = mode({
  number: 3,
  title: "the holder's session expires, and two hold the lock",
  reported: "CURATOR-206, CURATOR-604, docker/libkv#156",
  whose: "user", // The application must handle it, not the client library.
  breaks: "one at a time: the lock",
  naive: naiveLock, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    await (await world.connect()).create("/lock");
    const holding = exclusive(world, "the lock");
    for (const name of ["ann", "bob"]) {
      world.process(name, (env) =>
        holdOnce(world, env, lock, (held) =>
          holding.run(async () => {
            if (name === "ann") isolate(world, "ann", 2.5 * SESSION);
            await workWhileHeld(env, held, 3000);
          }),
        ),
      );
    }
  },
});
