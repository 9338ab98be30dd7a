/** The tests of the client and the recipes on nodes whose counters run out, for a real server of either kind. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { CREATOR_ALL_ACL, Perms } from "../../core/client/index.ts";
import { connect } from "../../net/connect.ts";
import {
  Counter,
  DoubleBarrier,
  GroupMember,
  Mutex,
  Queue,
  Semaphore,
  Sessions,
  SharedValue,
} from "../../recipes/index.ts";
import { FencedWrites } from "../../recipes/late-writes/fenced-writes.ts";
import { Twins } from "../../recipes/late-writes/twins.ts";
import { LossyProxy } from "../support/lossy-proxy.ts";
import { writeOldData } from "../support/old-data.ts";
import { until } from "../support/until.ts";
import { costOf, times } from "./cost.ts";
import { LOCKS } from "./holders.ts";

const INT_MAX = 2 ** 31 - 1;
const UTF8 = { encoding: "utf8" } as const;
const USED_UP = /used up its sequence numbers, so the element was not added\. Offer to a queue with a new path/;
const VERSIONS = [INT_MAX - 3, -2, -1];
const FULL = { creates: INT_MAX };
const NEARLY_FULL = { creates: INT_MAX - 3 };

const named = (names: string[], end) => names.map((name) => [`/${name}`, end]);
const COUNTERS = Object.fromEntries([
  ...VERSIONS.flatMap((version) => named([`counter${version}`, `value${version}`], { version })),
  ...named(["set", "delete", "replace"], { version: -1 }),
  ...named(
    "watched retried refusing repeating waiting twins group barrier late identities unreadable tried tried/leases".split(
      " ",
    ),
    FULL,
  ),
  ...named([...Object.keys(LOCKS), "Semaphore/locks", "Semaphore/leases", "filling", "shared"], NEARLY_FULL),
  ["/young", {}],
]);

/** `start` serves a data directory, and resolves with `{ port, stop }`. */
export function testOldNodes(start): void {
  const dataDir = fs.mkdtempSync(path.join(tmpdir(), "vivarium-old-nodes-"));
  let server;
  beforeAll(async () => {
    writeOldData(dataDir, { counters: COUNTERS, left: 0, logs: 1, epoch: 0, isMember: false });
    server = await start(dataDir);
  });
  afterAll(async () => {
    await server?.stop();
    fs.rmSync(dataDir, { recursive: true });
  });

  const client = async (port = server.port) => {
    const zk = await connect(`127.0.0.1:${port}`, { reconnectDelayMax: 20 });
    onTestFinished(() => zk.close());
    return zk;
  };
  const sessions = async () => {
    const zk = await client();
    const made = new Sessions(() => zk);
    onTestFinished(() => made.close());
    return made;
  };
  /** `whileAway` runs `work` while the client has no connection. */
  const distantClient = async () => {
    const link = await LossyProxy.to(server.port);
    onTestFinished(() => link.close());
    const zk = await client(link.port);
    const whileAway = async (work) => {
      // The reply shows that earlier reads have set their watches.
      await zk.exists("/");
      link.loseRequest("", true);
      await expect(zk.exists("/")).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
      await work();
      link.loseRequest("no request has this text");
    };
    return { zk, link, whileAway };
  };
  /** As Curator's producer, which does not refuse. */
  const offerAnyway = (zk, queue, element) => zk.create(`${queue}/qn-`, element, { mode: "persistent_sequential" });

  test.each(VERSIONS)("Counter: from version %i, each addition counts once", async (version) => {
    const counters = await times(4, async () => new Counter(await client(), `/counter${version}`));
    const sums = [];
    for (let round = 0; round < 4; round++) sums.push(...(await Promise.all(counters.map((each) => each.add()))));
    expect(new Set(sums).size).toBe(16);
    expect(await counters[0].get()).toBe(16);
  });

  test.each(VERSIONS)("SharedValue: from version %i, no update is lost", async (version) => {
    const values = await times(4, async () => new SharedValue(await sessions(), `/value${version}`, ""));
    const append = (value) => value.update((before) => `${new TextDecoder().decode(before)}x`);
    for (let round = 0; round < 4; round++) await Promise.all(values.map(append));
    await until("all see every update", () => values.every(({ value }) => value.length === 16));
  });

  test.each([
    ["set", (writes, zk) => writes.setData(zk, "mine", -1)],
    ["delete", (writes, zk) => writes.delete(zk, -1)],
    ["replace", (writes, zk) => writes.create(zk, "mine", undefined, { version: -1 })],
  ])("a PersistentNode's %s at version -1 is applied only once", async (name, write) => {
    const zk = await client();
    const writes = new FencedWrites({}, `/${name}`);
    await write(writes, zk);
    if (name === "delete") await zk.create("/delete");
    else expect(await zk.getData(`/${name}`, UTF8)).toMatchObject({ data: "mine" });
    const before = await zk.exists(`/${name}`);
    await expect(write(writes, zk)).rejects.toMatchObject({ code: "BADVERSION" });
    expect(await zk.exists(`/${name}`)).toEqual(before);
  });

  test("watchChildren shows each child of a full parent, also one that is created during a reconnect", async () => {
    const [{ zk, whileAway }, other] = [await distantClient(), await client()];
    const states = zk.watchChildren("/watched");
    const next = async () => (await states.next()).value.children.sort();
    expect(await next()).toEqual([]);
    await other.create("/watched/a");
    expect(await next()).toEqual(["a"]);
    await whileAway(() => other.create("/watched/b"));
    expect(await next()).toEqual(["a", "b"]);
    await states.return();
  });

  test("retry repeats no create under a full parent, but still repeats a delete", async () => {
    const { zk, link } = await distantClient();
    // A write is repeated only if the client has seen the last change of its parent.
    await zk.exists("/retried");
    link.loseAnswerTo("/retried/");
    const created = zk.create(`/retried/once-`, "", { mode: "persistent_sequential", retry: true });
    await expect(created).rejects.toMatchObject({ outcomeUnknown: true });
    const [name] = await zk.getChildren("/retried");
    link.loseRequest("/retried/");
    await zk.delete(`/retried/${name}`, { retry: true });
    expect(link.cuts).toBe(2);
    expect(await zk.getChildren("/retried")).toEqual([]);
  });

  test.each(Object.keys(LOCKS))("%s keeps its limit on holders while the numbers run out", async (name) => {
    const { turn, fits = (names) => names.length < 2 } = LOCKS[name];
    const inside = new Set();
    await times(6, async (index) => {
      const [own, id] = [await sessions(), `holder${index}`];
      for (let round = 0; round < 3; round++) {
        await turn(own, `/${name}`, id, async () => {
          expect(fits([...inside.add(id)])).toBe(true);
          await (await own.current()).sync("/");
          inside.delete(id);
        });
      }
    });
  });

  test("Semaphore: a try gets a free permit although a lease is deleted while it reads their order", async () => {
    const [zk, other] = [await client(), await client()];
    const getChildren = zk.getChildren.bind(zk);
    zk.getChildren = async (parent) => {
      const loser = await other.create(`${parent}/loser-lease-`, "", { mode: "ephemeral_sequential" });
      const names = await getChildren(parent);
      await other.delete(loser);
      return names;
    };
    expect(await new Semaphore(zk, "/tried", 1).tryAcquire()).toMatchObject({ held: true });
  });

  test("a twin that arrives under a full parent during a reconnect is removed", async () => {
    const [{ zk, whileAway }, other] = [await distantClient(), await client()];
    const protection = `_c_${crypto.randomUUID()}-`;
    Twins.expect(zk, "/twins", protection, { kept: undefined, unseen: 1 });
    await whileAway(() => other.create(`/twins/${protection}`, "", { mode: "persistent_sequential" }));
    await until("the twin is removed", async () => (await other.getChildren("/twins")).length === 0, 20_000);
  });

  test("Mutex: a late create under a full parent does not get the name of a released lock, and is removed", async () => {
    const { zk, link } = await distantClient();
    const create2 = zk.create2.bind(zk);
    const sent = [];
    zk.create2 = (...args) => (sent.push(args), create2(...args));
    link.loseRequest("/late/");
    const lock = await new Mutex(zk, "/late").acquire();
    await lock.release();
    expect((await create2(...sent[0])).path).not.toBe(lock.path);
    await until("the twin is removed", async () => (await zk.getChildren("/late")).length === 0, 20_000);
  });

  test("Mutex: under a young parent, a repeated create keeps the name that saved runs of 0.9.0 know", async () => {
    const { zk, link } = await distantClient();
    await zk.create("/new");
    link.loseRequest("/new/");
    expect((await new Mutex(zk, "/new").acquire()).path).toMatch(/^\/new\/_c_.{36}-lock-\d{10}$/);
    expect(link.cuts).toBe(1);
  });

  test("GroupMember lists each member of a full parent, also one that joins during a reconnect", async () => {
    const { zk, whileAway } = await distantClient();
    await using own = new Sessions(() => zk);
    const ann = new GroupMember(own, "/group", "ann");
    const bob = new GroupMember(await sessions(), "/group", "bob");
    await Promise.all([ann.ready(), bob.ready()]);
    await until("ann sees bob", () => ann.members.size === 2);
    await whileAway(async () => new GroupMember(await sessions(), "/group", "cat").ready());
    await until("ann sees cat", () => ann.members.size === 3);
  });

  test("DoubleBarrier: members enter and leave together under a full parent", async () => {
    const barriers = await times(3, async () => new DoubleBarrier(await client(), "/barrier", 3));
    const observer = await client();
    for (let round = 0; round < 2; round++) {
      await Promise.all(barriers.map((each) => each.enter()));
      let left = 0;
      const early = barriers.slice(1).map((each) => each.leave().then(() => left++));
      for (let i = 0; i < 20; i++) await observer.sync("/");
      expect(left).toBe(0);
      await Promise.all([barriers[0].leave(), ...early]);
    }
  });

  test("Queue: an offer to a full queue is refused with the remedy, and leaves no element", async () => {
    const zk = await client();
    await expect(new Queue(zk, "/refusing").offer("x")).rejects.toThrow(USED_UP);
    expect(await zk.getChildren("/refusing")).toEqual([]);
  });

  test("Queue: offers get the last numbers, also another producer's, and takes empty the queue in order", async () => {
    const [mine, theirs] = await times(2, async () => new Queue(await client(), "/filling"));
    await mine.offer("a");
    await theirs.offer("b");
    await theirs.offer("c");
    await expect(mine.offer("d")).rejects.toThrow(USED_UP);
    expect(await times(4, () => theirs.tryTake(UTF8))).toEqual(["a", "b", "c", undefined]);
  });

  test("Queue: of concurrent offers at the end, each is either taken once or refused", async () => {
    const queues = await times(12, async () => new Queue(await client(), "/shared"));
    const outcomes = await Promise.allSettled(queues.map((queue, index) => queue.offer(`${index}`)));
    for (const { reason } of outcomes) if (reason !== undefined) expect(reason.message).toMatch(USED_UP);
    const added = outcomes.flatMap(({ status }, index) => (status === "fulfilled" ? [`${index}`] : []));
    const taken = await Promise.all(queues.map((queue) => queue.tryTake(UTF8)));
    expect(added.length).toBeGreaterThanOrEqual(3);
    expect(taken.filter(Boolean)).toHaveLength(added.length);
    expect(taken).toEqual(expect.arrayContaining(added));
  });

  test("Queue: a slow consumer does not delete a later element with the name of the one that it read", async () => {
    const [slow, zk] = [await client(), await client()];
    const fast = new Queue(zk, "/repeating");
    await offerAnyway(zk, "/repeating", "first");
    const multi = slow.multi.bind(slow);
    const taken = [];
    slow.multi = async (writes) => {
      if (taken.length === 0 && writes.some(({ type }) => type === "delete")) {
        taken.push(await fast.take(UTF8));
        await offerAnyway(zk, "/repeating", "second");
      }
      return multi(writes);
    };
    taken.push(await new Queue(slow, "/repeating").take(UTF8));
    expect(taken).toEqual(["first", "second"]);
  });

  test("Queue: consumers with different identities take from a full queue", async () => {
    await (await client()).create("/identities-receipts");
    for (const user of ["ann", "bob"]) {
      const zk = await client();
      await zk.addAuth("digest", `${user}:secret`);
      await offerAnyway(zk, "/identities", user);
      expect(await new Queue(zk, "/identities", { acl: CREATOR_ALL_ACL }).take(UTF8)).toBe(user);
    }
  });

  test("Queue: a producer that may not read a full queue is refused once a name shows that", async () => {
    const [first, second] = [await client(), await client()];
    await first.setACL("/unreadable", [{ scheme: "world", id: "anyone", perms: Perms.CREATE }]);
    await new Queue(first, "/unreadable").offer("the last");
    for (const zk of [first, second]) await expect(new Queue(zk, "/unreadable").offer("x")).rejects.toThrow(USED_UP);
  });

  test("Queue: a take gets an element that is added to a full queue during a reconnect", async () => {
    const [{ zk, whileAway }, other] = [await distantClient(), await client()];
    const taken = new Queue(zk, "/waiting").take(UTF8);
    await whileAway(() => offerAnyway(other, "/waiting", "late"));
    expect(await taken).toBe("late");
  });

  test("Queue: only the first offer to a young queue reads its counter", async () => {
    const zk = await client();
    await new Queue(zk, "/young").offer("first");
    const cost = costOf(zk);
    for (let i = 0; i < 10; i++) await new Queue(zk, "/young").offer("next");
    expect(cost.requests).toBe(10);
  });
}
