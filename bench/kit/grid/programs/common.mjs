// What the grid's own programs share. A language model wrote these programs.
import { ignore } from "../../reported/harness.mjs";

export const JOB = { restartAfter: 1000 };
export const SERVICE = { daemon: true, restartAfter: 1000 };

/** Repeats `action` at once after each connection loss. */
export async function repeating(action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      ignore("CONNECTIONLOSS")(error);
    }
  }
}

export async function createNodes(world, paths) {
  const zk = await world.connect();
  for (const path of paths) await zk.create(path, "");
  await zk.close();
}
