import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying, firstOf } from "../naive-lock.ts";
import type { Queue, Recipe } from "../recipes.ts";
import { anyServer } from "../helpers.ts";
import { DELIVERED_ONCE } from "../properties.ts";

export const duplicatedWrite: Mode = mode({
  number: 31,
  title: "a write with an unknown outcome is applied twice",
  reported: "ClickHouse#22304, aphyr's gist 6266347, FoundationDB's commit_unknown_result",
  whose: "user", // The application must handle it, not the client library.
  breaks: DELIVERED_ONCE,
  naive: retryingQueue, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.queue, // Must pass the same test.
  async test(world, queue) {
    await (await world.connect()).create("/jobs");
    const ann = world.process("ann", async (env) => {
      const jobs = await queue(env, "/jobs", anyServer(world));
      world.loseReply("ann", 1 + (world.seed % 3));
      for (const job of ["one", "two", "three"]) await jobs.offer(job);
      await jobs.close();
    });
    await ann.done;
    const bob = world.process("bob", async (env) => {
      const jobs = await queue(env, "/jobs", anyServer(world));
      const taken: string[] = [];
      for (let job = await jobs.take(); job !== undefined; job = await jobs.take()) taken.push(job);
      return taken.join(", ");
    });
    const taken = await bob.done;
    if (taken !== "one, two, three") world.reportViolation(DELIVERED_ONCE, `offered: one, two, three; taken: ${taken}`);
  },
});

function retryingQueue(client: Adapter): Recipe<Queue> {
  return async (env, path, options) => {
    const zk = await client.connect(env, options);
    return {
      offer: async (text) => void (await retrying(() => zk.create(`${path}/job-`, text, "persistent_sequential"))),
      async take() {
        const first = await firstOf(zk, path);
        if (first === undefined) return undefined;
        const { data } = await retrying(() => zk.get(first));
        await retrying(() => zk.delete(first));
        return data;
      },
      close: () => zk.close(),
    };
  };
}
