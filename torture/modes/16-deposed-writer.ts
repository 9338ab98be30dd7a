import { never } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import { isCode } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import type { Held, Lock, Recipe } from "../recipes.ts";
import { anyServer, SESSION } from "../scenery.ts";

export const deposedWriter: Mode = mode({
  number: 16,
  title: "a paused, deposed leader overwrites its successor's work",
  reported: "KAFKA-6082, KAFKA-4229",
  whose: "user",
  breaks: "ann overwrites what her successor wrote",
  naive: persistentWriter,
  careful: ({ recipes }) => recipes.lock,
  async play(world, lock) {
    const zk = await world.connect();
    await zk.create("/lock");
    await zk.create("/state");
    let succeeded = false;
    never(
      world,
      "ann overwrites what her successor wrote",
      () => succeeded && world.tree().get("/state")?.data !== "bob",
    );
    for (const name of ["ann", "bob"]) {
      const contender = world.process(name, async (its) => {
        const locksmith = await lock(its, "/lock", anyServer(world));
        const held = await locksmith.acquire();
        if (held.held) {
          // Nothing can be done between looking and writing.
          if (name === "ann") contender.pause(1.5 * SESSION);
          await its.sleep(1);
          await held.write("/state", name).catch(() => {});
          succeeded ||= name === "bob";
        }
        await held.release();
        await locksmith.close();
      });
      await world.sleep(50);
    }
  },
});

/** What has to be written is written, with another session if need be. */
function persistentWriter(client: Adapter): Recipe<Lock> {
  return async (its, path, asked) => {
    const locksmith = await naiveLock(client)(its, path, asked);
    const acquire = async (): Promise<Held> => {
      const held = await locksmith.acquire();
      const write: Held["write"] = async (node, data) => {
        try {
          await held.write(node, data);
        } catch (error) {
          if (!isCode(error, "SESSIONEXPIRED")) throw error;
          const zk = await client.connect(its, asked);
          await zk.set(node, data);
          await zk.close();
        }
      };
      return { held: held.held, release: () => held.release(), write };
    };
    return { acquire, acquireWithin: acquire, close: () => locksmith.close() };
  };
}
