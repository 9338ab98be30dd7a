import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { withConnect } from "../naive-session.ts";
import { addressesOf, anyServer } from "../scenery.ts";

export const backInTime: Mode = mode({
  number: 18,
  title: "a new session reads stale data from a lagging server",
  reported: "helix#1118, pravega#3985, ClickHouse#59735, zookeeper-client-rust#32",
  whose: "client",
  breaks: "ann reads nothing older than before",
  naive: (client) => withConnect(client, (its, asked) => client.connect(its, { ...asked, after: undefined })),
  careful: (client) => client,
  // Others are only opened with the leader's help, which brings a server up to date.
  plan: { ensemble: { localSessionsEnabled: true } },
  async play(world, client) {
    const zk = await world.connect();
    await zk.create("/news", "old");
    await world.settle();
    const lagging = world.servers.find((server) => server !== world.leader)!;
    const others = world.servers.filter((server) => server !== lagging);
    const ann = world.process("ann", async (its) => {
      const session = await client.connect(its, { ...anyServer(world), hosts: addressesOf(others) });
      // Long enough for a write, and too short for the server to notice.
      world.partition([[lagging], others], 100 + its.random() * 200);
      await session.set("/news", "new");
      await session.close();
      const next = await client.connect(its, { ...anyServer(world), hosts: addressesOf([lagging]), after: session });
      const { data } = await next.get("/news");
      if (data !== "new")
        world.reportViolation("ann reads nothing older than before", `she wrote "new", and reads "${data}"`);
      await next.close();
    });
    await ann.done;
  },
});
