import { expect, test } from "vitest";
import { Perms, READ_ACL_UNSAFE } from "../../core/client/index.ts";
import type { ZooKeeper, ZooKeeperError } from "../../core/client/index.ts";
import { open } from "../../net/client/client.ts";
import {
  GroupMember,
  LeaderLatch,
  PersistentNode,
  RegisteredService,
  Services,
  Sessions,
  SharedValue,
  TreeCache,
} from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { childrenCount, TestServer } from "./server.ts";
import { fullTest } from "../support/size.ts";

const server = new TestServer();
const sessions = (): Sessions => server.sessions();
const text = (data: Uint8Array | null | undefined): string | undefined =>
  (data && new TextDecoder().decode(data)) || undefined;

/** Resolves when `holds` is true. It is evaluated at each call of `changed`. */
function condition(holds: () => boolean): { readonly changed: () => void; readonly met: Promise<void> } {
  let meet = (): void => {};
  const met = new Promise<void>((resolve) => (meet = resolve));
  return { met, changed: () => holds() && meet() };
}

test("a PersistentNode is recreated after a session expiry or a deletion, and removed on close", async () => {
  const own = sessions();
  const witness = await server.client();
  const node = new PersistentNode(own, "/here/i/am", "one");
  await node.ready();
  const { stat } = await witness.getData("/here/i/am");
  await server.expire(await own.current());
  let found = stat;
  while (found.ephemeralOwner === stat.ephemeralOwner) {
    await childrenCount(witness, "/here/i", 1);
    found = (await witness.exists("/here/i/am")) ?? stat;
  }
  await node.setData("two");
  expect(text((await witness.getData("/here/i/am")).data)).toBe("two");
  const back = condition(() => true);
  const deleted = witness.delete("/here/i/am");
  await deleted;
  while ((await witness.exists("/here/i/am", { watch: back.changed })) === null) await back.met;
  await node.close();
  expect(await witness.getChildren("/here/i")).toEqual([]);
  await expect(node.ready()).rejects.toThrow("/here/i/am is closed");
  await expect(node.setData("three")).rejects.toThrow("/here/i/am is closed");
});

test("closing a PersistentNode twice deletes it only once", async () => {
  const own = sessions();
  const first = new PersistentNode(own, "/twice", "first");
  await first.ready();
  await first.close();
  const second = new PersistentNode(own, "/twice", "second");
  await second.ready();
  const zk = await own.current();
  const stat = await zk.exists("/twice");
  await first.close();
  expect(await zk.exists("/twice")).toEqual(stat);
  await second.close();
});

test("a PersistentNode that stopped after an error is still removed on close", async () => {
  const own = sessions();
  const node = new PersistentNode(own, "/refused", "first");
  await node.ready();
  await (await own.current()).setACL("/refused", [{ perms: 1, scheme: "world", id: "anyone" }]);
  const refused = { code: "NOAUTH" };
  await expect(node.setData("other")).rejects.toMatchObject(refused);
  await expect(node.close()).rejects.toMatchObject(refused);
  expect(await (await own.current()).exists("/refused")).toBe(null);
});

test("a PersistentNode does not adopt an existing non-ephemeral node, even if its client never connected", async () => {
  const witness = await server.client();
  await witness.create("/precious", "theirs");
  const found = condition(() => true);
  let opened = 0;
  const own = new Sessions((carried) => {
    if (++opened === 1) return Promise.resolve(open("127.0.0.1:1", { connectTimeout: 1 }));
    found.changed();
    return server.client(carried);
  });
  const node = new PersistentNode(own, "/precious", "mine");
  await found.met;
  await own.current();
  await node.close();
  expect(text((await witness.getData("/precious")).data)).toBe("theirs");
});

test("a PersistentNode that is closed while another session owns its name leaves no watch behind", async () => {
  const zk = await server.client();
  await zk.create("/occupied", "theirs", { mode: "ephemeral" });
  const watched = condition(() => true);
  const other = await server.client();
  const exists = other.exists.bind(other);
  other.exists = async (...args): ReturnType<typeof exists> => {
    const stat = await exists(...args);
    watched.changed();
    return stat;
  };
  const node = new PersistentNode(new Sessions(() => Promise.resolve(other)), "/occupied", "mine");
  await watched.met;
  await node.close();
  await expect(other.removeAllWatches("/occupied")).rejects.toMatchObject({ code: "NOWATCHER" });
});

test("closing a PersistentNode deletes its znode, although servers still hold the session that owns it", () =>
  simulate({ runs: 1, faults: [], faultPeriod: 10_000 }, async (world) => {
    const own = new Sessions((carried) => world.connect(carried));
    const node = new PersistentNode(own, "/ann", "here");
    await node.ready();
    const zk = await own.current();
    // The client gives its session up, and servers that come back go on with it.
    for (const name of world.servers) world.crash(name, 4000);
    await world.until(() => zk.state === "expired");
    await node.close();
    await world.until(() => world.leader !== undefined);
    expect(world.tree("/ann").size).toBe(0);
  }));

test("a PersistentNode recreates its znode when the ensemble has a quorum again", () =>
  simulate({ runs: 1, faults: [], config: { readOnlyModeEnabled: true } }, async (world) => {
    const own = new Sessions((carried) => world.connect({ readOnly: true, hosts: "server1:2181", ...carried }));
    const node = new PersistentNode(own, "/ann", "here");
    await node.ready();
    const zk = await own.current();
    world.partition([["server1", "test"], world.servers.filter((name) => name !== "server1")], 10_000);
    await world.until(() => zk.state === "expired");
    await node.ready();
    expect(world.tree("/ann").size).toBe(1);
  }));

test("closing a PersistentNode deletes its znode, although its client began on a read-only server", () =>
  simulate(
    { runs: 1, faults: [], faultPeriod: 10_000, target: "vivarium", config: { readOnlyModeEnabled: true } },
    async (world) => {
      world.partition([["server1", "test"], world.servers.filter((name) => name !== "server1")], 6000);
      const own = new Sessions((carried) => world.connect({ readOnly: true, hosts: "server1:2181", ...carried }));
      expect((await own.current()).state).toBe("connectedReadOnly");
      const node = new PersistentNode(own, "/ann", "here");
      await node.ready();
      await node.close();
      expect(world.tree("/ann").size).toBe(0);
    },
  ));

test("a PersistentNode's error rejects its waiters if there is no error handler", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const told: string[] = [];
    const ann = world.process(
      "ann",
      async ({ connect, run, sleep }) => {
        // It ended by the error.
        if (run > 1) return;
        const zk = await connect();
        await zk.create("/theirs", null, { acl: READ_ACL_UNSAFE });
        const node = new PersistentNode(new Sessions(connect), "/theirs/ann", "here");
        await node.ready().catch((error: ZooKeeperError) => told.push(error.code));
        await sleep(10_000);
      },
      { restartAfter: 10 },
    );
    await ann.done;
    expect(told).toEqual(["NOAUTH"]);
  }));

test("a PersistentNode copies the caller's data", async () => {
  const own = sessions();
  const buffer = new TextEncoder().encode("mine");
  const [node, value] = [new PersistentNode(own, "/copy", buffer), new SharedValue(own, "/copy-too", buffer)];
  buffer.fill(0);
  await node.ready();
  expect(text((await (await own.current()).getData("/copy")).data)).toBe("mine");
  expect(text(await value.ready())).toBe("mine");
});

test("a PersistentNode that waits for its name does not reread it on every setData", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const other = await world.connect();
    await other.create("/taken", "theirs", { mode: "ephemeral" });
    const own = new Sessions(() => world.connect());
    const zk = await own.current();
    let looks = 0;
    const exists = zk.exists.bind(zk);
    zk.exists = (...args): ReturnType<typeof exists> => {
      looks++;
      return exists(...args);
    };
    const node = new PersistentNode(own, "/taken", "0");
    for (let i = 1; i <= 20; i++) {
      void node.setData(`${i}`);
      await world.sleep(50);
    }
    expect(looks).toBeLessThan(4);
    await other.close();
    await node.ready();
    expect(text((await zk.getData("/taken")).data)).toBe("20");
  }));

test("a PersistentNode waits until the session that owns its name has ended", async () => {
  const other = await server.client();
  await other.create("/taken", "theirs", { mode: "ephemeral" });
  const node = new PersistentNode(sessions(), "/taken", "mine");
  const ready = node.ready();
  const giveUp = AbortSignal.abort(new Error("not yet"));
  await expect(node.ready({ signal: giveUp })).rejects.toThrow("not yet");
  await other.close();
  await ready;
  expect(text((await (await server.client()).getData("/taken")).data)).toBe("mine");
});

test("a tree cache reflects nodes that are created, changed, deleted and created again", async () => {
  const zk = await server.client();
  await zk.create("/tree", "root");
  await zk.create("/tree/a", "1");
  const seen: string[] = [];
  const done = condition(() => seen.at(-1) === "/tree/a=3");
  const cache = new TreeCache(sessions(), "/tree", {
    onChange(path, node) {
      seen.push(`${path}=${text(node?.data)}`);
      done.changed();
    },
  });
  await cache.ready();
  expect([...cache.nodes.keys()]).toEqual(["/tree", "/tree/a"]);
  await zk.setData("/tree/a", "2");
  await zk.create("/tree/b");
  await zk.create("/tree/b/c", "deep");
  await zk.delete("/tree/a");
  await zk.create("/tree/a", "3");
  await done.met;
  expect(cache.children("/tree").sort((a, b) => (a < b ? -1 : 1))).toEqual(["a", "b"]);
  expect(text(cache.get("/tree/b/c")?.data)).toBe("deep");
  await cache.close();
  await expect(cache.ready()).resolves.toBe(undefined);
});

test("a tree cache omits the descendants of an unreadable node, even when they change", async () => {
  const zk = await server.client();
  await zk.create("/partly");
  await zk.create("/partly/hidden");
  await zk.create("/partly/hidden/open", "1");
  await zk.setACL("/partly/hidden", [{ perms: Perms.CREATE, scheme: "world", id: "anyone" }]);
  const done = condition(() => cache.get("/partly/last") !== undefined);
  const cache = new TreeCache(sessions(), "/partly", { onChange: done.changed });
  await cache.ready();
  await zk.setData("/partly/hidden/open", "2");
  await zk.create("/partly/hidden/new");
  await zk.create("/partly/last");
  await done.met;
  await cache.ready();
  expect([...cache.nodes.keys()]).toEqual(["/partly", "/partly/last"]);
  expect(cache.children("/partly/hidden")).toEqual([]);
  await cache.close();
});

fullTest("a tree cache of many nodes finishes reloading within one session", async () => {
  const zk = await server.client();
  await zk.create("/large");
  for (let first = 0; first < 30_000; first += 1000) {
    const paths = Array.from({ length: 1000 }, (_, index) => `/large/node-${first + index}`);
    await zk.multi(paths.map((path) => ({ type: "create", path })));
  }
  const own = server.sessions({ sessionTimeout: 1000 });
  const followed = condition(() => cache.get("/large/last") !== undefined);
  const cache = new TreeCache(own, "/large", { onChange: followed.changed });
  await cache.ready();
  await server.expire(await own.current());
  await zk.create("/large/last");
  await followed.met;
  await cache.ready();
  expect(cache.nodes.size).toBe(30_002);
  await cache.close();
});

test("an error thrown by a cache listener is reported, and does not stop the cache", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const zk = await world.connect();
    await zk.create("/a");
    const told: unknown[] = [];
    const cache = new TreeCache(new Sessions(() => Promise.resolve(zk)), "/a", {
      onChange(path) {
        throw new Error(path);
      },
      onError: (error) => told.push((error as Error).message),
    });
    await cache.ready();
    for (const path of ["/a/b", "/a/c"]) {
      await zk.create(path);
      await world.sleep(100);
    }
    expect(told).toEqual(["/a", "/a/b", "/a/c"]);
  }));

test("each member of a group sees the others join and leave", async () => {
  const one = new GroupMember(sessions(), "/group", "one", "first");
  expect([...one.members.keys()]).toEqual(["one"]);
  await one.ready();
  const said: string[] = [];
  let leaving = false;
  const together = condition(() => said.at(-1) === "one: first, two: second");
  const alone = condition(() => leaving && said.at(-1) === "two: second");
  const two = new GroupMember(sessions(), "/group", "two", "second", {
    onChange(members) {
      const all = Array.from(members, ([id, data]) => `${id}: ${text(data)}`).sort((a, b) => (a < b ? -1 : 1));
      said.push(all.join(", "));
      together.changed();
      alone.changed();
    },
  });
  await Promise.all([two.ready(), together.met]);
  leaving = true;
  await one.close();
  await alone.met;
  expect([...two.members.keys()]).toEqual(["two"]);
  await two.close();
});

test("service discovery finds instances by name, with their registered fields", async () => {
  const own = sessions();
  const web = new RegisteredService(own, "/services", {
    name: "web",
    address: "10.0.0.1",
    port: 80,
    sslPort: undefined,
    payload: { zone: 1 },
  });
  await web.ready();
  await (await own.current()).create("/services/web/note", "not an instance");
  const gone = condition(() => services.instances("web").length === 0);
  const services: Services = new Services(sessions(), "/services", { onChange: gone.changed });
  await services.ready();
  expect([services.names, services.instances("web"), services.instances("mail")]).toEqual([
    ["web"],
    [web.instance],
    [],
  ]);
  await web.close();
  await gone.met;
  await services.close();
});

test("a shared value reaches every client, and no concurrent update is lost", async () => {
  const seen: string[] = [];
  const six = condition(() => seen.at(-1) === "6");
  const values = [1, 2, 3].map(() => new SharedValue(sessions(), "/config/value", "0"));
  const watcher = new SharedValue(sessions(), "/config/value", "0", {
    onChange(value) {
      seen.push(text(value)!);
      six.changed();
    },
  });
  expect(text(await watcher.ready())).toBe("0");
  const add = (value: Uint8Array): string => String(Number(text(value)) + 1);
  await Promise.all([...values, ...values].map((value) => value.update(add)));
  await six.met;
  await values[0]!.set("done");
  expect(text((await (await server.client()).getData("/config/value")).data)).toBe("done");
  await Promise.all([watcher, ...values].map((value) => value.close()));
});

test("a shared value never goes back to an older one, even at a read-only server", () =>
  simulate({ runs: 1, faults: [], faultPeriod: 30_000, config: { readOnlyModeEnabled: true } }, async (world) => {
    const seen: (string | undefined)[] = [];
    const options = { readOnly: true, connectTimeout: 2000, sessionTimeout: 1000 };
    const own = new Sessions((carried) => world.connect({ ...options, ...carried }));
    const value = new SharedValue(own, "/value", "1", { onChange: (bytes) => seen.push(text(bytes)) });
    await value.ready();
    const others = world.servers.filter((name) => name !== "server1");
    world.partition([["server1"], others], 20_000);
    await value.set("2");
    await world.until(() => seen.length === 2);
    world.partition([["test"], others], 20_000);
    await world.sleep(10_000);
    world.heal();
    await value.set("3");
    await world.until(() => seen.length > 2);
    expect(seen).toEqual(["1", "2", "3"]);
  }));

test("closing a Sessions provider stops the recipes that use it, and rejects their waiters", async () => {
  const rival = new LeaderLatch(sessions(), "/ends/latch");
  await rival.elected();
  const other = await server.client();
  await other.create("/ends/node", null, { mode: "ephemeral" });
  const own = sessions();
  const [latch, node] = [new LeaderLatch(own, "/ends/latch"), new PersistentNode(own, "/ends/node", "")];
  const told = [
    expect(latch.elected()).rejects.toThrow("the sessions are closed"),
    expect(node.ready()).rejects.toThrow("the sessions are closed"),
  ];
  await childrenCount(other, "/ends/latch", 2);
  await own.close();
  await Promise.all(told);
  await Promise.all([latch.close(), node.close(), rival.close()]);
});

test("a recipe that needs a Sessions provider throws if it is given a plain client", async () => {
  const zk = (await server.client()) as unknown as Sessions;
  expect(() => new LeaderLatch(zk, "/latch")).toThrow("new Sessions(() => connect(hosts))");
  expect(() => new PersistentNode(zk, "/node", "")).toThrow("new Sessions(() => connect(hosts))");
  await (zk as unknown as ZooKeeper).close();
});
