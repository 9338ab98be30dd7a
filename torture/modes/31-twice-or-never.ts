import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again, firstOf } from "../naive-lock.ts";
import type { Queue, Recipe } from "../recipes.ts";
import { anyServer } from "../scenery.ts";

export const twiceOrNever: Mode = mode({
  number: 31,
  title: "a write with an unknown outcome is applied twice",
  reported: "ClickHouse#22304, aphyr's gist 6266347, FoundationDB's commit_unknown_result",
  whose: "user",
  breaks: "everything is taken once",
  naive: retryingQueue,
  careful: ({ recipes }) => recipes.queue,
  async play(world, queue) {
    await (await world.connect()).create("/jobs");
    const ann = world.process("ann", async (its) => {
      const jobs = await queue(its, "/jobs", anyServer(world));
      world.loseReply("ann", 1 + (world.seed % 3));
      for (const job of ["one", "two", "three"]) await jobs.offer(job);
      await jobs.close();
    });
    await ann.done;
    const bob = world.process("bob", async (its) => {
      const jobs = await queue(its, "/jobs", anyServer(world));
      const taken: string[] = [];
      for (let job = await jobs.take(); job !== undefined; job = await jobs.take()) taken.push(job);
      return taken.join(", ");
    });
    const taken = await bob.done;
    if (taken !== "one, two, three")
      world.reportViolation("everything is taken once", `one, two, three were offered, and taken: ${taken}`);
  },
});

function retryingQueue(client: Adapter): Recipe<Queue> {
  return async (its, path, asked) => {
    const zk = await client.connect(its, asked);
    return {
      offer: async (text) => void (await again(() => zk.create(`${path}/job-`, text, "persistent_sequential"))),
      async take() {
        const first = await firstOf(zk, path);
        if (first === undefined) return undefined;
        const { data } = await again(() => zk.get(first));
        await again(() => zk.delete(first));
        return data;
      },
      close: () => zk.close(),
    };
  };
}
