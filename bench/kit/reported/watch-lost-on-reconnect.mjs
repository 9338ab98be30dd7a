// Service discovery handles expiry but not a reconnect: if the read that renews its watch is lost, it never hears of a change again.
// Report: https://github.com/airbnb/synapse/pull/287
import { eventually } from "vivarium/testing";
import { control, fixed, ignore, retrying, stage } from "./harness.mjs";

async function test(world) {
  const setup = await world.connect();
  await setup.create("/backends");
  await setup.close();
  let routes = [];
  let hasStruck = false;

  world.process(
    "proxy",
    async ({ connect, log }) => {
      routes = [];
      const zk = await connect();
      const discover = async () => {
        routes = await zk.getChildren("/backends", { watch: onChange });
      };
      const refresh = () => discover().catch((error) => log(`discovery failed: ${error.message}`));
      function onChange() {
        if (zk.over) return;
        if (control && !hasStruck) {
          hasStruck = true;
          world.partition([["proxy"], ["server1", "server2", "server3"]], 200);
          setTimeout(() => world.disconnect("proxy"), 50);
        }
        void refresh();
      }
      const ended = new Promise((resolve) => zk.onState(() => zk.over && resolve()));
      if (fixed) zk.onState(() => void (zk.state === "connected" && refresh()));
      await discover();
      await ended;
      throw new Error("the session has expired"); // The supervisor restarts the proxy.
    },
    { daemon: true, restartAfter: 200 },
  );

  world.process(
    "deployer",
    async ({ connect, sleep }) => {
      const zk = await connect();
      for (let i = 1; i <= 3; i++) {
        await sleep(300);
        await retrying(sleep, () => zk.create(`/backends/web-${i}`).catch(ignore("NODEEXISTS")));
      }
      await sleep(300);
      await retrying(sleep, () => zk.delete("/backends/web-1").catch(ignore("NONODE")));
      await zk.close();
    },
    { restartAfter: 200 },
  );

  eventually(world, "the proxy routes to exactly the registered backends", () => {
    const registered = [...world.tree("/backends").keys()].filter((path) => path !== "/backends");
    return (
      registered.sort((a, b) => (a < b ? -1 : 1)).join() ===
      routes
        .map((name) => `/backends/${name}`)
        .sort()
        .join()
    );
  });
}

await stage("watch-lost-on-reconnect", test);
