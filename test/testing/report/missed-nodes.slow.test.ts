/** "Causes" lists a watch whose node came and went unseen, and no watch that has nothing to do with the failure. */
import { createRequire } from "node:module";
import { expect, test } from "vitest";
import type { ZooKeeper } from "../../../core/client/index.ts";
import type { Environment, World } from "../../../testing/index.ts";
import { eventually } from "../../../testing/index.ts";
import { entriesOf, matching } from "./entries.ts";

const SESSION = { sessionTimeout: 4000 };
const MISSES = / misses /;
const ignore = () => {};

type Watcher = (zk: ZooKeeper, its: Environment) => Promise<unknown>;
const watchRunning: Watcher = (zk) => zk.exists("/jobs/running", { watch: ignore });

function startWatcher(world: World, name: string, watch: Watcher): void {
  const main = async (its: Environment) => {
    await watch(await its.connect({ ...SESSION, retry: true }), its);
    await new Promise(ignore);
  };
  world.process(name, main, { daemon: true });
}

/** The nodes exist from about 0.5 to 0.7 s, while the processes are cut off. */
async function comeAndGo(world: World, cutOff: string[], paths = ["/jobs/running"], cutFor = 1000): Promise<void> {
  await world.sleep(100);
  if (cutOff.length > 0) world.partition([cutOff, world.servers], cutFor);
  for (const name of cutOff) world.disconnect(name);
  await world.process("job", async ({ connect, sleep }) => {
    await sleep(400);
    const zk = await connect(SESSION);
    for (const path of paths) await zk.create(path, null, { mode: "ephemeral" });
    await zk.setData("/runs", "1");
    await sleep(200);
    await zk.close();
  }).done;
  await world.sleep(cutFor + 2000);
}

function run(body: (world: World) => Promise<void>, options: object = {}) {
  const prepared = async (world: World) => {
    const zk = await world.connect();
    for (const path of ["/jobs", "/runs", "/other"]) await zk.create(path, "0");
    await zk.close();
    await body(world);
  };
  return entriesOf(prepared, { ...SESSION, faultPeriod: 20_000, ...options });
}

const failAtEnd = (world: World) => eventually(world, "the run is shown", () => false, 0);
const failOn = (world: World, path: string) => eventually(world, "2", () => world.tree().get(path)?.data === "2", 0);

test.each<[string, RegExp, Watcher, object?]>([
  ["exists watch on /jobs/running", /calls exists on \/jobs\/running/, watchRunning],
  ["exists watch on /jobs/running", /calls exists on \/jobs\/running/, watchRunning, { target: "apache" }],
  ["child watch on /jobs", /children of \/jobs/, (zk) => zk.getChildren("/jobs", { watch: ignore })],
  ["persistent watch on /jobs/running", /running/, (zk) => zk.addWatch("/jobs/running", "persistent", ignore)],
  ["persistent watch on /jobs", /\/jobs/, (zk) => zk.addWatch("/jobs", "persistent", ignore)],
  ["persistent recursive watch on /", /watch/, (zk) => zk.addWatch("/", "persistentRecursive", ignore)],
])("a restored %s: its request, and the node", async (watch, request, watcher, options) => {
  const entries = await run(async (world) => {
    startWatcher(world, "monitor", watcher);
    await comeAndGo(world, ["monitor"]);
    failAtEnd(world);
  }, options);
  const [missed, ...others] = matching(entries, MISSES);
  expect(others).toEqual([]);
  expect(missed!.at).toBeCloseTo(0.52, 1);
  expect(missed!.text).toMatch(/^monitor misses \/jobs\/running, which is created \S+ and at 0\.7\d\d deleted/);
  expect(missed!.text).toContain(`its ${watch} is restored only at`);
  expect(matching(matching(entries, /^monitor .*, at \S+\.ts:\d+/), request)).not.toEqual([]);
});

test("node-zookeeper-client's watch", async () => {
  const library = createRequire(import.meta.url)("node-zookeeper-client");
  const entries = await run(async (world) => {
    const monitor = () => {
      const client = library.createClient(world.connectString, SESSION);
      client.connect();
      client.exists("/jobs/running", ignore, ignore);
    };
    world.process("monitor", monitor, { daemon: true });
    await comeAndGo(world, ["monitor"]);
    failAtEnd(world);
  });
  expect(matching(entries, /^monitor misses \/jobs\/running.* is restored/)).toHaveLength(1);
});

test("a watch that is set again in a new session", async () => {
  const entries = await run(async (world) => {
    startWatcher(world, "monitor", async (zk, { connect, sleep }) => {
      await zk.exists("/jobs/running", { watch: ignore });
      await sleep(6500);
      await (await connect(SESSION)).exists("/jobs/running", { watch: ignore });
    });
    await comeAndGo(world, ["monitor"], ["/jobs/running"], 6000);
    failAtEnd(world);
  });
  expect(matching(entries, /^monitor misses \/jobs\/running.* is set again only at 6\.5/)).toHaveLength(1);
});

test("a child watch that fires, and is set again too late", async () => {
  const entries = await run(async (world) => {
    startWatcher(world, "monitor", async (zk, { sleep }) => {
      await new Promise((resolve) => void zk.getChildren("/jobs", { watch: resolve }));
      await sleep(500);
      await zk.getChildren("/jobs", { watch: ignore });
    });
    await comeAndGo(world, []);
    failAtEnd(world);
  });
  expect(matching(entries, /^monitor misses \/jobs\/running.*child watch on \/jobs is set again/)).toHaveLength(1);
});

test("a process that hangs: one entry for the node, and none for a bystander", async () => {
  const entries = await run(async (world) => {
    world.process("waiter", async ({ connect }) => {
      const zk = await connect(SESSION);
      await new Promise((resolve) => void zk.exists("/jobs/running", { watch: ({ path }) => path && resolve(path) }));
    });
    startWatcher(world, "bystander", watchRunning);
    await comeAndGo(world, ["waiter", "bystander"]);
  });
  expect(matching(entries, /misses|never saw/)).toEqual([
    expect.objectContaining({ text: expect.stringMatching(/^waiter misses/) }),
  ]);
});

test("a condition on a node: the watch of the process that reads that node, and no bystander's", async () => {
  const entries = await run(async (world) => {
    startWatcher(world, "monitor", (zk, its) => Promise.all([watchRunning(zk, its), zk.getData("/runs")]));
    startWatcher(world, "bystander", (zk) => zk.exists("/unrelated", { watch: ignore }));
    await comeAndGo(world, ["monitor", "bystander"], ["/jobs/running", "/unrelated"]);
    failOn(world, "/runs");
  });
  expect(matching(entries, MISSES).map(({ text }) => text.split(",")[0])).toEqual(["monitor misses /jobs/running"]);
});

test("a condition on a node of other processes lists no watch", async () => {
  const entries = await run(async (world) => {
    startWatcher(world, "monitor", watchRunning);
    world.process("ann", async ({ connect }) => (await connect()).setData("/other", "1"));
    await comeAndGo(world, ["monitor"]);
    failOn(world, "/other");
  });
  expect(matching(entries, MISSES)).toEqual([]);
});

const refreshing: Watcher = async (zk, its) => zk.getChildren("/jobs", { watch: () => void refreshing(zk, its) });
const removing: Watcher = (zk, its) => watchRunning(zk, its).then(() => zk.removeAllWatches("/jobs/running"));

test.each<[string, Watcher, string[]]>([
  ["on another node", (zk) => zk.exists("/never", { watch: ignore }), ["monitor"]],
  ["on the data of the parent", (zk) => zk.getData("/jobs", { watch: ignore }), ["monitor"]],
  ["that was removed", removing, ["monitor"]],
  ["that fired", watchRunning, []],
  ["that fired and was set again in time", refreshing, []],
])("a watch %s has missed nothing", async (_, watcher, cutOff) => {
  const entries = await run(async (world) => {
    startWatcher(world, "monitor", watcher);
    await comeAndGo(world, cutOff);
    failAtEnd(world);
  });
  expect(matching(entries, MISSES)).toEqual([]);
});
