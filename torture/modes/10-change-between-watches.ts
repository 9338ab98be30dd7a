import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying } from "../naive-lock.ts";
import type { Queue, Recipe } from "../recipes.ts";
import { anyServer } from "../helpers.ts";
import { LIVENESS } from "../../testing/base/violation.ts";

const MESSAGES = ["one", "two", "three", "four", "five"];

export const changeBetweenWatches: Mode = mode({
  number: 10,
  title: "a change between two watches is missed",
  reported: "ZooKeeper's documentation, Things to Remember about Watches",
  whose: "user", // The application must handle it, not the client library.
  breaks: LIVENESS,
  naive: mailbox, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.queue, // Must pass the same test.
  async test(world, queue) {
    await (await world.connect()).create("/messages");
    const bob = world.process("bob", async (env) => {
      const messages = await queue(env, "/messages", anyServer(world));
      for (const message of MESSAGES) {
        while ((await messages.take()) !== message) await env.sleep(5);
      }
      await messages.close();
    });
    await world.sleep(100);
    world.process("ann", async (env) => {
      const messages = await queue(env, "/messages", anyServer(world));
      for (const message of MESSAGES) await messages.offer(message);
      await messages.close();
    });
    await bob.done;
  },
});

/** The node holds the message, and the receiver watches it. */
function mailbox(client: Adapter): Recipe<Queue> {
  return async (env, path, options) => {
    const zk = await client.connect(env, options);
    let isNew = true;
    return {
      offer: async (text) => void (await retrying(() => zk.set(path, text))),
      async take() {
        if (!isNew) return undefined;
        isNew = false;
        return (await retrying(() => zk.get(path, () => (isNew = true)))).data;
      },
      close: () => zk.close(),
    };
  };
}
