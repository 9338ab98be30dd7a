import { expect, test, vi } from "vitest";
import { Counter, Queue } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { withLonelyServer } from "./quorum-loss.ts";
import { childrenCount, TestServer } from "./server.ts";

const server = new TestServer();
const text = (data: Uint8Array | undefined): string => new TextDecoder().decode(data);

test("queue: elements are taken in FIFO order, also by a waiting consumer", async () => {
  const [one, two] = [new Queue(await server.client(), "/q"), new Queue(await server.client(), "/q")];
  expect(await one.tryTake()).toBe(undefined);
  const waiting = one.take();
  await two.offer("a");
  expect(text(await waiting)).toBe("a");
  for (const element of ["b", "c"]) await one.offer(element);
  expect(text(await two.peek())).toBe("b");
  expect([text(await one.take()), text(await two.take())]).toEqual(["b", "c"]);
  const giveUp = AbortSignal.abort(new Error("enough"));
  await expect(one.take({ signal: giveUp })).rejects.toThrow("enough");
});

test("queue: with many producers and consumers each element is taken once", async () => {
  const queues = await Promise.all([1, 2, 3].map(async () => new Queue(await server.client(), "/many")));
  const numbers = Array.from({ length: 60 }, (_, index) => index);
  const taken = Promise.all(numbers.map((index) => queues[(index + 1) % 3]!.take()));
  await Promise.all(numbers.map((index) => queues[index % 3]!.offer(`${index}`)));
  expect((await taken).map((each) => Number(text(each))).sort((a, b) => a - b)).toEqual(numbers);
});

test("queue: a consumer reuses its list of children, and skips elements that others took", async () => {
  const zk = await server.client();
  const [one, two] = [new Queue(zk, "/long"), new Queue(await server.client(), "/long")];
  const elements = Array.from({ length: 30 }, (_, index) => `${index}`);
  for (const element of elements) await one.offer(element);
  const listed = vi.spyOn(zk, "getChildren2");
  const taken: string[] = [];
  while (taken.length < 30) for (const queue of [one, two]) taken.push(text(await queue.take()));
  expect(taken).toEqual(elements);
  expect(listed.mock.calls.length).toBeLessThan(10);
});

test("queue: a lost reply neither duplicates an element nor loses one", async () => {
  const { zk, link } = await server.deafClient();
  const queue = new Queue(zk, "/lossy");
  await queue.offer("first");
  link.loseAnswerTo("second");
  await queue.offer("second");
  expect(link.cuts).toBe(1);
  expect(await zk.getChildren("/lossy")).toHaveLength(2);
  expect(text(await queue.take())).toBe("first");
  link.loseAnswerTo("/lossy-receipts");
  expect(text(await queue.take())).toBe("second");
  expect(link.cuts).toBe(2);
  expect(await queue.tryTake()).toBe(undefined);
});

test("queue: the outcome is reported as unknown if the session ends before the reply", async () => {
  const { zk, link } = await server.deafClient();
  const queue = new Queue(zk, "/unsure");
  await queue.offer("known");
  link.loseAnswerTo("unsure-element");
  const offer = queue.offer("unsure-element");
  const outcome = expect(offer).rejects.toMatchObject({ code: "SESSIONEXPIRED", outcomeUnknown: true });
  const witness = await server.client();
  await childrenCount(witness, "/unsure", 2);
  link.close();
  await zk.close();
  await outcome;
});

test("counter: each concurrent addition counts once, and returns a distinct sum", async () => {
  const counters = await Promise.all([1, 2, 3].map(async () => new Counter(await server.client(), "/count/er")));
  const sums = await Promise.all(Array.from({ length: 30 }, (_, index) => counters[index % 3]!.add()));
  expect(sums.sort((a, b) => a - b)).toEqual(Array.from({ length: 30 }, (_, index) => index + 1));
  expect(await counters[0]!.set(-7)).toBe(30);
  expect(await counters[1]!.get()).toBe(-7);
});

test("counter: many Counter objects on one client share one receipt node, which detects retried writes", async () => {
  const zk = await server.client();
  for (let i = 0; i < 5; i++) await new Counter(zk, "/hits").add();
  expect(await zk.getChildren("/hits-receipts")).toHaveLength(1);
});

test("counter: an addition whose reply is lost is applied exactly once", async () => {
  const { zk, link } = await server.deafClient();
  const counter = new Counter(zk, "/lossy-count");
  await counter.add();
  link.loseAnswerTo("/lossy-count-receipts");
  expect(await counter.add(5)).toBe(6);
  expect([link.cuts, await counter.get()]).toEqual([1, 6]);
});

test("counter: an addition counts once if its reply and the quorum are lost together", () =>
  withLonelyServer(async (_, zk, loseNext) => {
    const counter = new Counter(zk, "/sum");
    await counter.add();
    loseNext();
    expect([await counter.add(), await counter.get()]).toEqual([2, 2]);
  }));

test("queue: take() ends when its signal aborts, even while there is no connection", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const queue = new Queue(await world.connect(), "/queue");
    await queue.offer("a");
    world.partition([["test"], world.servers], 2000);
    const before = world.now;
    await expect(queue.take({ signal: AbortSignal.timeout(500) })).rejects.toThrow("aborted due to timeout");
    expect(world.now - before).toBe(500);
  }));

test("queue: take() ends when its signal aborts, even while there is no quorum", () => {
  const config = { readOnlyModeEnabled: true, maxSessionTimeout: 20_000 };
  return simulate({ runs: 1, faults: [], faultPeriod: 10_000, target: "vivarium", config }, async (world) => {
    const zk = await world.connect({ readOnly: true, hosts: "server1:2181", sessionTimeout: 20_000 });
    const used = new Queue(zk, "/queue");
    for (const element of ["a", "b", "c"]) await used.offer(element);
    world.partition([["server1", "test"], world.servers.filter((name) => name !== "server1")], 8000);
    await world.until(() => zk.state === "connecting");
    const reader = await world.connect({ readOnly: true, hosts: "server1:2181" });
    expect(reader.state).toBe("connectedReadOnly");
    for (const queue of [used, new Queue(reader, "/queue")]) {
      const before = world.now;
      await expect(queue.take({ signal: AbortSignal.timeout(500) })).rejects.toThrow("aborted due to timeout");
      expect(world.now - before).toBeLessThan(700);
    }
    world.heal();
    expect([text(await used.take()), text(await used.take())]).toEqual(["a", "b"]);
  });
});

test("counter: invalid stored data, and a sum that is not a safe integer, are refused", async () => {
  const zk = await server.client();
  await zk.create("/text", "ten");
  const counter = new Counter(zk, "/text");
  await expect(counter.get()).rejects.toThrow("/text holds 3 bytes, which is not a counter");
  expect([await counter.set(10), await counter.add()]).toEqual([undefined, 11]);
  await zk.setData("/text", new Uint8Array(8).fill(100));
  await expect(counter.add()).rejects.toThrow("/text holds a number beyond 2^53");
  expect([await counter.set(0), await counter.set(1)]).toEqual([undefined, 0]);
  await expect(new Counter(zk, "/half").add(0.5)).rejects.toThrow("/half cannot hold 0.5: not a safe integer");
});
