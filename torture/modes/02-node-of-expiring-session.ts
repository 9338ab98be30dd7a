import { exclusive } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying, NaiveLock } from "../naive-lock.ts";
import type { Lock, Recipe } from "../recipes.ts";
import { holdOnce, SESSION, workWhileHeld } from "../helpers.ts";

export const nodeOfExpiringSession: Mode = mode({
  number: 2,
  title: "a contender adopts the node of its previous, expiring session",
  reported: "CURATOR-498",
  whose: "user", // The application must handle it, not the client library.
  breaks: "one at a time: the lock",
  naive: lockWithName, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    await (await world.connect()).create("/lock");
    const holding = exclusive(world, "the lock");
    for (const name of ["ann", "bob"]) {
      const contender = world.process(name, (env) =>
        holdOnce(world, env, lock, (held) =>
          holding.run(async () => {
            if (name === "ann" && env.run === 1) contender.crash(50);
            await workWhileHeld(env, held, 1500);
          }),
        ),
      );
    }
  },
  plan: { faultPeriod: 3 * SESSION },
});

/** Puts the process's name in the node's name, to find the node again after a lost reply. */
function lockWithName(client: Adapter): Recipe<Lock> {
  return async (env, path, options) => {
    const zk = await client.connect(env, options);
    const mutex = new NaiveLock(zk, path);
    const acquire: Lock["acquire"] = async () => {
      const found = (await retrying(() => zk.children(path))).find((name) => name.startsWith(`${env.name}-`));
      const own = found && `${path}/${found}`;
      return mutex.awaitTurn(own ?? (await zk.create(`${path}/${env.name}-lock-`, "", "ephemeral_sequential")));
    };
    return { acquire, acquireWithin: acquire, close: () => mutex.close() };
  };
}
