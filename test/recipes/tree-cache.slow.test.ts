import { expect, test } from "vitest";
import { Sessions, SharedValue, TreeCache } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";

test("a tree cache becomes ready and can be closed, although the tree changes faster than replies come", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const nodes = Array.from({ length: 20 }, (_, index) => `/busy/${index}`);
    const zk = await world.connect();
    for (const path of ["/busy", ...nodes]) await zk.create(path);
    world.process(
      "writer",
      async ({ connect, sleep }) => {
        const own = await connect();
        for (let count = 0; ; count++) {
          void own.setData(nodes[count % nodes.length]!, `${count}`);
          await sleep(2);
        }
      },
      { daemon: true },
    );
    for (const name of world.servers) world.strike({ kind: "slow", from: name, to: "test", by: 10, lasts: 10_000 });
    const cache = new TreeCache(new Sessions((carried) => world.connect(carried)), "/busy");
    await cache.ready({ signal: AbortSignal.timeout(1000) });
    expect(cache.nodes.size).toBe(21);
    const before = world.now;
    await cache.close();
    expect(world.now).toBe(before);
  }));

test("a recipe can be closed before any server has replied", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const own = new Sessions((carried) => world.connect(carried));
    await own.current();
    world.partition([["test"], world.servers], 2000);
    const far = [new TreeCache(own, "/far"), new SharedValue(own, "/far", "")];
    await world.sleep(100);
    const before = world.now;
    for (const each of far) await each.close();
    expect(world.now).toBe(before);
  }));

test("a tree cache keeps updating after the application removes all watches of its path", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const zk = await world.connect();
    await zk.create("/tree");
    const cache = new TreeCache(new Sessions(() => Promise.resolve(zk)), "/tree");
    await cache.ready();
    await zk.removeAllWatches("/tree");
    await cache.ready();
    await zk.create("/tree/a");
    await world.until(() => cache.get("/tree/a") !== undefined);
    await cache.close();
    // It keeps what it has.
    await zk.sync("/");
    await cache.ready();
  }));
