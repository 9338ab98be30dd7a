// A cache relies on a persistent watch, which does not report the changes made while its client was disconnected.
// Report: https://github.com/apache/pulsar/issues/20405
import { eventually } from "vivarium/testing";
import { control, deferred, fixed, retrying, stage } from "./harness.mjs";

const POLICIES = ["/policies/billing", "/policies/orders", "/policies/search"];

async function keepCached(zk, sleep, cache) {
  const outdated = new Set(POLICIES);
  let changed = deferred();
  const onEvent = (event) => {
    if (event.type !== "none") outdated.add(event.path);
    else if (fixed) for (const path of POLICIES) outdated.add(path);
    changed.resolve();
  };
  await retrying(sleep, () => zk.addWatch("/policies", "persistentRecursive", onEvent));
  while (!zk.over) {
    changed = deferred();
    for (const path of outdated) {
      outdated.delete(path);
      const { data } = await retrying(sleep, () => zk.getData(path, { encoding: "utf8" }));
      cache.set(path, data);
    }
    await changed.promise;
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/policies");
  await Promise.all(POLICIES.map((path) => setup.create(path, "retention=1d")));
  await setup.close();
  let cache = new Map();

  world.process(
    "broker",
    async ({ connect, sleep }) => {
      cache = new Map();
      await keepCached(await connect(), sleep, cache);
      throw new Error("the session has expired"); // The supervisor restarts the broker.
    },
    { daemon: true, restartAfter: 200 },
  );

  world.process(
    "admin",
    async ({ connect, sleep }) => {
      const zk = await connect();
      for (const path of POLICIES) {
        await sleep(500);
        if (control && path === "/policies/orders") {
          world.partition([["broker"], world.servers], 300);
          world.disconnect("broker");
        }
        await retrying(sleep, () => zk.setData(path, "retention=7d"));
      }
      await zk.close();
    },
    { restartAfter: 200 },
  );

  const isCurrent = (path) => cache.get(path) === world.tree("/policies").get(path)?.data;
  eventually(world, "the broker has the current policies", () => POLICIES.every(isCurrent), 30_000);
}

await stage("persistent-watch-gap", test);
