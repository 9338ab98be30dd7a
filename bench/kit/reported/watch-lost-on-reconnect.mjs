// Service discovery handles expiry but not a reconnect: if the read that renews its watch is lost, it never hears of a change again.
// Report: https://github.com/airbnb/synapse/pull/287
import { isZooKeeperError } from "vivarium/client";
import { eventually, simulate } from "vivarium/testing";

const mode = process.argv[2];
if (!["buggy", "fixed", "control", "control-fixed"].includes(mode) || process.argv.length > 3) {
  console.error("usage: node watch-lost-on-reconnect.mjs buggy|fixed|control|control-fixed");
  process.exit(2);
}
const fixed = mode.endsWith("fixed");
const control = mode.startsWith("control");

/** A rejection handler that swallows these codes. */
const ignore =
  (...codes) =>
  (error) => {
    if (!codes.some((code) => isZooKeeperError(error, code))) throw error;
  };

async function retrying(sleep, action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      if (!isZooKeeperError(error, "CONNECTIONLOSS")) throw error;
      await sleep(100);
    }
  }
}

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

const name = "watch-lost-on-reconnect";
try {
  await simulate(control ? { name, faults: [], runs: 3 } : { name }, test);
  console.log(`${name} ${mode}: passed`);
  process.exit(0);
} catch (error) {
  const line = String(error?.message ?? error).split("\n")[0];
  console.log(`${name} ${mode}: ${error?.violation ? "violation" : "error"}: ${line}`);
  process.exit(error?.violation ? 1 : 2);
}
