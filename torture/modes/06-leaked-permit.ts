import type { Adapter } from "../adapter.ts";
import type { Session } from "../session.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { changeOf, retrying, succeeds } from "../naive-lock.ts";
import type { Held, Lock, Recipe } from "../recipes.ts";
import { anyServer } from "../helpers.ts";
import { LIVENESS } from "../../testing/base/violation.ts";

export const leakedPermit: Mode = mode({
  number: 6,
  title: "a semaphore permit leaks when its session expires",
  reported: "CURATOR-595",
  whose: "user", // The application must handle it, not the client library.
  breaks: LIVENESS,
  naive: countingSemaphore, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.semaphore, // Must pass the same test.
  async test(world, semaphore) {
    await (await world.connect()).create("/permits");
    for (const name of ["ann", "bob", "carl"]) {
      const holder = world.process(name, async (env) => {
        const mutex = await semaphore(env, "/permits", anyServer(world), 2);
        const held = await mutex.acquire();
        if (name !== "carl") holder.crash();
        await held.release();
        await mutex.close();
      });
      await world.sleep(100);
    }
  },
});

/** Stores the number of free permits in a persistent node. */
function countingSemaphore(client: Adapter): Recipe<Lock, [permits: number]> {
  return async (env, path, options, permits) => {
    const zk = await client.connect(env, options);
    await retrying(() => zk.create(`${path}/left`, String(permits))).catch(() => {});
    const acquire = async (): Promise<Held> => {
      while (!(await add(zk, `${path}/left`, -1))) await changeOf(zk, `${path}/left`);
      const write: Held["write"] = async (node, data) => void (await zk.set(node, data));
      return { held: true, release: async () => void (await add(zk, `${path}/left`, 1)), write };
    };
    return { acquire, acquireWithin: acquire, close: () => zk.close() };
  };
}

/** False if the result would be negative. */
async function add(zk: Session, path: string, delta: number): Promise<boolean> {
  for (;;) {
    const { data, version } = await retrying(() => zk.get(path));
    if (Number(data) + delta < 0) return false;
    if (await succeeds(zk.set(path, String(Number(data) + delta), version))) return true;
  }
}
