/** Stories about the tree. */
import { beforeEach, expect, test } from "vitest";
import type { SessionId } from "../../../core/base/ids.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { ITEMS_PER_TURN } from "../../../core/limits.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, readStat } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { CreateTxn, SubTxn, Txn } from "../../../core/protocol/txns.ts";
import * as age from "../../../core/tree/data-age.ts";
import { type ApplyResult, DataTree, NO_LISTENER, NO_NODE, OwnerKind } from "../../../core/tree/data-tree.ts";
import { PreorderCursor } from "../../../core/tree/preorder-cursor.ts";
import { formatQuota, parseQuota } from "../../../core/tree/quotas.ts";
import { secondsOf } from "../../support/seconds-of.ts";
import { TREE_OPTIONS } from "../../support/tree-txns.ts";
import { bytesOf } from "../../support/raw-client.ts";

const SESSION = 0x0100_0000_0000_0001n as SessionId;
const ZEROS = { czxid: 0, mzxid: 0, pzxid: 0, ctime: 0, mtime: 0, version: 0, cversion: 0, aversion: 0 };
const STAT = { ...ZEROS, czxid: 0 as Zxid, mzxid: 0 as Zxid, pzxid: 0 as Zxid, ephemeralOwner: 0n };

let tree: DataTree;
let lastZxid: number;

function begin(options = TREE_OPTIONS): void {
  tree = new DataTree(options);
  lastZxid = 0;
}
beforeEach(() => begin());

function apply(txn: Txn, zxid: number = lastZxid + 1): ApplyResult {
  lastZxid = Math.max(lastZxid, zxid);
  const header = { clientId: SESSION, cxid: 0, zxid: zxid as Zxid, time: 1000 + zxid, type: txn.type };
  return tree.apply(header, txn, NO_LISTENER);
}

function create(path: string, data: string | null = null, ephemeral = false): CreateTxn {
  const bytes = data === null ? null : bytesOf(data);
  return { type: OpCode.create, path, data: bytes, acl: OPEN_ACL_UNSAFE, ephemeral, parentCVersion: -1 };
}

function setData(path: string, data: string): Txn {
  return { type: OpCode.setData, path, data: bytesOf(data), version: 1 };
}

function textAt(tree: DataTree, path: string): string {
  return Buffer.from(tree.data(tree.find(path)) ?? "").toString();
}

test("an empty tree holds the root and ZooKeeper's own nodes", () => {
  expect(tree.nodeCount).toBe(4);
  expect(tree.approximateDataSize).toBe(44);
  expect(tree.stat(tree.find("/"))).toMatchObject({ cversion: -1, numChildren: 1, version: 0, dataLength: 0 });
  expect(tree.stat(tree.find("/zookeeper"))).toMatchObject({ cversion: -2, numChildren: 2 });
  expect(tree.acl(tree.find(""))).toBe(OPEN_ACL_UNSAFE);
  const config = tree.find("/zookeeper/config");
  expect([tree.aversion(config), tree.acl(config), tree.isNullData(config)]).toEqual([-1, READ_ACL_UNSAFE, false]);
  expect(tree.aclEntries()).toEqual([[1, READ_ACL_UNSAFE]]);
});

test("iterating an empty tree visits its nodes in the order of ZooKeeper's own empty snapshot", () => {
  const cursor = new PreorderCursor(tree);
  const paths: string[] = [];
  for (let n = cursor.next(); n !== NO_NODE; n = cursor.next()) paths.push(tree.path(n));
  expect(paths).toEqual(["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"]);
  expect(tree.cursors.size).toBe(0);
});

test("data tree: an iterator tolerates removal of its next node, and skips new nodes under visited parents", () => {
  for (const path of ["/a", "/b", "/c"]) apply(create(path));
  const cursor = new PreorderCursor(tree);
  expect([cursor.next(), cursor.next()].map((n) => tree.path(n))).toEqual(["/", "/c"]);
  apply({ type: OpCode.delete, path: "/b" });
  apply(create("/c/new"));
  apply(create("/b"));
  expect(tree.path(cursor.next())).toBe("/a");
  const other = new PreorderCursor(tree);
  for (let i = 0; i < 2; i++) cursor.close();
  expect([cursor.next(), other.next(), tree.cursors.size]).toEqual([NO_NODE, tree.find("/"), 1]);
});

test("data tree: an iterator whose last node is removed is no longer registered once it has ended", () => {
  for (const path of ["/p", "/p/a"]) apply(create(path));
  const cursor = new PreorderCursor(tree, tree.find("/p"));
  cursor.next();
  apply({ type: OpCode.delete, path: "/p/a" });
  expect([cursor.next(), tree.cursors.size]).toEqual([NO_NODE, 0]);
});

test("data tree: two creates and one delete give the parent a cversion of 3", () => {
  for (const path of ["/p", "/p/a", "/p/b"]) apply(create(path));
  apply({ type: OpCode.delete, path: "/p/a" });
  expect(tree.stat(tree.find("/p"))).toMatchObject({ cversion: 3, numChildren: 1, version: 0, mzxid: 1, pzxid: 4 });
  expect(tree.cversion(tree.find("/p"))).toBe(2);
});

test("data tree: deleting a missing node still updates the parent's pzxid", () => {
  expect(apply({ type: OpCode.delete, path: "/missing" }, 9).err).toBe(Code.NONODE);
  expect(tree.pzxid(tree.find("/"))).toBe(9);
  expect(tree.lastProcessedZxid).toBe(9);
});

test("data tree: the root cannot be created or deleted, and invalid paths return error codes without throwing", () => {
  expect(apply(create("/")).err).toBe(Code.NODEEXISTS);
  expect(apply({ type: OpCode.delete, path: "/" }).err).toBe(Code.BADARGUMENTS);
  expect(apply(create("")).err).toBe(Code.NONODE);
  expect([apply(create("a/b")).err, tree.find("a"), tree.aclUses(OPEN_ACL_UNSAFE)]).toEqual([Code.NONODE, NO_NODE, 0]);
  expect([tree.findBytes(bytesOf("/"), 1), tree.name(tree.find("/"))]).toEqual([tree.find(""), ""]);
  expect(apply(create("a")).err).toBe(Code.NONODE);
  expect(apply(create("/a/")).err).toBe(Code.NONODE);
  expect(apply({ type: OpCode.setData, path: "", data: bytesOf("x"), version: 1 }).err).toBe(Code.OK);
  expect([textAt(tree, "/"), tree.dataLength(tree.find("/"))]).toEqual(["x", 1]);
});

test("data tree: each operation of a multi reports the Stat as of that operation", () => {
  const txns: SubTxn[] = [
    create("/a", "x"),
    { type: OpCode.setData, path: "/a", data: bytesOf("xyz"), version: 1 },
    { type: OpCode.check, path: "/a", version: 2 },
    { type: OpCode.delete, path: "/a" },
  ];
  const { err, results, stats } = apply({ type: OpCode.multi, txns });
  expect(err).toBe(Code.OK);
  const lengths = results.map(({ statAt }) =>
    statAt < 0 ? undefined : readStat(new Reader(stats, statAt)).dataLength,
  );
  expect(lengths).toEqual([1, 3, undefined, undefined]);
  expect(results.map((result) => result.path)).toEqual(["/a", "/a", "/a", "/a"]);
});

test("data tree: a multi with an error applies nothing and has a result for every operation", () => {
  const failure = { type: OpCode.error, err: Code.BADVERSION } as const;
  const after = { type: OpCode.error, err: Code.RUNTIMEINCONSISTENCY } as const;
  const { err, results } = apply({ type: OpCode.multi, txns: [create("/a"), failure, after, create("/b")] });
  expect(err).toBe(Code.BADVERSION);
  expect(results.map((result) => [result.type, result.err])).toEqual([
    [-1, 0],
    [-1, Code.BADVERSION],
    [-1, Code.RUNTIMEINCONSISTENCY],
    [-1, Code.RUNTIMEINCONSISTENCY],
  ]);
  expect(tree.find("/a")).toBe(NO_NODE);
  expect(tree.lastProcessedZxid).toBe(1);
});

test("data tree: closeSession deletes the listed paths and any other ephemerals of the session", () => {
  apply(create("/p"));
  for (const path of ["/p/listed", "/p/unlisted"]) apply(create(path, null, true));
  expect(tree.ephemeralsOf(SESSION)).toEqual(["/p/listed", "/p/unlisted"]);
  expect(tree.stat(tree.find("/p/listed")).ephemeralOwner).toBe(SESSION);
  apply({ type: OpCode.closeSession, paths: ["/p/listed", "/p/never-there"] });
  expect(tree.children(tree.find("/p"))).toEqual([]);
  expect([...tree.sessionsWithEphemerals()]).toEqual([]);
  expect(tree.pzxid(tree.find("/p"))).toBe(4);
});

test("data tree: containers and TTL nodes are listed for cleanup and report no ephemeral owner", () => {
  const common = { data: null, acl: OPEN_ACL_UNSAFE, parentCVersion: -1 };
  apply({ type: OpCode.createContainer, path: "/c", ...common });
  apply({ type: OpCode.createTTL, path: "/t", ttl: 5000, ...common });
  expect(apply({ type: OpCode.createTTL, path: "/bad", ttl: 0, ...common }).err).toBe(Code.BADARGUMENTS);
  expect([...tree.containers()].map((n) => tree.path(n))).toEqual(["/c"]);
  expect([...tree.ttls()].map((n) => [tree.path(n), tree.ttl(n)])).toEqual([["/t", 5000]]);
  expect(tree.ownerKind(tree.find("/t"))).toBe(OwnerKind.ttl);
  expect([tree.stat(tree.find("/c")).ephemeralOwner, tree.stat(tree.find("/t")).ephemeralOwner]).toEqual([0n, 0n]);
  expect(tree.ephemeralCount).toBe(0);
});

test("data tree: the deepest quota applies to a deep path, however long its text is", () => {
  const limits = { "/a": "count=1", "/a/é": "count=2", "/a/é/c": "count=3".padStart(100_000, ";") };
  for (const [path, text] of Object.entries(limits)) {
    apply(create(`/zookeeper/quota${path}`));
    apply(create(`/zookeeper/quota${path}/zookeeper_limits`, text));
    apply(create(`/zookeeper/quota${path}/zookeeper_stats`));
  }
  const limitBelow = (path: string): number | undefined => tree.quotaExcess(path + "/x".repeat(5000), 0, 9)?.limit;
  expect(["/a", "/a/éx", "/a/é", "/a/é/c", "/ab"].map(limitBelow)).toEqual([1, 1, 2, 3, undefined]);
  apply({ type: OpCode.delete, path: "/zookeeper/quota/a/é/zookeeper_limits" });
  expect(limitBelow("/a/é")).toBe(1);
  apply(setData("/zookeeper/quota/a/zookeeper_limits", "count=4".padStart(1000, ";")));
  expect(limitBelow("/a")).toBe(4);
});

test.each(["before", "after"])(
  "data tree: long text put in a stats node %s its limits keeps only the usage",
  (when) => {
    const stats = "/zookeeper/quota/a/zookeeper_stats";
    const steps = [
      create("/zookeeper/quota/a/zookeeper_limits", "count=1"),
      setData(stats, `${"k".repeat(300)}=1,count=7,bytes=8`),
    ];
    for (const txn of [create("/zookeeper/quota/a"), create(stats), ...(when === "after" ? steps : steps.toReversed())])
      apply(txn);
    expect(textAt(tree, stats)).toBe("count=7,bytes=8");
    expect(tree.quotaExcess("/a", 0, 1)?.usage).toBe(8);
  },
);

test("data tree: a quota stats node is initialized on creation and tracks every change in its subtree", () => {
  for (const path of ["/a", "/a/b", "/zookeeper/quota/a"]) apply(create(path, "12345"));
  apply(create("/zookeeper/quota/a/zookeeper_limits", "count=3,bytes=-1=;byteHardLimit=20;countHardLimit=4"));
  apply(create("/zookeeper/quota/a/zookeeper_stats", "nonsense"));
  const stats = (): string => textAt(tree, "/zookeeper/quota/a/zookeeper_stats");
  expect(stats()).toBe("count=2,bytes=10");
  const digest = tree.treeDigest.copy();
  apply(create("/a/c", "678"));
  expect(stats()).toBe("count=3,bytes=13");
  apply({ type: OpCode.setData, path: "/a/c", data: null, version: 1 });
  expect(stats()).toBe("count=3,bytes=10");
  expect(tree.stat(tree.find("/zookeeper/quota/a/zookeeper_stats"))).toMatchObject({ version: 0, mzxid: 5 });
  expect(tree.treeDigest.equals(digest)).toBe(false);

  expect([
    !tree.quotaExcess("/a/d", 10, 1)?.hard,
    !tree.quotaExcess("/a/d", 11, 1)?.hard,
    !tree.quotaExcess("/a/d", 0, 2)?.hard,
  ]).toEqual([true, false, false]);
  // A usage that is over its limit already does not refuse a change that leaves it as it is.
  apply(create("/a/d", "x".repeat(20)));
  expect(tree.quotaExcess("/a/d", 0, 0)).toBeUndefined();
  apply({ type: OpCode.delete, path: "/a/d" });
  expect(!tree.quotaExcess("/elsewhere", 1000, 1000)?.hard).toBe(true);
  apply({ type: OpCode.delete, path: "/zookeeper/quota/a/zookeeper_limits" });
  apply({ type: OpCode.delete, path: "/a/c" });
  expect(stats()).toBe("count=3,bytes=10");
});

test("data tree: loading a snapshot replaces all nodes and recounts quotas", () => {
  expect(tree.loadAcl(4, OPEN_ACL_UNSAFE)).toBe(true);
  expect(tree.find("/zookeeper/config")).toBe(NO_NODE);
  expect(tree.insertRaw("", bytesOf("root"), -1, { ...STAT, cversion: 7 })).toBe(true);
  expect(tree.insertRaw("/a", bytesOf("four"), 4, { ...STAT, ephemeralOwner: SESSION })).toBe(true);
  for (const path of ["/zookeeper", "/zookeeper/quota", "/zookeeper/quota/a"]) tree.insertRaw(path, null, -1, STAT);
  for (const path of ["a/zookeeper_limits", "a/zookeeper_stats", "b", "b/zookeeper_limits"])
    tree.insertRaw(`/zookeeper/quota/${path}`, null, -1, STAT);
  tree.finishLoad();
  expect(tree.nodeCount).toBe(9);
  expect(tree.cversion(tree.find("/"))).toBe(7);
  expect(tree.ephemeralsOf(SESSION)).toEqual(["/a"]);
  expect(textAt(tree, "/zookeeper/quota/a/zookeeper_stats")).toBe("count=1,bytes=4");
  expect(tree.aclEntries()).toEqual([[tree.aclId(tree.find("/a")), OPEN_ACL_UNSAFE]]);
  tree.fillConfig(bytesOf("version=0"), 5 as Zxid, 77);
  expect(tree.stat(tree.find("/zookeeper/config"))).toMatchObject({ version: -1, mzxid: 5, mtime: 77, dataLength: 9 });
});

test("data tree: an inconsistent snapshot is rejected", () => {
  tree.insertRaw("/a", null, -1, STAT);
  expect(tree.insertRaw("/missing/child", null, -1, STAT)).toBe(false);
  expect(tree.insertRaw("/a", null, -1, STAT)).toBe(false);
  expect(tree.insertRaw("/", null, -1, STAT)).toBe(false);
  expect(tree.insertRaw("/b", null, -2, STAT)).toBe(false);
  const unknownType = { ...STAT, ephemeralOwner: BigInt.asIntN(64, 0xff00_0100_0000_0000n) };
  expect(tree.insertRaw("/c", null, -1, unknownType)).toBe(false);
});

test("data tree: a snapshot with very large ACL ids is loaded", () => {
  const id = 2 ** 31 + 5;
  expect(tree.loadAcl(id, READ_ACL_UNSAFE)).toBe(true);
  expect(tree.insertRaw("", null, -1, STAT)).toBe(true);
  expect(tree.insertRaw("/a", null, id, STAT)).toBe(true);
  tree.finishLoad();
  expect(tree.acl(tree.find("/a"))).toEqual(READ_ACL_UNSAFE);
});

test("data tree: a replayed create restores an ACL that the fuzzy snapshot lacked", () => {
  tree.insertRaw("", null, -1, STAT);
  tree.insertRaw("/a", null, 9, STAT);
  tree.finishLoad();
  expect(tree.acl(tree.find("/a"))).toEqual([{ perms: 0, scheme: "world", id: "anyone" }]);
  expect(apply(create("/a")).err).toBe(Code.NODEEXISTS);
  expect(tree.acl(tree.find("/a"))).toEqual(OPEN_ACL_UNSAFE);
});

test("the history of tree digests keeps one for every 128th zxid, and at most 1024 of them", () => {
  for (let i = 1; i <= 1030; i++) {
    apply({ type: OpCode.setData, path: "/", data: null, version: i }, i * 128 - 1);
    apply({ type: OpCode.setData, path: "/", data: null, version: i }, i * 128);
  }
  const { entries } = tree.digestLog;
  expect([entries.length, entries[0]!.zxid, entries[1023]!.zxid]).toEqual([1024, 7 * 128, 1030 * 128]);
  expect(entries[1023]!.digest.equals(tree.treeDigest)).toBe(true);
  expect(entries[1022]!.digest.equals(tree.treeDigest)).toBe(false);
});

test("data tree: with digests off, no digest is computed", () => {
  begin({ ...TREE_OPTIONS, digest: false });
  tree.apply({ clientId: SESSION, cxid: 0, zxid: 128, time: 0, type: OpCode.create }, create("/a"), NO_LISTENER);
  expect([tree.treeDigest.toBigInt(), tree.digestLog.entries]).toEqual([0n, []]);
});

test("data tree: twenty thousand nodes are found, and after deleting half, the rest still are", () => {
  const path = (i: number): string => `/dir-${i % 100}/node-${i}`;
  for (let i = 0; i < 100; i++) apply(create(`/dir-${i}`));
  for (let i = 0; i < 20_000; i++) apply(create(path(i), "data"));
  expect([tree.nodeCount, tree.path(tree.find(path(1000)))]).toEqual([20_104, path(1000)]);
  for (let i = 0; i < 20_000; i += 2) apply({ type: OpCode.delete, path: path(i) });
  let wrong = 0;
  for (let i = 0; i < 20_000; i++) {
    const n = tree.find(path(i));
    if (i % 2 === 0 ? n !== NO_NODE : n === NO_NODE || tree.path(n) !== path(i)) wrong++;
  }
  expect(wrong).toBe(0);
  expect(tree.descendantCount(tree.find("/dir-1"))).toBe(200);
  expect(tree.descendantCount(tree.find("/"))).toBe(10_103);
});

test("data tree: counting a subtree or creating a quota stats node does not traverse the subtree", () => {
  apply(create("/big"));
  for (let i = 0; i < 100_000; i++) apply(create(`/big/${i}`, "x"));
  apply(create("/zookeeper/quota/big"));
  const stats = "/zookeeper/quota/big/zookeeper_stats";
  const ask = (): void => {
    for (let i = 0; i < 2000; i++) {
      tree.descendantCount(tree.find("/big"));
      apply(create(stats));
      apply({ type: OpCode.delete, path: stats });
    }
  };
  expect(secondsOf(ask)).toBeLessThan(10);
  apply(create(stats));
  expect(textAt(tree, stats)).toBe("count=100001,bytes=100000");
});

test("data tree: a snapshot without /zookeeper has no configuration, until the server fills it in", () => {
  tree.finishLoad();
  expect([tree.configData(), tree.restoredAt]).toEqual([undefined, 0]);
  tree.fillConfig(bytesOf("version=0"), 5, 77);
  expect([tree.children(tree.find("/zookeeper")), textAt(tree, "/zookeeper/config")]).toEqual([
    ["config"],
    "version=0",
  ]);
});

test("data tree: a listing of ephemerals or containers skips those that are deleted while it runs", () => {
  const paths = Array.from({ length: ITEMS_PER_TURN + 2 }, (_, i) => `/e${i}`);
  for (const path of paths) apply(create(path, null, true));
  for (const path of ["/a", "/b", "/c"]) apply({ ...create(path), type: OpCode.createContainer });
  const [ephemerals, containers] = [tree.listEphemerals(SESSION), tree.containers()];
  expect([ephemerals.next().value, tree.path(containers.next().value)]).toEqual(["/e2", "/c"]);
  for (const path of ["/b", "/e3", "/e4", "/e1"]) apply({ type: OpCode.delete, path });
  // These reuse the records of /e1, which is in the next slice, and of /e4, which is in this one.
  for (const path of ["/new", "/newer"]) apply(create(path));
  expect([...ephemerals]).toEqual([...paths.slice(5), "/e0"]);
  expect(Array.from(containers, (n) => tree.path(n))).toEqual(["/a"]);
});

test("data tree: a parent with a million creates is reported as busy until it is deleted", () => {
  for (const txn of [create("/p"), { ...create("/p/a"), parentCVersion: 2 ** 20 }]) apply(txn);
  expect([...tree.busyParents]).toEqual([tree.find("/p")]);
  for (const path of ["/p/a", "/p"]) apply({ type: OpCode.delete, path });
  expect(tree.busyParents.size).toBe(0);
});

test("data tree: only a limits node below a path of /zookeeper/quota, with a stats node beside it, sets a quota", () => {
  const bases = [
    "/zookeeper/quota",
    "/zookeeper/quotas",
    "/zookeeper/other",
    "/zookeeper/other/a",
    "/zookeeper/quota/b",
  ];
  for (const path of bases) for (const txn of [create(path), create(`${path}/zookeeper_limits`, "count=0")]) apply(txn);
  for (const path of bases.slice(0, -1)) apply(create(`${path}/zookeeper_stats`, "as written"));
  apply(create("/b"));
  expect(["/", "/a", "/b"].flatMap((path) => tree.quotaExcess(path, 0, 9) ?? [])).toEqual([]);
  expect([tree.quotaTotals().size, textAt(tree, "/zookeeper/quota/zookeeper_stats")]).toEqual([0, "as written"]);
});

test.each([
  ["count=1,bytes=2", "count=1,bytes=2"],
  ["count=,bytes=x,=3", "count=-1,bytes=-1"],
  ["count=1,bytes=2=;b=3;c;a=4", "count=1,bytes=2=;a=4;b=3;c=-1"],
])("quotas: the text %s is written back as %s", (text, written) => {
  expect(formatQuota(parseQuota(bytesOf(text)))).toBe(written);
});

test("data age: a tree has data once a client has written any node, even if that node is gone", () => {
  const gone = [create("/a"), { type: OpCode.delete, path: "/a" } as const];
  const results = [[], gone, [setData("/", "x")], [create("/zookeeper/a")]].map((txns) => {
    begin();
    for (const txn of txns) apply(txn);
    return age.hasData(tree);
  });
  expect(results).toEqual([false, true, true, true]);
});

test("data age: the stats of a tree date its oldest lasting node and its newest change, apart from the configuration", () => {
  for (const txn of [create("/e", null, true), create("/a"), create("/b"), create("/a/c"), setData("/b", "x")])
    apply(txn);
  tree.fillConfig(bytesOf(""), 99, 0);
  const oldest = age.oldestNode(tree)!;
  expect(oldest).toEqual({ path: "/a", czxid: 2, ctime: 1002 });
  const others = [{}, { czxid: 3 }, { ctime: 1 }].map((change) => age.hasNode(tree, { ...oldest, ...change }));
  expect(others).toEqual([true, false, false]);
  expect([3, 99].map((limit) => age.newestWrite(tree, limit).time)).toEqual([1003, 1005]);
  expect([4, 5].map((zxid) => age.hasChangeAfter(tree, zxid))).toEqual([true, false]);
  apply({ type: OpCode.delete, path: "/a/c" });
  expect(age.hasChangeAfter(tree, 5)).toBe(true);
});

test.each(["/zookeepers", "/zookeepex"])(
  "data tree: a null node below %s counts in the digest, with no bytes",
  (top) => {
    const { node } = [top, `${top}/a`].map((path) => apply(create(path)))[1]!;
    expect([tree.digestOf(node) > 0, tree.dataLength(node)]).toEqual([true, 0]);
  },
);
