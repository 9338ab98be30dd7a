import { expect, test } from "vitest";
import { LostError, Mutex } from "../../recipes/index.ts";
import type { Lock } from "../../recipes/index.ts";
import { now } from "../../recipes/base/instants.ts";
import { SessionLease } from "../../recipes/locks/session-lease.ts";
import { simulate } from "../../testing/index.ts";
import { withLonelyServer } from "./quorum-loss.ts";
import { childrenCount, TestServer } from "./server.ts";

const server = new TestServer();

test("mutex: the next contender acquires it after the release, with a greater fencing token", async () => {
  const [one, two] = [
    new Mutex(await server.client(), "/deep/down/lock"),
    new Mutex(await server.client(), "/deep/down/lock"),
  ];
  const first = await one.acquire();
  expect(first.held).toBe(true);
  expect(first.path).toMatch(/^\/deep\/down\/lock\/_c_[0-9a-f-]{36}-lock-0000000000$/);
  expect(await two.tryAcquire()).toBe(undefined);
  let second: Lock | undefined;
  const waiting = two.acquire().then((lock) => (second = lock));
  await childrenCount(await server.client(), "/deep/down/lock", 2);
  expect(second).toBe(undefined);
  await first.release();
  expect(first.held).toBe(false);
  await waiting;
  expect(second!.held).toBe(true);
  expect(second!.token).toBeGreaterThan(first.token);
});

test("mutex: no read-modify-write increment of a counter is lost", async () => {
  const clients = await Promise.all([1, 2, 3].map(() => server.client()));
  await clients[0]!.create("/count", "0");
  const add = (index: number): Promise<void> => {
    const zk = clients[index % 3]!;
    return new Mutex(zk, "/counting").run(async () => {
      const { data } = await zk.getData("/count");
      await zk.setData("/count", String(Number(new TextDecoder().decode(data!)) + 1));
    });
  };
  await Promise.all(Array.from({ length: 30 }, (_, index) => add(index)));
  expect(new TextDecoder().decode((await clients[0]!.getData("/count")).data!)).toBe("30");
  expect(await clients[0]!.getChildren("/counting")).toEqual([]);
});

test("mutex: an aborted waiter leaves no node, and does not disturb the next one", async () => {
  const zk = await server.client();
  const mutex = new Mutex(zk, "/patience");
  const lock = await mutex.acquire();
  const giveUp = new AbortController();
  const waiting = mutex.acquire({ signal: giveUp.signal });
  await childrenCount(zk, "/patience", 2);
  const last = mutex.acquire();
  await childrenCount(zk, "/patience", 3);
  giveUp.abort(new Error("enough"));
  await expect(waiting).rejects.toThrow("enough");
  await childrenCount(zk, "/patience", 2);
  await lock.release();
  expect((await last).held).toBe(true);
  await expect(mutex.acquire({ signal: AbortSignal.abort(new Error("never mind")) })).rejects.toThrow("never mind");
  expect(await zk.getChildren("/patience")).toHaveLength(1);
});

test("mutex: a create whose reply is lost is found again, not repeated", async () => {
  const { zk, link } = await server.deafClient();
  const mutex = new Mutex(zk, "/orphans");
  await (await mutex.acquire()).release();
  link.loseAnswerTo("lock-");
  const lock = await mutex.acquire();
  expect(link.cuts).toBe(1);
  expect(await zk.getChildren("/orphans")).toEqual([lock.path.slice("/orphans/".length)]);
});

test("mutex: a create that also makes the parent, and loses its reply, is found again and not repeated", async () => {
  const { zk, link } = await server.deafClient();
  await zk.create("/family");
  const creating = new Mutex(zk, "/family/lock").acquire();
  link.loseAnswerTo("/family/lock/_c_");
  const lock = await creating;
  expect(await zk.getChildren("/family/lock")).toHaveLength(1);
  expect(lock.held).toBe(true);
});

test("mutex: a release succeeds although its reply is lost", async () => {
  const { zk, link } = await server.deafClient();
  const lock = await new Mutex(zk, "/releases").acquire();
  link.loseAnswerTo(lock.path);
  await lock.release();
  expect(link.cuts).toBe(1);
  expect(await zk.getChildren("/releases")).toEqual([]);
});

test("mutex: the holder is notified when its session ends", async () => {
  const zk = await server.client();
  const lock = await new Mutex(zk, "/sessions").acquire();
  let begun = (): void => {};
  const working = new Promise<void>((resolve) => (begun = resolve));
  const work = new Mutex(zk, "/sessions-too").run(({ signal }) => {
    begun();
    return new Promise((resolve) => signal.addEventListener("abort", resolve));
  });
  const outcome = expect(work).rejects.toBeInstanceOf(LostError);
  await working;
  await server.expire(zk);
  await outcome;
  expect(lock.held).toBe(false);
  expect(lock.signal.reason).toMatchObject({ name: "LostError", path: lock.path });
  await lock.release();
});

test("mutex: the lock is lost as soon as its client starts to close", async () => {
  const zk = await server.client();
  const lock = await new Mutex(zk, "/closing").acquire();
  const closed = zk.close();
  expect([lock.held, lock.signal.aborted]).toEqual([false, true]);
  await closed;
});

test("mutex: acquire does not succeed if its client is closed meanwhile", async () => {
  const zk = await server.client();
  await zk.create("/late", null, { mode: "ephemeral" });
  // So long ago that a quorum has to confirm the session first.
  const sentAt = { ...now(), monotonic: now().monotonic - 60_000 };
  const holding = SessionLease.of(zk).hold("/late", sentAt, () => {});
  await zk.exists("/late");
  const closed = zk.close();
  expect(await holding).toBe(false);
  await closed;
});

test("mutex: a create whose reply is lost leaves no orphan node, even if the next server has no quorum", () =>
  withLonelyServer(async (world, zk, loseNext) => {
    await zk.create("/lock");
    loseNext();
    const giveUp = AbortSignal.timeout(3000);
    await expect(new Mutex(zk, "/lock").acquire({ signal: giveUp })).rejects.toThrow("aborted due to timeout");
    expect(world.tree("/lock").size).toBe(2);
    await world.until(() => world.tree("/lock").size === 1);
  }));

test("mutex: the holder is notified when its node is deleted", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const zk = await world.connect();
    const lock = await new Mutex(zk, "/vandals").acquire();
    const lost = new Promise((resolve) => lock.signal.addEventListener("abort", resolve));
    await zk.delete(lock.path);
    await lost;
    expect((lock.signal.reason as Error).message).toContain("its node was deleted");
    expect((await new Mutex(zk, "/vandals").acquire()).held).toBe(true);
  }));

test("mutex: a waiter queues again after the queue's nodes are deleted", async () => {
  const [zk, other] = [await server.client(), await server.client()];
  const mutex = new Mutex(zk, "/razed");
  const held = await mutex.acquire();
  const waiting = mutex.acquire();
  const nodes = await childrenCount(other, "/razed", 2);
  const deleteAll = other.transaction();
  for (const name of nodes) deleteAll.delete(`/razed/${name}`);
  await deleteAll.delete("/razed").commit();
  expect((await waiting).token).toBeGreaterThan(held.token);
});

test("mutex: a lock that its holder has lost still blocks all contenders until the holder releases it", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const [zk, other] = [await world.connect({ sessionTimeout: 3000 }), await world.connect({ sessionTimeout: 3000 })];
    const lock = await new Mutex(zk, "/late").acquire();
    for (const name of world.servers) world.crash(name, 1300);
    await world.until(() => lock.signal.aborted);
    expect((lock.signal.reason as Error).message).toContain("others wait until it is released");
    expect(await new Mutex(other, "/late").tryAcquire()).toBe(undefined);
    await zk.transaction().check(lock.path).create("/fenced").commit();
    await lock.release();
    expect((await new Mutex(other, "/late").acquire()).held).toBe(true);
  }));

test("a transaction that checks the lock's node is refused once the lock is released", async () => {
  const zk = await server.client();
  const lock = await new Mutex(zk, "/fences").acquire();
  await zk.transaction().check(lock.path).create("/fenced").commit();
  await lock.release();
  await expect(zk.transaction().check(lock.path).delete("/fenced").commit()).rejects.toMatchObject({ code: "NONODE" });
});

test("mutex: it waits for the nodes of kazoo's Lock and ReadLock, and with the option kazoo names its own alike", async () => {
  const zk = await server.client();
  const lock = await new Mutex(zk, "/kazoo", { kazoo: true }).acquire();
  expect(lock.path).toMatch(/__lock__\d{10}$/);
  expect(await new Mutex(zk, "/kazoo").tryAcquire()).toBeUndefined();
  await lock.release();
  await zk.create("/kazoo/0a1b__rlock__", "", { mode: "ephemeral_sequential" });
  expect(await new Mutex(zk, "/kazoo").tryAcquire()).toBeUndefined();
});
