/** `create` and `delete` with `recursive`. */
import { beforeEach, expect, test } from "vitest";
import {
  CREATOR_ALL_ACL,
  isZooKeeperError,
  OPEN_ACL_UNSAFE,
  Perms,
  READ_ACL_UNSAFE,
} from "../../../core/client/index.ts";
import type { Acl, ZooKeeper } from "../../../core/client/index.ts";
import { connect } from "../../../net/client/client.ts";
import { simulate } from "../../../testing/index.ts";
import { TestServer } from "../../recipes/server.ts";
import { warningsOf } from "../../support/warnings.ts";

const server = new TestServer();
const recursive = true;
const anyone = (perms: number): Acl[] => [{ scheme: "world", id: "anyone", perms }];

let zk: ZooKeeper;
beforeEach(async () => void (zk = await server.client()));

async function plant(zk: ZooKeeper, root: string, children: number, name = "n"): Promise<void> {
  await zk.create(`${root}/deep/er/still`, "", { recursive });
  await Promise.all(Array.from({ length: children }, (_, i) => zk.create(`${root}/${name}${i}`)));
}

test("create: parents are empty and persistent, whatever the node's mode", async () => {
  const modes = [
    { mode: "ephemeral" },
    { mode: "ephemeral_sequential" },
    { mode: "container" },
    { ttl: 60_000 },
  ] as const;
  const owner = await server.client();
  const made = await Promise.all(modes.map((mode, i) => owner.create2(`/modes/${i}/n`, "x", { ...mode, recursive })));
  expect(made.map(({ path }) => path)).toEqual(["/modes/0/n", "/modes/1/n0000000000", "/modes/2/n", "/modes/3/n"]);
  expect(made.map(({ stat }) => stat.ephemeralOwner === owner.session.id)).toEqual([true, true, false, false]);
  expect(await zk.create("/modes/q/", "", { mode: "persistent_sequential", recursive })).toBe("/modes/q/0000000000");
  for (const mode of [{ mode: "ephemeral_sequential" }, { mode: "persistent_sequential", ttl: 60_000 }] as const)
    expect(await zk.create("/modes/q/", "", { ...mode, recursive })).toMatch(/^\/modes\/q\/\d{10}$/);
  await owner.close();
  expect(await zk.getData("/modes/0")).toMatchObject({ data: null, stat: { ephemeralOwner: 0n, numChildren: 0 } });
  await expect(zk.create("/modes/2/n", "", { recursive })).rejects.toMatchObject({ code: "NODEEXISTS" });
});

test("create: the data is that of the call, and bad arguments create no parent", async () => {
  const data = Buffer.from("first");
  const created = zk.create("/copied/n", data, { recursive });
  data.fill(0);
  expect((await zk.getData(await created, { encoding: "utf8" })).data).toBe("first");
  await expect(zk.create("/bad/n", "", { recursive, ttl: -1 })).rejects.toMatchObject({ code: "BADARGUMENTS" });
  await expect(zk.create("/bad/n", "", { recursive, signal: AbortSignal.abort("stop") })).rejects.toBe("stop");
  expect(await zk.exists("/bad")).toBeNull();
});

test("create: parents get parentAcl or else the node's ACL, and an error names the parent", async () => {
  const zk = await server.client({ auth: [{ scheme: "digest", auth: "ann:secret" }] });
  await zk.create("/private/a/n", "", { recursive, acl: CREATOR_ALL_ACL });
  expect((await zk.getACL("/private")).acl).toMatchObject([{ scheme: "digest" }]);
  await expect(zk.create("/fixed/a/n", "", { recursive, acl: READ_ACL_UNSAFE })).rejects.toThrow(
    "NOAUTH for /fixed/a/n: its parent /fixed/a cannot be created; new parents get parentAcl",
  );
  await zk.create("/fixed/a/n", "", { recursive, acl: READ_ACL_UNSAFE, parentAcl: OPEN_ACL_UNSAFE });
  await expect(zk.create("/fixed/a/n/b/c", "", { recursive })).rejects.toThrow(/^NOAUTH.* cannot be created$/);
  await zk.create("/dropbox", "", { acl: anyone(Perms.CREATE) });
  await zk.create("/dropbox/a/n", "", { recursive });
  await zk.create("/mortal", "", { mode: "ephemeral" });
  await expect(zk.create("/mortal/a/n", "", { recursive })).rejects.toMatchObject({ code: "NOCHILDRENFOREPHEMERALS" });
});

test("a chroot is created and deleted like any node, but its own parents are out of reach", async () => {
  await using app = await connect(`${server.hosts}/app`);
  for (const chroot of ["", "/app"]) await app.updateServerList(server.hosts + chroot);
  expect(await app.create("/a/b", "", { recursive })).toBe("/a/b");
  expect(await zk.getChildren("/app/a")).toEqual(["b"]);
  await app.create("/zookeeper/quota", "", { recursive });
  await app.delete("/zookeeper", { recursive });
  await app.delete("/", { recursive });
  expect(await zk.exists("/app")).toBeNull();
  await using nested = await connect(`${server.hosts}/no/app`);
  await expect(nested.create("/a/b", "", { recursive })).rejects.toThrow("the parent of the chroot does not exist");
});

test("delete: nothing is deleted if the node is ZooKeeper's, protected, or has another version", async () => {
  await plant(zk, "/guarded/tree", 2);
  const count = await zk.getAllChildrenNumber("/");
  for (const path of ["/", "/zookeeper", "/zookeeper/quota", "/guarded/"])
    await expect(zk.delete(path, { recursive })).rejects.toMatchObject({ code: "BADARGUMENTS", path });
  const inside = await server.client({}, `${server.hosts}/zookeeper`);
  for (const path of ["/", "/quota"]) await expect(inside.delete(path, { recursive })).rejects.toThrow("belongs to");
  await expect(zk.delete("/missing", { recursive })).rejects.toMatchObject({ code: "NONODE" });
  await expect(zk.delete("/guarded/tree", { recursive, version: 1 })).rejects.toMatchObject({ code: "BADVERSION" });
  await zk.setACL("/guarded", anyone(Perms.ALL & ~Perms.DELETE));
  await expect(zk.delete("/guarded/tree", { recursive })).rejects.toMatchObject({ code: "NOAUTH" });
  expect(await zk.getAllChildrenNumber("/")).toBe(count);
});

test('delete: the text "false" as recursive deletes no subtree, and warns', async () => {
  await plant(zk, "/kept", 0);
  const warnings = await warningsOf(() =>
    expect(zk.delete("/kept", { recursive: "false" as never })).rejects.toMatchObject({ code: "NOTEMPTY" }),
  );
  expect(warnings).toEqual([expect.stringContaining('ignores the option "recursive"')]);
  expect(await zk.getAllChildrenNumber("/kept")).toBe(3);
});

test("delete: a version that changes on the way stops it", async () => {
  const { zk, link } = await server.deafClient();
  await plant(zk, "/versioned", 2);
  const other = await server.client();
  link.loseRequest("/versioned/deep/er");
  const stop = zk.onState(() => void other.setData("/versioned", "changed").then(stop));
  await expect(zk.delete("/versioned", { recursive, version: 0 })).rejects.toMatchObject({ code: "BADVERSION" });
  expect(await zk.getAllChildrenNumber("/versioned")).toBe(5);
});

test("delete: an unreadable node is deleted unless it has children", async () => {
  const acl = anyone(Perms.CREATE | Perms.DELETE);
  await zk.create("/hidden/leaf", "", { recursive, acl, parentAcl: OPEN_ACL_UNSAFE });
  await zk.create("/hidden/leaf/child");
  for (const path of ["/hidden", "/hidden/leaf"])
    await expect(zk.delete(path, { recursive })).rejects.toMatchObject({ code: "NOAUTH", path: "/hidden/leaf" });
  await zk.delete("/hidden/leaf/child");
  await zk.delete("/hidden", { recursive });
  expect(await zk.exists("/hidden")).toBeNull();
});

test("delete: a descendant that its parent's ACL protects is named in the error", async () => {
  await plant(zk, "/partly", 0);
  await zk.setACL("/partly/deep/er", READ_ACL_UNSAFE);
  await expect(zk.delete("/partly", { recursive })).rejects.toThrow(/^NOAUTH for \/partly\/deep\/er\/still: the node/);
});

test("delete: a subtree that takes many requests is deleted, and a signal stops that", async () => {
  await plant(zk, "/large", 600, "n".repeat(200));
  const stop = new AbortController();
  await zk.exists("/large/deep/er/still", { watch: () => stop.abort("enough") });
  await expect(zk.delete("/large", { recursive, signal: stop.signal })).rejects.toBe("enough");
  expect(await zk.getAllChildrenNumber("/large")).toBeGreaterThan(50);
  await (await server.client({ requestBytesMax: 10_000 })).delete("/large", { recursive });
  expect(await zk.exists("/large")).toBeNull();
});

const QUIET = { runs: 1, faults: [] };

test.for([1, 2, 3])("create: after the reply to write %i is lost, there is exactly one node", (nth) =>
  simulate(QUIET, async (world) => {
    const ann = world.process("ann", async ({ connect }) => {
      const zk = await connect({ retry: true });
      await zk.sync("/");
      world.loseReply("ann", nth);
      return zk.create("/a/b/n", "", { recursive, mode: "persistent_sequential" }).catch((error: unknown) => error);
    });
    // The third write is the node's own, which only its caller can recognize.
    if (nth === 3) expect(await ann.done).toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: true });
    else expect(await ann.done).toBe("/a/b/n0000000000");
    expect([...world.tree("/a").keys()]).toEqual(["/a", "/a/b", "/a/b/n0000000000"]);
  }),
);

test.for([1, 2, 3])("delete: after the reply to write %i is lost, it succeeds and spares a new node", (nth) =>
  simulate(QUIET, async (world) => {
    const zk = await world.connect();
    await plant(zk, "/t", 2);
    const again = new Promise((watch) => void zk.exists("/t", { watch })).then(() => zk.create("/t", "new"));
    const ann = world.process("ann", async ({ connect }) => {
      const own = await connect();
      world.loseReply("ann", nth);
      // Paused while it is disconnected, so that the new node exists by its next request.
      own.onState((state) => state === "connecting" && world.pause("ann", 300));
      await own.delete("/t", { recursive });
      await plant(own, "/not-created-again", 2);
      world.loseReply("ann", nth);
      await own.delete("/not-created-again", { recursive });
    });
    await Promise.all([ann.done, again]);
    await zk.sync("/");
    expect(await zk.getData("/t", { encoding: "utf8" })).toMatchObject({ data: "new", stat: { numChildren: 0 } });
  }),
);

test("concurrent creators and deleters of one subtree all succeed, also under faults", () =>
  simulate({ runs: 4, faults: ["cut", "crash"] }, async (world) => {
    /** Resolves with whether the call succeeded. */
    const attempt = (call: Promise<unknown>, ...allowed: "NONODE"[]): Promise<boolean> =>
      call.then(
        () => true,
        (error: unknown) => {
          if (isZooKeeperError(error, "SESSIONEXPIRED", ...allowed)) return false;
          if (isZooKeeperError(error) && error.outcomeUnknown) return false;
          throw error;
        },
      );
    const workers = ["ann", "bob", "cy", "dee"].map((name, i) =>
      world.process(name, async ({ connect, sleep, random }) => {
        const zk = await connect({ retry: true });
        let succeeded = 0;
        for (let round = 0; round < 8; round++) {
          const done = await (i < 2
            ? attempt(zk.create(`/r/s/t/${name}-`, "", { recursive, mode: "persistent_sequential" }))
            : attempt(zk.delete("/r", { recursive }), "NONODE"));
          if (done) succeeded++;
          await sleep(random() * 10);
        }
        return succeeded;
      }),
    );
    const [created] = await Promise.all(workers.map(({ done }) => done));
    expect(created).toBeGreaterThan(0);
  }));
