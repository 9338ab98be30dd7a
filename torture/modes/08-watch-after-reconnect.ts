import { eventually } from "../../testing/index.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { withoutWatchRestore } from "../naive-session.ts";
import { WATCH_FIRES } from "../properties.ts";

export const watchAfterReconnect: Mode = mode({
  number: 8,
  title: "watches are lost on reconnect",
  reported: "kazoo#151, kazoo#218, zk-ruby#3",
  whose: "client", // The client library must handle it.
  breaks: WATCH_FIRES,
  naive: withoutWatchRestore, // Must violate the property in `breaks`.
  careful: (client) => client, // Must pass the same test.
  async test(world, client) {
    const zk = await world.connect();
    await zk.create("/watched");
    let hasFired = false;
    eventually(world, WATCH_FIRES, () => hasFired);
    const ann = world.process("ann", async (env) => {
      const session = await client.connect(env, { hosts: world.connectString, sessionTimeout: 1000 });
      await session.get("/watched", () => (hasFired = true));
    });
    await ann.done;
    world.disconnect("ann");
    await world.sleep(500);
    await zk.setData("/watched", "news");
  },
});
