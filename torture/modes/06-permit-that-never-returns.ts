import type { Adapter, Session } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again, changeOf } from "../naive-lock.ts";
import type { Held, Lock, Recipe } from "../recipes.ts";
import { anyServer } from "../scenery.ts";

export const permitThatNeverReturns: Mode = mode({
  number: 6,
  title: "a semaphore permit leaks when its session expires",
  reported: "CURATOR-595",
  whose: "user",
  breaks: "everybody gets done",
  naive: countingSemaphore,
  careful: ({ recipes }) => recipes.semaphore,
  async play(world, semaphore) {
    await (await world.connect()).create("/permits");
    for (const name of ["ann", "bob", "carl"]) {
      const holder = world.process(name, async (its) => {
        const locksmith = await semaphore(its, "/permits", anyServer(world), 2);
        const held = await locksmith.acquire();
        if (name !== "carl") holder.crash();
        await held.release();
        await locksmith.close();
      });
      await world.sleep(100);
    }
  },
});

/** A node says how many are left. */
function countingSemaphore(client: Adapter): Recipe<Lock, [permits: number]> {
  return async (its, path, asked, permits) => {
    const zk = await client.connect(its, asked);
    await again(() => zk.create(`${path}/left`, String(permits))).catch(() => {});
    const acquire = async (): Promise<Held> => {
      while (!(await add(zk, `${path}/left`, -1))) await changeOf(zk, `${path}/left`);
      const write: Held["write"] = async (node, data) => void (await zk.set(node, data));
      return { held: true, release: async () => void (await add(zk, `${path}/left`, 1)), write };
    };
    return { acquire, acquireWithin: acquire, close: () => zk.close() };
  };
}

/** False when there would be less than nothing. */
async function add(zk: Session, path: string, delta: number): Promise<boolean> {
  for (;;) {
    const { data, version } = await again(() => zk.get(path));
    if (Number(data) + delta < 0) return false;
    const isSet = await zk.set(path, String(Number(data) + delta), version).then(
      () => true,
      () => false,
    );
    if (isSet) return true;
  }
}
