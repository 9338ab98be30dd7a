import type { Adapter } from "../adapter.ts";
import { isCode } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying } from "../naive-lock.ts";
import type { Counter, Recipe } from "../recipes.ts";
import { anyServer } from "../helpers.ts";
import { ADDS_ONCE } from "../properties.ts";

export const retriedWriteConflict: Mode = mode({
  number: 17,
  title: "a retried write conflicts with its own first attempt",
  reported: "HBASE-23261",
  whose: "user", // The application must handle it, not the client library.
  breaks: ADDS_ONCE,
  naive: compareAndSet, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.counter, // Must pass the same test.
  async test(world, counter) {
    await (await world.connect()).create("/numbers");
    const adders = ["ann", "bob"].map((name) =>
      world.process(name, async (env) => {
        const number = await counter(env, "/numbers/one", anyServer(world));
        await number.add(1);
        world.loseReply(name, 1);
        for (let more = 2; more > 0; more--) await number.add(1);
        await number.close();
      }),
    );
    await Promise.all(adders.map(({ done }) => done));
    const carl = world.process("carl", async (env) => {
      const number = await counter(env, "/numbers/one", anyServer(world));
      return number.add(0);
    });
    const sum = await carl.done;
    if (sum !== 6) world.reportViolation(ADDS_ONCE, `1 was added 6 times, and the sum is ${sum}`);
  },
});

/** Reads, then writes conditionally on the version. */
function compareAndSet(client: Adapter): Recipe<Counter> {
  return async (env, path, options) => {
    const zk = await client.connect(env, options);
    await retrying(() => zk.create(path, "0")).catch(() => {});
    return {
      async add(delta) {
        for (;;) {
          const { data, version } = await retrying(() => zk.get(path));
          const sum = Number(data) + delta;
          try {
            await retrying(() => zk.set(path, String(sum), version));
            return sum;
          } catch (error) {
            if (!isCode(error, "BADVERSION")) throw error;
          }
        }
      },
      close: () => zk.close(),
    };
  };
}
