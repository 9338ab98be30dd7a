/** On Apache's servers, a write without a reply may be applied after the client has synced, checked and moved on. */
import { expect, test } from "vitest";
import { READ_ACL_UNSAFE } from "../../core/client/index.ts";
import { Counter, DoubleBarrier, Mutex, PersistentNode, Queue } from "../../recipes/index.ts";
import { REMEMBERED_MAX } from "../../recipes/late-writes/late-nodes.ts";
import { Twins } from "../../recipes/late-writes/twins.ts";
import { fullTest } from "../support/size.ts";
import { LOCKS } from "./holders.ts";
import { SESSION, withLateWrite } from "./late-write.ts";

const REMOVED = ["nodeCreated", "nodeDeleted"];
const dataOf = (world, path) => world.tree(path).get(path)?.data;

test.each(Object.keys(LOCKS))("%s: removes a twin that arrives after the release, and then its watch", (name) =>
  withLateWrite(async ({ world, zk, sessions, stall, arrival }) => {
    await Promise.all([zk.create("/app/locks"), zk.create("/app/leases")]);
    void stall("create2");
    await LOCKS[name].turn(sessions, "/app", "ann", async () => {});
    expect(await arrival()).toEqual(REMOVED);
    expect(world.watches()).toEqual([]);
  }),
);

test.each([false, true])("Mutex: a holder removes the twin and keeps its lock, with retry: %s", (retry) =>
  withLateWrite(
    async ({ zk, stall, arrival }) => {
      void stall("create2");
      const lock = await new Mutex(zk, "/app").acquire();
      expect(await arrival()).toEqual(REMOVED);
      expect(lock.held).toBe(true);
    },
    { retry },
  ),
);

test("Mutex: removes a node that arrives with its parent after an abort", () =>
  withLateWrite(async ({ world, zk, stall, arrival }) => {
    const abort = new AbortController();
    void stall("multi").then(() => abort.abort(new Error("enough")));
    await expect(new Mutex(zk, "/app/lock").acquire({ signal: abort.signal })).rejects.toThrow("enough");
    expect(await arrival()).toContain("nodeCreated");
    expect([...world.tree("/app").keys()].filter((path) => path.startsWith("/app/lock/"))).toEqual([]);
  }));

test("Mutex: a client that waits for a twin does not list a busy lock at each change", () =>
  withLateWrite(async ({ world, zk, other, stall }) => {
    void stall("create2");
    await new Mutex(zk, "/app").run(() => {});
    let listings = 0;
    const getChildren2 = zk.getChildren2.bind(zk);
    zk.getChildren2 = (...args) => (listings++, getChildren2(...args));
    for (const end = world.now + SESSION / 5; world.now < end;) await new Mutex(other, "/app").run(() => {});
    expect(listings).toBeGreaterThan(0);
    expect(listings).toBeLessThanOrEqual(3);
  }));

fullTest("late nodes: a client watches only the latest paths", () =>
  withLateWrite(async ({ world, zk }) => {
    for (let i = 0; i <= REMEMBERED_MAX; i++) Twins.expect(zk, `/app/${i}`, "lost", { kept: undefined, unseen: 1 });
    await world.sleep(SESSION);
    const paths = world.watches().map(({ path }) => path);
    expect(paths).toHaveLength(REMEMBERED_MAX);
    expect(paths).not.toContain("/app/0");
  }),
);

test("Counter: a late addition does not count", () =>
  withLateWrite(async ({ zk, stall, arrival }) => {
    const counter = new Counter(zk, "/app/counter");
    await counter.add();
    void stall("multi");
    await counter.add();
    expect(await arrival()).toEqual([]);
    expect(await counter.add()).toBe(3);
  }));

test("Queue: an offer that has rejected is not applied later", () =>
  withLateWrite(async ({ zk, other, stall, arrival }) => {
    const queue = new Queue(zk, "/app/queue");
    await queue.offer("first");
    await queue.take();
    await other.setACL("/app/queue", READ_ACL_UNSAFE);
    void stall("multi");
    await expect(queue.offer("refused")).rejects.toMatchObject({ code: "NOAUTH", outcomeUnknown: false });
    await other.transaction().delete("/app/queue").create("/app/queue").commit();
    expect(await arrival()).toEqual([]);
    await queue.offer("last");
    expect(await queue.take({ encoding: "utf8" })).toBe("last");
  }));

test("Queue: an offer that is applied just after its retry was refused resolves", () =>
  withLateWrite(async ({ zk, other, stall, arrival }) => {
    const queue = new Queue(zk, "/app/queue");
    await queue.offer("first");
    await other.delete("/app/queue", { recursive: true });
    const struck = stall("multi");
    const offered = queue.offer("once");
    await struck;
    const multi = zk.multi.bind(zk);
    let changes;
    zk.multi = async (writes) => {
      const isFence = writes.every(({ type }) => type === "setData");
      if (isFence) changes ??= await other.create("/app/queue").then(arrival);
      return multi(writes);
    };
    await offered;
    expect(changes).toContain("nodeCreated");
    expect(await other.getChildren("/app/queue")).toHaveLength(1);
  }));

test("DoubleBarrier: a member and its twin count as one", () =>
  withLateWrite(async ({ zk, other }) => {
    const member = `/app/_c_${crypto.randomUUID()}-`;
    for (let i = 0; i < 2; i++) await other.create(member, "", { mode: "ephemeral_sequential" });
    const entering = new DoubleBarrier(zk, "/app", 3).enter({ signal: AbortSignal.timeout(500) });
    await expect(entering).rejects.toMatchObject({ name: "TimeoutError" });
  }));

test("DoubleBarrier: a late write does not open the next round", () =>
  withLateWrite(async ({ world, zk, other, stall, arrival }) => {
    const [mine, theirs] = [zk, other].map((each) => new DoubleBarrier(each, "/app", 2));
    void stall("multi");
    await Promise.all([theirs.enter(), world.sleep(100).then(() => mine.enter())]);
    await Promise.all([theirs.leave(), mine.leave()]);
    const next = theirs.enter();
    await world.sleep(100);
    expect(await arrival()).toEqual([]);
    await Promise.all([next, mine.enter()]);
  }));

test("PersistentNode: late data does not replace newer data", () =>
  withLateWrite(async ({ sessions, stall, arrival }) => {
    const node = new PersistentNode(sessions, "/app/node", "first");
    await node.ready();
    void stall("setData");
    await node.setData("old");
    await node.setData("new");
    expect(await arrival()).toEqual([]);
  }));

test.each([
  ["setData", 0],
  ["setData", 1],
  ["delete", 0],
])("PersistentNode: a late %s for version %i does not change the next node of that name", (method, version) =>
  withLateWrite(async ({ world, sessions, stall, arrival }) => {
    const start = async (data) => {
      const node = new PersistentNode(sessions, "/app/node", data);
      await node.ready();
      if (version > 0) await node.setData(data);
      return node;
    };
    const first = await start("first");
    void stall(method);
    if (method === "setData") await first.setData("old");
    await first.close();
    await start("new");
    expect(await arrival()).toEqual([]);
    expect(dataOf(world, "/app/node")).toBe("new");
  }),
);

test("PersistentNode: a node that may not be written is created after a lost delete", () =>
  withLateWrite(async ({ world, sessions, stall, arrival }) => {
    const first = new PersistentNode(sessions, "/app/node", "first");
    await first.ready();
    void stall("delete");
    await first.close();
    await new PersistentNode(sessions, "/app/node", "new", { acl: READ_ACL_UNSAFE }).ready();
    await arrival();
    expect(dataOf(world, "/app/node")).toBe("new");
  }));

test("PersistentNode: removes a node that arrives after close, but no other node of that name", () =>
  withLateWrite(async ({ world, zk, sessions, stall, arrival }) => {
    void stall("multi");
    const first = new PersistentNode(sessions, "/app/node", "same");
    await first.ready();
    await first.close();
    await zk.create("/app/node", "by hand", { mode: "ephemeral" });
    await world.sleep(SESSION / 5);
    await zk.delete("/app/node");
    const second = new PersistentNode(sessions, "/app/node", "same");
    await second.ready();
    const stat = await zk.exists("/app/node");
    await world.sleep(SESSION / 5);
    expect(await zk.exists("/app/node")).toEqual(stat);
    await second.close();
    expect(await arrival()).toEqual(REMOVED);
    expect(world.watches()).toEqual([]);
  }));

test.each([
  ["create", (zk) => zk.create("/app/node", "same", { mode: "ephemeral" })],
  ["transaction", (zk) => zk.transaction().create("/app/node", "same", { mode: "ephemeral" }).commit()],
])("PersistentNode: spares the node of the application's own %s, even with the same data", (_, create) =>
  withLateWrite(async ({ world, zk, sessions, stall, arrival }) => {
    void stall("multi");
    const node = new PersistentNode(sessions, "/app/node", "same");
    await node.ready();
    await node.close();
    await create(zk);
    await arrival();
    expect(dataOf(world, "/app/node")).toBe("same");
  }),
);

test("PersistentNode: writes and closes while another client keeps changing its node", () =>
  withLateWrite(async ({ world, zk, other, sessions }) => {
    const node = new PersistentNode(sessions, "/app/node", "");
    await node.ready();
    world.strike({ kind: "slow", from: "test", to: zk.server.split(":")[0], by: 30, lasts: 20_000 });
    const writer = setInterval(() => void other.setData("/app/node", "").catch(() => {}), 20);
    const signal = AbortSignal.timeout(SESSION);
    await node.setData("new", { signal });
    await node.close({ signal });
    clearInterval(writer);
    expect(dataOf(world, "/app/node")).toBeUndefined();
  }));

test("late nodes: a busy path is listed ever more rarely", () =>
  withLateWrite(async ({ world, zk, other }) => {
    let listings = 0;
    const getChildren2 = zk.getChildren2.bind(zk);
    zk.getChildren2 = (...args) => (listings++, getChildren2(...args));
    Twins.expect(zk, "/app", "lost", { kept: undefined, unseen: 1 });
    for (let i = 0; i < 100; i++) await Promise.all([other.create(`/app/${i}`), world.sleep(SESSION / 10)]);
    expect(listings).toBeLessThan(40);
  }));

test("PersistentNode: corrects the data if an older create takes the place of its deleted node", () =>
  withLateWrite(async ({ world, zk, sessions }) => {
    await new PersistentNode(sessions, "/app/node", "new").ready();
    await zk.transaction().delete("/app/node").create("/app/node", "old", { mode: "ephemeral" }).commit();
    await world.sleep(200);
    expect(dataOf(world, "/app/node")).toBe("new");
  }));
