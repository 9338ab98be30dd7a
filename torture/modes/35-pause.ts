import { exclusive } from "../../testing/index.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import { holdOnce, SESSION, workWhileHeld } from "../helpers.ts";

export const pause: Mode = mode({
  number: 35,
  title: "a process is paused past its session and still acts as the holder",
  reported: "kazoo#241",
  whose: "user", // The application must handle it, not the client library.
  breaks: "one at a time: the lock",
  naive: naiveLock, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    await (await world.connect()).create("/lock");
    // The grace period covers the first action after the pause, which only fencing can stop (mode 16).
    const holding = exclusive(world, "the lock", { grace: 10 });
    for (const name of ["ann", "bob"]) {
      const contender = world.process(name, (env) =>
        holdOnce(world, env, lock, (held) =>
          holding.run(async () => {
            if (name === "ann") contender.pause(1.5 * SESSION);
            await workWhileHeld(env, held, 1000);
          }),
        ),
      );
    }
  },
});
