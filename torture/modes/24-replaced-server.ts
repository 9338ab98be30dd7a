import dns from "node:dns";
import { always } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying, succeeds } from "../naive-lock.ts";
import { withConnect } from "../naive-session.ts";
import { SESSION } from "../helpers.ts";
import { FOLLOWS_DNS } from "../properties.ts";

const NAME = "zookeeper.example.com";

export const replacedServer: Mode = mode({
  number: 24,
  title: "a server's address changes, and the client keeps the old one",
  reported: "ZOOKEEPER-2184, ZOOKEEPER-2614, kazoo#794, vitess#4866, pravega#3651",
  whose: "client", // The client library must handle it.
  breaks: FOLLOWS_DNS,
  naive: resolvingOnce, // Must violate the property in `breaks`.
  careful: (client) => client, // Must pass the same test.
  plan: { names: { [NAME]: "server1" }, faultPeriod: 6 * SESSION },
  async test(world, client) {
    await (await world.connect({ hosts: "server3:2181" })).create("/found");
    let found = false;
    const ann = world.process("ann", async (env) => {
      const session = await client.connect(env, { hosts: `${NAME}:2181`, sessionTimeout: 2 * SESSION });
      await env.sleep(200);
      found = await succeeds(retrying(() => session.get("/found")));
      if (!found) world.reportViolation(FOLLOWS_DNS, "ann's session ended first");
    });
    await world.sleep(100);
    world.crash("server1", Infinity);
    world.rename(NAME, "server2");
    const until = world.now + 5 * SESSION;
    always(world, FOLLOWS_DNS, () => found || world.now < until);
    await ann.done;
  },
});

/** Resolves the servers' names only once. */
function resolvingOnce(client: Adapter): Adapter {
  return withConnect(client, async (env, options) => {
    const servers = options.hosts.split(",").map(async (server) => {
      const [name, port] = server.split(":");
      return `${(await dns.promises.lookup(name!)).address}:${port}`;
    });
    return client.connect(env, { ...options, hosts: (await Promise.all(servers)).join(",") });
  });
}
