/** `world.tree()` is the committed tree, whichever servers are running. */
import { expect, test } from "vitest";
import type { World } from "../../testing/index.ts";
import { eventually, never, noOrphans, simulate } from "../../testing/index.ts";

const QUIET = { runs: 1, faults: [], shrinkFor: 0 } as const;

test("world.tree keeps committed nodes while only a lagging server runs, and while none does", () =>
  simulate(QUIET, async (world) => {
    const [lagging, ...others] = world.servers.filter((name) => name !== world.leader);
    const zk = await world.connect({ hosts: `${world.leader}:2181` });
    await zk.create("/a", "1");
    await world.settle();
    world.partition([[lagging!], [world.leader!, ...others]], 1000);
    await zk.setData("/a", "2");
    await zk.create("/a/b");
    const seen = (): unknown => [[...world.tree("/a").keys()], world.tree("/a").get("/a")?.data];
    for (const name of world.servers) if (name !== lagging) world.crash(name, 500);
    expect(seen()).toEqual([["/a", "/a/b"], "2"]);
    world.crash(lagging!, 500);
    expect(seen()).toEqual([["/a", "/a/b"], "2"]);
    expect([...world.tree("/a/b").keys()]).toEqual(["/a/b"]);
  }));

test("world.tree never shows a write that only the leader logged and that is later truncated", () =>
  simulate(QUIET, async (world) => {
    never(world, "there is a node", () => world.tree().has("/alone"));
    const leader = world.leader!;
    const zk = await world.connect({ hosts: `${leader}:2181` });
    for (const name of world.servers) if (name !== leader) world.crash(name, 1500);
    await expect(zk.create("/alone")).rejects.toThrow("CONNECTIONLOSS");
    await world.sleep(100);
    world.crash(leader, 3000);
    await world.settle();
  }));

test("end-of-run checks wait until the servers are back, so an outage does not satisfy them", async () => {
  const properties: ((world: World) => void)[] = [
    (world) => noOrphans(world, "/locks", 3000),
    (world) => eventually(world, "the lock is gone", () => !world.tree().has("/locks/left"), 3000),
  ];
  for (const property of properties) {
    const run = simulate(QUIET, async (world) => {
      property(world);
      const zk = await world.connect();
      await zk.create("/locks");
      await zk.create("/locks/left");
      for (const server of world.servers) world.crash(server, 2000);
    });
    await expect(run).rejects.toThrow(/still there|does not hold/);
  }
});

test("an end-of-run check fails at its time limit, even if it would become true later", async () => {
  const run = simulate(QUIET, async (world) => {
    noOrphans(world, "/locks", 1000);
    const ann = world.process("ann", async ({ connect }) => {
      const zk = await connect({ sessionTimeout: 8000 });
      await zk.create("/locks");
      await zk.create("/locks/left", "", { mode: "ephemeral" });
    });
    await ann.done;
    ann.crash(Infinity);
    world.crash(world.leader!, 300);
  });
  await expect(run).rejects.toThrow("/locks/left is still there, 1000 ms after all faults healed");
});
