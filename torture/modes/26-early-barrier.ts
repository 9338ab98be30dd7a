import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again } from "../naive-lock.ts";
import type { Barrier, Recipe } from "../recipes.ts";
import { anyServer } from "../scenery.ts";

const MEMBERS = ["ann", "bob", "carl"];

export const earlyBarrier: Mode = mode({
  number: 26,
  title: "any watch event opens a barrier before all members arrive",
  reported: "apache/curator#1290",
  whose: "user",
  breaks: "nobody begins before all are there",
  naive: barrierOfEvents,
  careful: ({ recipes }) => recipes.barrier,
  async play(world, barrier) {
    await (await world.connect()).create("/barrier");
    let arrived = 0;
    for (const name of MEMBERS) {
      world.process(name, async (its) => {
        const door = await barrier(its, "/barrier", anyServer(world), MEMBERS.length);
        arrived++;
        await door.enter();
        if (arrived < MEMBERS.length) {
          world.reportViolation(
            "nobody begins before all are there",
            `${name} begins when ${arrived} of ${MEMBERS.length} are`,
          );
        }
        await its.sleep(100);
        await door.close();
      });
      await world.sleep(100);
    }
  },
});

/** Every member but the last waits for any watch event. */
function barrierOfEvents(client: Adapter): Recipe<Barrier, [count: number]> {
  return async (its, path, asked, count) => {
    const zk = await client.connect(its, asked);
    return {
      async enter() {
        await again(() => zk.create(`${path}/${its.name}`, "", "ephemeral"));
        let changed = (): void => {};
        const change = new Promise<void>((resolve) => (changed = resolve));
        if ((await again(() => zk.children(path, changed))).length < count) await change;
      },
      close: () => zk.close(),
    };
  };
}
