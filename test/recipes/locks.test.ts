import { expect, test } from "vitest";
import { ReadWriteLock, Semaphore } from "../../recipes/index.ts";
import { contendersOf } from "../../recipes/contention/listing.ts";
import { contendersIn, hasTurn } from "../../recipes/contention/wait-queue.ts";
import { childrenCount, TestServer } from "./server.ts";

const server = new TestServer();

test("read-write lock: readers share, a writer is exclusive, and later contenders wait for a writer", async () => {
  const zk = await server.client();
  const lock = new ReadWriteLock(zk, "/shelf");
  const readers = await Promise.all([lock.read.acquire(), lock.read.acquire()]);
  expect(await lock.write.tryAcquire()).toBe(undefined);
  const order: string[] = [];
  const write = lock.write.run(() => void order.push("write"));
  await childrenCount(zk, "/shelf", 3);
  const read = lock.read.run(() => void order.push("read"));
  await childrenCount(zk, "/shelf", 4);
  await readers[0]!.release();
  expect(order).toEqual([]);
  await readers[1]!.release();
  await Promise.all([write, read]);
  expect(order).toEqual(["write", "read"]);
});

test("read-write lock: a reader joins the holders when the node of the writer before it is deleted", async () => {
  const zk = await server.client();
  const lock = new ReadWriteLock(zk, "/skipped");
  const held = await lock.read.acquire();
  const [write, read] = [lock.write.acquire(), lock.read.acquire()];
  const names = await childrenCount(zk, "/skipped", 3);
  await zk.sync("/");
  await zk.delete(`/skipped/${names.find((name) => name.includes("WRIT"))}`);
  await Promise.all([await read, held].map((each) => each.release()));
  expect((await write).held).toBe(true);
});

test("a semaphore grants at most its permits, and a released one goes to the longest waiter", async () => {
  const zk = await server.client();
  const semaphore = new Semaphore(zk, "/seats", 2);
  const [first] = await Promise.all([semaphore.acquire(), semaphore.acquire()]);
  const giveUp = new AbortController();
  const impatient = semaphore.acquire({ signal: giveUp.signal });
  await childrenCount(zk, "/seats/leases", 3);
  const patient = semaphore.acquire();
  await childrenCount(zk, "/seats/locks", 2);
  giveUp.abort(new Error("no seat"));
  await expect(impatient).rejects.toThrow("no seat");
  await first.release();
  expect((await patient).token).toBeGreaterThan(first.token);
  expect(await zk.getChildren("/seats/leases")).toHaveLength(2);
});

test("a semaphore continues after the next waiter's node is deleted", async () => {
  const zk = await server.client();
  const semaphore = new Semaphore(zk, "/gate", 1);
  const held = await semaphore.acquire();
  const waiting = [semaphore.acquire()];
  await childrenCount(zk, "/gate/leases", 2);
  const [next] = await childrenCount(zk, "/gate/locks", 1);
  waiting.push(semaphore.acquire());
  await childrenCount(zk, "/gate/locks", 2);
  await zk.delete(`/gate/locks/${next}`);
  // The waiter behind it has taken over, and created the third lease.
  for await (const leases of zk.watchChildren("/gate/leases")) if (leases!.stat.cversion >= 3) break;
  await held.release();
  await Promise.all(waiting.map(async (permit) => (await permit).release()));
});

test("a semaphore continues after all its leases are deleted", async () => {
  const zk = await server.client();
  const semaphore = new Semaphore(zk, "/cleared", 1);
  const held = await semaphore.acquire();
  const waiting = semaphore.acquire();
  const clearing = zk.transaction();
  for (const name of await childrenCount(zk, "/cleared/leases", 2)) clearing.delete(`/cleared/leases/${name}`);
  await clearing.delete("/cleared/leases").commit();
  expect((await waiting).token).toBeGreaterThan(held.token);
});

test("a semaphore grants no permit for a lease that is deleted as soon as it is created", async () => {
  const zk = await server.client();
  const semaphore = new Semaphore(zk, "/revoked", 2);
  await semaphore.acquire();
  const create2 = zk.create2.bind(zk);
  zk.create2 = async (...args) => {
    const created = await create2(...args);
    if (created.path.endsWith("lease-0000000001")) await zk.delete(created.path);
    return created;
  };
  expect((await semaphore.acquire()).path).toMatch(/lease-0000000002$/);
});

test("a semaphore refuses an invalid number of permits", async () => {
  const zk = await server.client();
  expect(() => new Semaphore(zk, "/none", 0)).toThrow("permits must be a positive integer, not 0");
});

test("lock contenders are ordered by arrival across sequence overflow, and unrelated nodes are ignored", () => {
  const names = [
    "b-lock--2147483648",
    "a-lock-2147483647",
    "c-lock--2147483647",
    "lock-",
    "readme",
    "d-lock-2147483646",
  ];
  expect(contendersOf(names, ["lock-"]).map(({ name }) => name[0])).toEqual(["d", "a", "b", "c"]);
});

test("lock contenders are ordered by czxid if the server's sequence stays at 2147483647", async () => {
  const zk = await server.client();
  await zk.create("/worn");
  const stand = (name: string): Promise<string> => zk.create(`/worn/${name}`, null, { mode: "ephemeral" });
  // The first of them came while the create before it was under way at Apache's leader.
  const holder = await stand("a-lock--2147483648");
  const next = await stand("b-lock-2147483647");
  const queue = { parent: "/worn", prefixes: ["lock-"] };
  expect((await contendersIn(zk, queue)).map(({ name }) => `/worn/${name}`)).toEqual([holder, next]);
  expect([await hasTurn(zk, queue, holder), await hasTurn(zk, queue, next)]).toEqual([true, false]);
});
