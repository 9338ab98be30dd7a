/** Many concurrent calls: the cost of each is bounded, and each has the outcome that it would have alone. */
import { AsyncLocalStorage } from "node:async_hooks";
import { expect, test } from "vitest";
import { Perms, ZooKeeperError } from "../../core/client/index.ts";
import { Code } from "../../core/protocol/codes.ts";
import {
  Counter,
  DoubleBarrier,
  GroupMember,
  Mutex,
  PersistentNode,
  Queue,
  ReadWriteLock,
  Semaphore,
  Services,
  Sessions,
  SharedValue,
} from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { sized } from "../support/size.ts";
import { costOf, times } from "./cost.ts";
import { childrenCount, TestServer } from "./server.ts";

const server = new TestServer();
const SIZE = sized(400, 2000);
const UTF8 = { encoding: "utf8" } as const;
const text = (data) => new TextDecoder().decode(data);
const only = (zk) => new Sessions(() => Promise.resolve(zk));
const inSimulation = (body) => simulate({ runs: 1, faults: [], servers: 1 }, body);

async function passBarrier(zk) {
  const barrier = new DoubleBarrier(zk, "/a/b", SIZE);
  await barrier.enter();
  await barrier.leave();
}

test.each([
  ["Counter.add", 0.2, (zk) => new Counter(zk, "/a/b").add()],
  ["Queue", 4, (zk) => Promise.all([new Queue(zk, "/a/b").take(), new Queue(zk, "/a/b").offer("x")])],
  ["Mutex.run", 4.2, (zk) => new Mutex(zk, "/a/b").run(() => {})],
  ["Mutex.tryAcquire", 2.2, (zk) => new Mutex(zk, "/a/b").tryAcquire()],
  ["a read lock", 1.2, (zk) => new ReadWriteLock(zk, "/a/b").read.acquire()],
  ["Semaphore.acquire", 7.2, (zk) => new Semaphore(zk, "/seats", SIZE).acquire()],
  ["DoubleBarrier", 7, passBarrier],
])("burst: %s costs at most %s requests a call, and no listing for each", (_, requests, call) =>
  inSimulation(async (world) => {
    const clients = [await world.connect(), await world.connect()];
    for (const path of ["/a/b", "/seats/leases", "/seats/locks"])
      await clients[0].create(path, null, { recursive: true });
    const cost = costOf(...clients);
    await times(SIZE, (index) => call(clients[index % 2]));
    expect(cost.requests / SIZE).toBeLessThan(requests);
    expect(cost.items / SIZE).toBeLessThan(SIZE / 4);
  }),
);

test("burst: persistent nodes under a missing parent cost two requests each, and few of their creates fail", () =>
  inSimulation(async (world) => {
    const zk = await world.connect();
    const [cost, sessions] = [costOf(zk), only(zk)];
    await times(1000, (index) => new PersistentNode(sessions, `/a/${index}`, "").ready());
    expect(world.tree("/a").size).toBe(1001);
    expect(cost.requests).toBeLessThan(2200);
  }));

test.each([true, false])("burst: a long queue of contenders keeps its order and exclusion (multiRead: %s)", (has) =>
  inSimulation(async (world) => {
    const clients = [await world.connect(), await world.connect()];
    let refusals = 0;
    if (!has) clients[0].multiRead = () => Promise.reject(new ZooKeeperError(Code.UNIMPLEMENTED, `${refusals++}`));
    const held = await new Mutex(clients[0], "/lock").acquire();
    const [order, runs, giveUp] = [[] as number[], [] as Promise<void>[], new AbortController()];
    for (let index = 0; index < 150; index++) {
      const signal = index % 3 === 0 ? giveUp.signal : undefined;
      runs.push(new Mutex(clients[index % 2], "/lock").run(() => void order.push(index), { signal }).catch(() => {}));
      await childrenCount(clients[0], "/lock", index + 2);
    }
    giveUp.abort();
    await world.sleep(100);
    expect(order).toEqual([]);
    await held.release();
    await Promise.all(runs);
    expect(order).toEqual([...runs.keys()].filter((index) => index % 3 !== 0));
    expect(refusals).toBe(has ? 0 : 1);
  }),
);

test("burst: concurrent tries get exactly the free permits, and leave no other node", async () => {
  const zk = await server.client();
  const semaphore = new Semaphore(zk, "/tried", 4);
  const held = await semaphore.acquire();
  expect((await times(20, () => semaphore.tryAcquire())).filter(Boolean)).toHaveLength(3);
  expect(await zk.getChildren("/tried/leases")).toHaveLength(4);
  const waiting = semaphore.acquire();
  await childrenCount(zk, "/tried/leases", 5);
  await held.release();
  expect(await semaphore.tryAcquire()).toBeUndefined();
  expect((await waiting).held).toBe(true);
});

test("burst: additions apply in order, without the invalid and the aborted ones", async () => {
  const counter = new Counter(await server.client(), "/mixed");
  const giveUp = new AbortController();
  const calls = [
    counter.add(),
    counter.add(2),
    counter.add(0.5),
    counter.add(100, giveUp),
    counter.set(10),
    counter.add(),
  ];
  giveUp.abort();
  const results = await Promise.all(calls.map((call) => call.catch(({ name }) => name)));
  expect(results).toEqual([1, 3, "RangeError", "AbortError", 3, 11]);
});

test("burst: an update runs in its caller's async context, and a failed one affects no other", async () => {
  const zk = await server.client();
  const value = new SharedValue(only(zk), "/letters", "");
  const context = new AsyncLocalStorage<string>();
  const append = (letter) => context.run(letter, () => value.update((data) => text(data) + context.getStore()));
  const spoil = (data) => JSON.parse(text(data.fill(33)));
  const calls = [append("a"), append("b"), value.update(spoil), value.set(new Uint8Array(2e6)), append("c")];
  const results = await Promise.all(calls.map((call) => call.catch((error) => error.code ?? error.name)));
  expect(results).toEqual([undefined, undefined, "SyntaxError", "BADARGUMENTS", undefined]);
  expect((await zk.getData("/letters", UTF8)).data).toBe("abc");
  await value.close();
});

test("burst: takes get the elements before an unreadable one, and skip none", async () => {
  const zk = await server.client();
  const queue = new Queue(zk, "/secret");
  for (const index of [0, 1, 2, 3]) await queue.offer(`${index}`);
  await zk.setACL("/secret/qn-0000000002", [{ perms: Perms.ADMIN, scheme: "world", id: "anyone" }]);
  expect(await times(4, () => queue.take(UTF8).catch(({ code }) => code))).toEqual(["0", "1", "NOAUTH", "NOAUTH"]);
});

test("queue: a consumer takes the oldest element of a queue that was deleted and filled again", async () => {
  const zk = await server.client();
  const queue = new Queue(zk, "/refilled");
  await times(3, (index) => queue.offer(`old ${index}`));
  await queue.take();
  await zk.delete("/refilled", { recursive: true });
  for (const index of [0, 1, 2]) await queue.offer(`new ${index}`);
  expect(await queue.take(UTF8)).toBe("new 0");
});

test("caches: a large registry or group costs one request a node, and few reports, of which the last is complete", () =>
  inSimulation(async (world) => {
    const [zk, writer] = [await world.connect(), await world.connect()];
    const paths = Array.from({ length: 1000 }, (_, index) => `/all/api/${index}`);
    await writer.create("/all/api", null, { recursive: true });
    await writer.multi(
      paths.map((path) => ({ type: "create", path, data: JSON.stringify({ name: "api", id: path }) })),
    );
    const [cost, instances, members] = [costOf(zk), [] as number[], [] as number[]];
    await new Services(only(zk), "/all", { onChange: (_, all) => instances.push(all.length) }).ready();
    expect(instances.at(-1)).toBe(1000);
    await new GroupMember(only(zk), "/all/api", "me", "", { onChange: (all) => members.push(all.size) }).ready();
    expect(members.at(-1)).toBe(1001);
    await writer.multi(paths.slice(500).map((path) => ({ type: "delete", path })));
    await world.until(() => instances.at(-1) === 500 && members.at(-1) === 501, 100);
    expect(Math.max(instances.length, members.length)).toBeLessThan(130);
    expect(cost.requests).toBeLessThan(3020);
  }));

test("burst: contenders that come during an outage keep their order", () =>
  inSimulation(async (world) => {
    const zk = await world.connect();
    await zk.create("/lock");
    world.crash(world.servers[0], 500);
    await world.until(() => zk.state === "connecting");
    const order: number[] = [];
    await times(5, (index) => new Mutex(zk, "/lock").run(() => order.push(index)));
    expect(order).toEqual([0, 1, 2, 3, 4]);
  }));

test("burst: takes that keep timing out still get elements while the client is busy with offers", () =>
  inSimulation(async (world) => {
    const [zk, end] = [await world.connect(), 700];
    world.strike({ kind: "slow", from: "test", to: world.servers[0], by: 20, lasts: 2000 });
    const [queue, other] = [new Queue(zk, "/queue"), new Queue(zk, "/other")];
    await Promise.all([queue.offer("a").then(() => queue.take()), other.offer("a")]);
    const [began, taken] = [world.now, [] as number[]];
    const repeat = async (call) => {
      while (world.now < began + end) await call().catch(() => {});
    };
    const take = () => queue.take({ signal: AbortSignal.timeout(100) }).then(() => taken.push(world.now - began));
    await Promise.all([
      times(130, () => repeat(() => other.offer("a"))),
      times(20, (index) => world.sleep(5 * index).then(() => repeat(take))),
      world.sleep(150).then(() => zk.create("/queue/qn-", "", { mode: "persistent_sequential" })),
    ]);
    expect(taken[0]).toBeLessThan(end);
  }));
