import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again } from "../naive-lock.ts";
import type { Queue, Recipe } from "../recipes.ts";
import { anyServer } from "../scenery.ts";

const MESSAGES = ["one", "two", "three", "four", "five"];

export const changeBetweenWatches: Mode = mode({
  number: 10,
  title: "a change between two watches is missed",
  reported: "ZooKeeper's documentation, Things to Remember about Watches",
  whose: "user",
  breaks: "everybody gets done",
  naive: mailbox,
  careful: ({ recipes }) => recipes.queue,
  async play(world, queue) {
    await (await world.connect()).create("/messages");
    const bob = world.process("bob", async (its) => {
      const messages = await queue(its, "/messages", anyServer(world));
      for (const message of MESSAGES) {
        while ((await messages.take()) !== message) await its.sleep(5);
      }
      await messages.close();
    });
    await world.sleep(100);
    world.process("ann", async (its) => {
      const messages = await queue(its, "/messages", anyServer(world));
      for (const message of MESSAGES) await messages.offer(message);
      await messages.close();
    });
    await bob.done;
  },
});

/** The node holds the message, and the receiver watches it. */
function mailbox(client: Adapter): Recipe<Queue> {
  return async (its, path, asked) => {
    const zk = await client.connect(its, asked);
    let isNew = true;
    return {
      offer: async (text) => void (await again(() => zk.set(path, text))),
      async take() {
        if (!isNew) return undefined;
        isNew = false;
        return (await again(() => zk.get(path, () => (isNew = true)))).data;
      },
      close: () => zk.close(),
    };
  };
}
