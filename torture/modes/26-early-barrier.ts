import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { readAndWatch, retrying } from "../naive-lock.ts";
import type { Barrier, Recipe } from "../recipes.ts";
import { anyServer } from "../helpers.ts";
import { BARRIER_WAITS } from "../properties.ts";

const MEMBERS = ["ann", "bob", "carl"];

export const earlyBarrier: Mode = mode({
  number: 26,
  title: "any watch event opens a barrier before all members arrive",
  reported: "apache/curator#1290",
  whose: "user", // The application must handle it, not the client library.
  breaks: BARRIER_WAITS,
  naive: barrierOfEvents, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.barrier, // Must pass the same test.
  async test(world, barrier) {
    await (await world.connect()).create("/barrier");
    let arrived = 0;
    for (const name of MEMBERS) {
      world.process(name, async (env) => {
        const gate = await barrier(env, "/barrier", anyServer(world), MEMBERS.length);
        arrived++;
        await gate.enter();
        if (arrived < MEMBERS.length) {
          world.reportViolation(
            BARRIER_WAITS,
            `${name} passed when ${arrived} of ${MEMBERS.length} members had arrived`,
          );
        }
        await env.sleep(100);
        await gate.close();
      });
      await world.sleep(100);
    }
  },
});

/** Every member but the last waits for any watch event. */
function barrierOfEvents(client: Adapter): Recipe<Barrier, [count: number]> {
  return async (env, path, options, count) => {
    const zk = await client.connect(env, options);
    return {
      async enter() {
        await retrying(() => zk.create(`${path}/${env.name}`, "", "ephemeral"));
        const { result, fired } = await readAndWatch((watch) => zk.children(path, watch));
        if (result.length < count) await fired;
      },
      close: () => zk.close(),
    };
  };
}
