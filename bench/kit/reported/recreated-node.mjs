// A cache detects changes by version, so it misses a node that was deleted and created again between two of its reads.
// Report: https://github.com/apache/curator/issues/911
import { eventually } from "vivarium/testing";
import { control, deferred, fixed, ignore, retrying, stage } from "./harness.mjs";

const SHARDS = ["east", "north", "west"];

async function refresh(zk, cache, watch) {
  const shards = await zk.getChildren("/shards", { watch });
  for (const shard of cache.keys()) if (!shards.includes(shard)) cache.delete(shard);
  const stamp = fixed ? "mzxid" : "version";
  for (const shard of shards) {
    const node = await zk.getData(`/shards/${shard}`, { watch, encoding: "utf8" }).catch(ignore("NONODE"));
    if (!node) cache.delete(shard);
    else if (cache.get(shard)?.stat[stamp] !== node.stat[stamp]) cache.set(shard, node);
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/shards");
  await Promise.all(SHARDS.map((shard) => setup.create(`/shards/${shard}`, `${shard}-old:9000`)));
  await setup.close();
  let routes = new Map();

  world.process(
    "router",
    async ({ connect, sleep }) => {
      const cache = new Map();
      routes = cache;
      const zk = await connect();
      // After an expiry the read fails, and the supervisor restarts the router.
      for (;;) {
        const changed = deferred();
        await retrying(sleep, () => refresh(zk, cache, changed.resolve));
        await changed.promise;
      }
    },
    { daemon: true, restartAfter: 200 },
  );

  world.process(
    "mover",
    async ({ connect, sleep }) => {
      const zk = await connect();
      for (const shard of SHARDS) {
        await sleep(300); // Prepares the new host.
        if (control && shard === "north") {
          world.partition([["router"], world.servers], 500);
          world.disconnect("router");
        }
        await retrying(sleep, () => zk.delete(`/shards/${shard}`).catch(ignore("NONODE")));
        await sleep(200); // Moves the shard.
        await retrying(sleep, () => zk.create(`/shards/${shard}`, `${shard}-new:9000`).catch(ignore("NODEEXISTS")));
      }
      await zk.close();
    },
    { restartAfter: 200 },
  );

  const isCurrent = (shard) => routes.get(shard)?.data === world.tree("/shards").get(`/shards/${shard}`)?.data;
  eventually(world, "the router has the address of every shard", () => SHARDS.every(isCurrent), 30_000);
}

await stage("recreated-node", test);
