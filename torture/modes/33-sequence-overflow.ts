import { exclusive } from "../../testing/index.ts";
import type { SimulatedBackend } from "../../testing/backend/simulated.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import { holdOnce } from "../helpers.ts";

const LAST = 2 ** 31 - 1;

export const sequenceOverflow: Mode = mode({
  number: 33,
  title: "the sequence counter overflows at 2147483647",
  reported: "ZooKeeper's documentation, Sequence Nodes",
  whose: "user", // The application must handle it, not the client library.
  breaks: "carl fails",
  naive: naiveLock, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    await (await world.connect()).create("/lock");
    await world.sleep(50);
    (world.backend as SimulatedBackend).countFrom("/lock", LAST - 1);
    const holding = exclusive(world, "the lock");
    for (const name of ["ann", "bob", "carl", "dora"]) {
      world.process(name, (env) => holdOnce(world, env, lock, () => holding.run(() => env.sleep(150))));
      await world.sleep(100);
    }
  },
});
