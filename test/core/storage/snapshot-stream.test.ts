import { expect, test } from "vitest";
import { Writer } from "../../../core/jute/writer.ts";
import { OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import type { Acl } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { Txn } from "../../../core/protocol/txns.ts";
import { pathsWithoutAcl } from "../../../core/storage/snapshot/missing-acls.ts";
import { SnapshotStreamReader, SnapshotStreamWriter } from "../../../core/storage/snapshot/snapshot-stream.ts";
import { CLOSED_ACL } from "../../../core/tree/acl-cache.ts";
import { NO_NODE } from "../../../core/tree/data-tree.ts";
import type { StatPersisted } from "../../../core/tree/data-tree.ts";
import { newTree } from "../../support/storage-history.ts";
import { SESSIONS, CREATOR, apply, nextCVersion, someTree, streamOf, readerOf, read } from "./snapshot-stream-setup.ts";

test("snapshot stream: a tree round-trips with its sessions, ACLs and ephemerals", () => {
  const tree = someTree();
  const reader = readerOf();
  expect(read(reader, streamOf(tree), [1 << 20])[0]).toBe("done");
  expect([...reader.sessions]).toEqual(SESSIONS);
  expect(reader.tree.treeDigest.equals(tree.treeDigest)).toBe(true);
  expect(reader.tree.nodeCount).toBe(tree.nodeCount);
  expect(reader.nodeCount).toBe(tree.nodeCount);
  expect(reader.tree.ephemeralCount).toBe(1);
  expect(reader.tree.acl(reader.tree.find("/closed"))).toEqual(CREATOR);
  expect(reader.rest.length).toBe(0);
});

test("snapshot stream: the bytes match Java's, with no header, the root first, a closing slash and the signature", () => {
  const w = new Writer();
  const tree = newTree();
  expect(new SnapshotStreamWriter(tree, []).produce(new Writer(), 1000, 100)).toBe(false);
  expect(new SnapshotStreamWriter(tree, []).produce(w, 1000)).toBe(true);
  const hex = Buffer.from(w.take()).toString("hex");
  expect(hex.startsWith("00000000" + "00000001" + "0000000000000001" + "00000001" + "00000001")).toBe(true);
  expect(hex.endsWith("000000012f" + "0000000a" + Buffer.from("BenWasHere").toString("hex"))).toBe(true);
});

test("snapshot stream: a stream written while txns are applied is correct after replaying them", () => {
  const tree = someTree();
  const txns: [Txn, number][] = [];
  let round = 0;
  const during = (): void => {
    const path = `/during${round}`;
    const parentCVersion = nextCVersion(tree, path);
    const all: Txn[] = [
      { type: OpCode.create, path, data: null, acl: CREATOR, ephemeral: false, parentCVersion },
      { type: OpCode.delete, path: `/a/n${round * 7}` },
      { type: OpCode.setData, path: "/large", data: Uint8Array.of(round), version: round + 1 },
    ];
    round++;
    if (round > 25) return;
    for (const txn of all) {
      txns.push([txn, tree.lastProcessedZxid + 1]);
      apply(tree, txn);
    }
  };
  const before = tree.lastProcessedZxid;
  const reader = readerOf();
  expect(read(reader, streamOf(tree, 5, during), [1000])[0]).toBe("done");
  reader.tree.lastProcessedZxid = before;
  for (const [txn, zxid] of txns) {
    expect(reader.tree.lastProcessedZxid + 1).toBe(zxid);
    apply(reader.tree, txn);
  }
  expect(txns.length).toBeGreaterThan(60);
  expect(reader.tree.treeDigest.equals(tree.treeDigest)).toBe(true);
});

test("snapshot stream: every node's ACL is in the ACL table, despite concurrent creates and setACLs (ZOOKEEPER-4846)", () => {
  const tree = someTree();
  const later: Txn[] = [];
  const others = (name: string): readonly Acl[] => [{ perms: 31, scheme: "digest", id: name }];
  let round = 0;
  const stream = streamOf(tree, 7, () => {
    const txns: Txn[] = [
      {
        type: OpCode.setACL,
        path: "/a/n3",
        acl: others(`set ${round}`),
        version: tree.aversion(tree.find("/a/n3")) + 1,
      },
      {
        type: OpCode.create,
        path: `/a/n3/c${round}`,
        data: null,
        acl: others(`made ${round}`),
        ephemeral: false,
        parentCVersion: nextCVersion(tree, "/a/n3/c"),
      },
    ];
    for (const txn of txns) {
      apply(tree, txn);
      later.push(txn);
    }
    round++;
  });
  const reader = readerOf();
  expect(read(reader, stream, [1000])[0]).toBe("done");
  const begun = someTree().lastProcessedZxid;
  const table = new Set([-1, ...reader.tree.aclEntries().map(([id]) => id)]);
  for (let n = 0; n < 200; n++) expect(table).toContain(reader.tree.aclId(reader.tree.find(`/a/n${n}`)));
  expect(reader.tree.acl(reader.tree.find("/a/n3"))).toEqual(CLOSED_ACL);
  expect(reader.tree.children(reader.tree.find("/a/n3"))).toEqual([]);
  reader.tree.lastProcessedZxid = begun;
  for (const txn of later) apply(reader.tree, txn);
  expect(reader.tree.treeDigest.equals(tree.treeDigest)).toBe(true);
  expect(reader.tree.acl(reader.tree.find("/a/n3"))).toEqual(tree.acl(tree.find("/a/n3")));
  expect(reader.tree.nodeCount).toBe(tree.nodeCount);
});

test("snapshot stream: a node whose ACL is missing from snapshot and replay denies all access in the next snapshot too", () => {
  const tree = newTree();
  const at = { czxid: 0, mzxid: 0, ctime: 0, mtime: 0, version: 0, cversion: 0, aversion: 0, pzxid: 0 };
  const stat = { ...at, ephemeralOwner: 0n } as StatPersisted;
  tree.loadAcl(5, CREATOR);
  tree.insertRaw("", null, -1, stat);
  tree.insertRaw("/theirs", null, 5, stat);
  tree.insertRaw("/lacks", null, 3, stat);
  tree.finishLoad();
  const reader = readerOf();
  expect(read(reader, streamOf(tree), [1 << 20])[0]).toBe("done");
  expect(reader.tree.acl(reader.tree.find("/theirs"))).toEqual(CREATOR);
  expect(reader.tree.acl(reader.tree.find("/lacks"))).toEqual([{ perms: 0, scheme: "world", id: "anyone" }]);
});

test("snapshot stream: a tree without the config node is accepted unchanged", () => {
  const tree = newTree();
  const w = new Writer();
  w.int(0);
  w.int(0);
  for (const path of ["", "/zookeeper", "/zookeeper/quota"]) tree.writeSnapshotNode(w, tree.find(path), -1);
  w.string("/");
  w.string("BenWasHere");
  const reader = readerOf();
  expect(read(reader, w.take(), [9])[0]).toBe("done");
  expect(reader.tree.find("/zookeeper/config")).toBe(NO_NODE);
  expect(reader.tree.nodeCount).toBe(3);
});

test("snapshot stream: a stream with a wrong ending is rejected, with the position", () => {
  const stream = streamOf(newTree());
  const wrong = stream.slice();
  wrong[wrong.length - 1]! ^= 1;
  const reader = readerOf();
  expect(read(reader, wrong, [1 << 20])[0]).toBe("malformed");
  expect(reader.failure).toBe(`the nodes are not followed by the signature (offset ${stream.length - 14})`);
  expect(read(readerOf(), stream.subarray(0, stream.length - 1), [100])[0]).toBe("more");
});

test.each([
  ["a path claims a length of 100000000 bytes (offset 8)", [0, 0, 100_000_000]],
  ["a path claims a length of -1 bytes (offset 8)", [0, 0, -1]],
  ["the data of a node claims a length of -2 bytes (offset 8)", [0, 0, 0, -2]],
  ["the data of a node claims a length of 1000000000 bytes (offset 8)", [0, 0, 0, 1_000_000_000]],
  ["the data of a node claims a length of -3 bytes (offset 8)", [0, 0, 1, 0x78ffffff, 0xfd000000]],
  ["an ACL is missing (offset 8)", [0, 1, 0, 1, -1]],
  ["an ACL has the impossible id -5 (offset 8)", [0, 1, -1, -5, 0]],
  ["an ACL is too long (offset 8)", [0, 1, 0, 1, 1, 31, 5000, ...Array.from({ length: 30 }, () => 0)]],
])("snapshot stream: a bad field is rejected before more bytes are buffered: %s", (failure, ints) => {
  const w = new Writer();
  for (const int of ints) w.int(int);
  const reader = new SnapshotStreamReader(newTree, { juteMaxBuffer: 100, juteMaxBufferExtra: 0 });
  expect([read(reader, w.take(), [3])[0], reader.failure]).toEqual(["malformed", failure]);
});

test("snapshot stream: a node that comes twice is rejected", () => {
  const stream = Buffer.from(streamOf(someTree()));
  stream.write("/a/n198", stream.indexOf("/a/n199"));
  expect(read(readerOf(), stream, [1 << 20])[0]).toBe("malformed");
});

test.each([
  ["/", CLOSED_ACL, ["/"]],
  ["/a", CLOSED_ACL, ["/a"]],
  ["/zookeeper/config", READ_ACL_UNSAFE, []],
])(
  "snapshot stream: an ACL that is set on %s meanwhile opens no node, and replay restores it",
  (path, acl, missing) => {
    const [tree, w, reader] = [someTree(), new Writer(), readerOf()];
    const setAcl = (path, acl) => ({ type: OpCode.setACL, path, acl, version: tree.aversion(tree.find(path)) + 1 });
    const aclOf = (path) => reader.tree.acl(reader.tree.find(path));
    // A client may set either of these itself.
    apply(tree, setAcl("/a/n1", OPEN_ACL_UNSAFE));
    apply(tree, setAcl("/a/n2", [...CLOSED_ACL]));
    const writer = new SnapshotStreamWriter(tree, []);
    const txn = setAcl(path, [{ scheme: "ip", id: "127.0.0.9", perms: 31 }]);
    apply(tree, txn);
    expect(writer.produce(w, 1000)).toBe(true);
    expect(read(reader, w.bytes.slice(0, w.length), [1 << 20])[0]).toBe("done");
    expect([path, "/a/n1", "/zookeeper"].map(aclOf)).toEqual([acl, OPEN_ACL_UNSAFE, OPEN_ACL_UNSAFE]);
    expect(pathsWithoutAcl(reader.tree)).toEqual(missing);
    apply(reader.tree, txn);
    expect([aclOf(path), pathsWithoutAcl(reader.tree)]).toEqual([txn.acl, []]);
  },
);
