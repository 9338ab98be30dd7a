import { expect, test } from "vitest";
import { READ_ACL_UNSAFE } from "../../core/client/index.ts";
import { Counter, Queue, Sessions, SharedValue } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { times } from "./cost.ts";

const OPTIONS = { runs: 1, faults: [], servers: 1, faultPeriod: 3000 };

test.each([
  ["Counter", (zk) => new Counter(zk, "/busy"), (counter) => counter.add()],
  ["SharedValue", (zk) => new SharedValue(new Sessions(async () => zk), "/busy", ""), (value) => value.set("x")],
  ["Queue", (zk) => new Queue(zk, "/busy"), (queue) => queue.take()],
])("turns: a distant client of a %s succeeds while near ones stay busy", (name, make, call) =>
  simulate(OPTIONS, async (world) => {
    const zk = await world.connect();
    if (name === "Queue") await times(1000, () => new Queue(zk, "/busy").offer("x"));
    for (const to of world.servers) world.strike({ kind: "slow", from: "test", to, by: 20, lasts: 2500 });
    const far = { isDone: false };
    const near = async ({ connect, sleep }) => {
      for (const recipe = make(await connect()); !far.isDone && world.now < 3000; await sleep(8)) await call(recipe);
    };
    for (const each of ["ann", "bob"]) world.process(each, near);
    await world.sleep(100);
    const before = world.now;
    await call(make(zk));
    far.isDone = true;
    expect(world.now - before).toBeLessThan(1000);
  }),
);

test("turns: those of clients that have stopped are taken away together, after a second", () =>
  simulate(OPTIONS, async (world) => {
    const [zk, stopped] = [await world.connect(), await world.connect()];
    await times(5, () =>
      stopped.create("/sum-receipts/turns/turn-", "", { mode: "ephemeral_sequential", recursive: true }),
    );
    const before = world.now;
    for (let sum = 1; sum <= 50; sum++) expect(await new Counter(zk, "/sum").add()).toBe(sum);
    expect(Math.floor((world.now - before) / 1000)).toBe(1);
    expect(await zk.getChildren("/sum-receipts/turns")).toEqual([]);
  }));

test("turns: a client that may not take one writes without it", () =>
  simulate(OPTIONS, async (world) => {
    const zk = await world.connect();
    await zk.create("/sum-receipts/turns/turn-0", "", { recursive: true });
    await zk.setACL("/sum-receipts/turns", READ_ACL_UNSAFE);
    for (let sum = 1; sum <= 20; sum++) expect(await new Counter(zk, "/sum").add()).toBe(sum);
  }));
