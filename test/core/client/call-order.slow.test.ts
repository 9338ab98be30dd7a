/** The order of one client's overlapping calls, under the kit's faults and under outages of the whole ensemble. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { forAll } from "../../../testing/fast-check.ts";
import { simulate } from "../../../testing/index.ts";
import { sized } from "../../support/size.ts";

const optional = (arbitrary) => fc.oneof(fc.constant(undefined), arbitrary);
const clients = fc.record({ retry: fc.boolean(), requestTimeout: optional(fc.integer({ min: 50, max: 2000 })) });
const calls = fc.array(
  fc.record({
    after: fc.oneof(fc.constant(0), fc.nat(400)),
    method: fc.constantFrom("setData", "create2", "multi", "getData"),
    path: fc.constantFrom("/a", "/b"),
    retry: optional(fc.boolean()),
    abortAfter: optional(fc.nat(3000)),
  }),
  { minLength: 2, maxLength: 30, size: "max" },
);
const outages = fc.array(fc.record({ at: fc.nat(3000), lasts: fc.nat(3000) }), { maxLength: 3 });

/** Each resolves with the stat of the node that it wrote or read. */
const METHODS = {
  setData: (zk, path, data, options) => zk.setData(path, data, options),
  create2: async (zk, path, data, options) =>
    (await zk.create2(`${path}/n-`, data, { ...options, mode: "persistent_sequential" })).stat,
  multi: async (zk, path, data, options) => (await zk.multi([{ type: "setData", path, data }], options))[0].stat,
  getData: async (zk, path, _, options) => (await zk.getData(path, options)).stat,
};

async function makeCalls(zk, planned, sleep) {
  const results = [];
  for (const [i, { after, method, path, retry, abortAfter }] of planned.entries()) {
    if (after > 0) await sleep(after);
    const signal = abortAfter === undefined ? undefined : AbortSignal.timeout(abortAfter);
    results.push(
      METHODS[method](zk, path, `${i}`, { retry, signal }).then(
        ({ mzxid }) => [{ i, method, path, mzxid }],
        () => [],
      ),
    );
  }
  return (await Promise.all(results)).flat();
}

function isInOrder(earlier, later) {
  if (later.method !== "getData") return earlier.mzxid < later.mzxid;
  return earlier.method === "create2" || earlier.path !== later.path || earlier.mzxid <= later.mzxid;
}

test("the calls that succeed take effect once, and in the order in which they were made", async () => {
  let succeeded = 0;
  const settings = { numRuns: sized(150, 3000), sessionTimeout: 6000 };
  await forAll(settings, clients, calls, outages, async (world, options, planned, gaps) => {
    const main = async ({ connect, sleep }) => {
      let zk;
      try {
        zk = await connect(options);
        await zk.transaction().create("/a").create("/b").commit();
      } catch {
        return void (await zk?.close());
      }
      const done = await makeCalls(zk, planned, sleep);
      succeeded += done.length;
      const pairs = done.flatMap((later, n) => done.slice(0, n).map((earlier) => [earlier, later]));
      expect(pairs.filter(([earlier, later]) => !isInOrder(earlier, later))).toEqual([]);
      await zk.close();
    };
    const ann = world.process("ann", main, { restartAfter: 100 });
    const outage = async ({ at, lasts }) => {
      await world.sleep(at);
      world.strike({ kind: "refuse", host: "servers", port: "client", how: "refused", lasts });
      world.disconnect("ann");
      await world.sleep(lasts);
    };
    await Promise.all([ann.done, ...gaps.map(outage)]);
    await world.settle();
    const created = [...world.tree()].filter(([path]) => path.includes("/n-")).map(([, { data }]) => data);
    expect(created).toEqual([...new Set(created)]);
  });
  expect(succeeded).toBeGreaterThan(500);
}, 600_000);

test("writes that are made during an outage all succeed in order, and are pipelined after it", () =>
  simulate({ runs: 5, faults: [], sessionTimeout: 30_000 }, async (world) => {
    const main = async ({ connect, sleep }) => {
      const zk = await connect({ retry: true });
      await zk.create("/progress");
      world.strike({ kind: "slow", from: "ann", to: "servers", by: 100, lasts: 10_000 });
      world.strike({ kind: "refuse", host: "servers", port: "client", how: "refused", lasts: 2500 });
      world.disconnect("ann");
      const writes = [];
      for (let step = 1; step <= 20; step++) {
        await sleep(100);
        writes.push(zk.setData("/progress", `${step}`));
      }
      const stats = await Promise.all(writes);
      expect(stats.map(({ version }) => version)).toEqual(stats.map((_, i) => i + 1));
      expect(stats.at(-1).mtime - stats[0].mtime).toBeLessThan(100);
      await zk.close();
    };
    await world.process("ann", main).done;
  }));
