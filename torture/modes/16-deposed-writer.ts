import { never } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import { isCode } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import type { Held, Lock, Recipe } from "../recipes.ts";
import { anyServer, SESSION } from "../helpers.ts";
import { WRITES_ARE_FENCED } from "../properties.ts";

export const deposedWriter: Mode = mode({
  number: 16,
  title: "a paused, deposed leader overwrites its successor's work",
  reported: "KAFKA-6082, KAFKA-4229",
  whose: "user", // The application must handle it, not the client library.
  breaks: WRITES_ARE_FENCED,
  naive: unfencedWriter, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    const zk = await world.connect();
    await zk.create("/lock");
    await zk.create("/state");
    let succeeded = false;
    never(world, WRITES_ARE_FENCED, () => succeeded && world.tree().get("/state")?.data !== "bob");
    for (const name of ["ann", "bob"]) {
      const contender = world.process(name, async (env) => {
        const mutex = await lock(env, "/lock", anyServer(world));
        const held = await mutex.acquire();
        if (held.held) {
          // No lock can prevent a pause between the check and the write.
          if (name === "ann") contender.pause(1.5 * SESSION);
          await env.sleep(1);
          await held.write("/state", name).catch(() => {});
          succeeded ||= name === "bob";
        }
        await held.release();
        await mutex.close();
      });
      await world.sleep(50);
    }
  },
});

/** If the session has expired, repeats the write in a new session. */
function unfencedWriter(client: Adapter): Recipe<Lock> {
  return async (env, path, options) => {
    const mutex = await naiveLock(client)(env, path, options);
    const acquire = async (): Promise<Held> => {
      const held = await mutex.acquire();
      const write: Held["write"] = async (node, data) => {
        try {
          await held.write(node, data);
        } catch (error) {
          if (!isCode(error, "SESSIONEXPIRED")) throw error;
          const zk = await client.connect(env, options);
          await zk.set(node, data);
          await zk.close();
        }
      };
      return { held: held.held, release: () => held.release(), write };
    };
    return { acquire, acquireWithin: acquire, close: () => mutex.close() };
  };
}
