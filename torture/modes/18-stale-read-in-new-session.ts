import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { withConnect } from "../naive-session.ts";
import { addressesOf, anyServer } from "../helpers.ts";
import { READS_OWN_WRITES } from "../properties.ts";

export const staleReadInNewSession: Mode = mode({
  number: 18,
  title: "a new session reads stale data from a lagging server",
  reported: "helix#1118, pravega#3985, ClickHouse#59735, zookeeper-client-rust#32",
  whose: "client", // The client library must handle it.
  breaks: READS_OWN_WRITES,
  naive: (client) => withConnect(client, (env, options) => client.connect(env, { ...options, after: undefined })),
  careful: (client) => client, // Must pass the same test.
  // Opening a global session goes through the leader, which would bring the lagging server up to date.
  plan: { ensemble: { localSessionsEnabled: true } },
  async test(world, client) {
    const zk = await world.connect();
    await zk.create("/news", "old");
    await world.settle();
    const lagging = world.servers.find((server) => server !== world.leader)!;
    const others = world.servers.filter((server) => server !== lagging);
    const ann = world.process("ann", async (env) => {
      const session = await client.connect(env, { ...anyServer(world), hosts: addressesOf(others) });
      // Long enough for a write, and too short for the follower to time out.
      world.partition([[lagging], others], 100 + env.random() * 200);
      await session.set("/news", "new");
      await session.close();
      const next = await client.connect(env, { ...anyServer(world), hosts: addressesOf([lagging]), after: session });
      const { data } = await next.get("/news");
      if (data !== "new") world.reportViolation(READS_OWN_WRITES, `ann wrote "new", then read "${data}"`);
      await next.close();
    });
    await ann.done;
  },
});
