import { expect, test, vi } from "vitest";
import { adler32 } from "../../../core/base/checksums.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { snappyHeader } from "../../../core/storage/snapshot/snappy.ts";
import { PieceJoiner } from "../../../core/storage/snapshot/snapshot-body.ts";
import { decoderFor } from "../../../core/storage/snapshot/snapshot-codecs.ts";
import { hasValidChecksum } from "../../../core/storage/snapshot/snapshot-loading.ts";
import { SnapshotReader } from "../../../core/storage/snapshot/snapshot-reader.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import type { DataTree } from "../../../core/tree/data-tree.ts";
import { runJob, snapshotSteps, writeSnapshot } from "../../support/disk-jobs.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { diskOf } from "./disks.ts";
import { SESSIONS, newTree, create, bytesOf } from "./snapshots-setup.ts";

function someTree(): DataTree {
  const tree = newTree();
  create(tree, "/a", new Uint8Array(0));
  create(tree, "/a/null", null);
  create(tree, "/a/ephemeral~", Uint8Array.of(1));
  create(tree, "/käse", new Uint8Array(5000).fill(7), [{ perms: 3, scheme: "digest", id: "bob:ü" }]);
  for (let i = 0; i < 50; i++) create(tree, `/a/n${i}`, new Uint8Array(i * 3).fill(i));
  create(tree, "/large", new Uint8Array(30_000).fill(9));
  return tree;
}

function written(tree: DataTree, changes: Partial<typeof DEFAULT_SERVER_CONFIG> = {}, nodes = 10): Uint8Array {
  const disk = new MemoryDisk();
  const config = { ...DEFAULT_SERVER_CONFIG, ...changes };
  const writer = new SnapshotWriter(tree, SESSIONS, tree.lastProcessedZxid, config);
  writeSnapshot(disk, writer, nodes);
  return disk.read(writer.file);
}

test("snapshots: an aborted snapshot leaves no file, at whatever stage it is aborted", () => {
  for (let steps = 0; ; steps++) {
    const disk = new MemoryDisk();
    const writer = new SnapshotWriter(someTree(), SESSIONS, 7 as Zxid, DEFAULT_SERVER_CONFIG);
    const writing = snapshotSteps(disk, writer, 10);
    for (let i = 0; i < steps; i++) writing.next();
    if (writer.isFinishing) break;
    disk.event((cx) => writer.abandon(cx));
    disk.settle({ onDiskDone: () => {} });
    expect(disk.names()).toEqual([]);
  }
});

function fed(reader: SnapshotReader, bytes: Uint8Array, piece: number): string {
  for (let at = 0; ; at += piece) {
    const last = at + piece >= bytes.length;
    const step = reader.feed(bytes.slice(at, at + piece), last);
    if (step !== "more" || last) return step;
  }
}

for (const snapshotCompression of ["none", "gz", "snappy"] as const) {
  test(`snapshots: a tree round-trips with any read size (${snapshotCompression})`, () => {
    const tree = someTree();
    const bytes = written(tree, { snapshotCompression });
    expect(bytes.length < tree.approximateDataSize / 4).toBe(snapshotCompression !== "none");
    expect(Buffer.from(bytes).indexOf("SNAPPY", 2), "a second stream header").toBe(-1);
    for (const piece of [29, 1000, 4096, 5000, 1 << 20]) {
      const copy = newTree();
      const reader = new SnapshotReader(copy, snapshotCompression, 1 << 20);
      expect([fed(reader, bytes, piece), reader.failure]).toEqual(["loaded", ""]);
      expect(copy.treeDigest.equals(tree.treeDigest)).toBe(true);
      expect(copy.nodeCount).toBe(tree.nodeCount);
      expect([...reader.sessions]).toEqual(SESSIONS.map((entry) => [...entry]));
      expect(copy.ephemeralsOf(SESSIONS[1]![0])).toEqual(["/a/ephemeral~"]);
      expect(copy.isNullData(copy.find("/a/null"))).toBe(true);
      expect(copy.acl(copy.find("/käse"))).toEqual([{ perms: 3, scheme: "digest", id: "bob:ü" }]);
      expect(reader.lastZxid).toBe(tree.lastProcessedZxid);
      expect(reader.digest?.zxid).toBe(tree.lastProcessedZxid);
    }
  });
}

test("snapshots: the reader detects optional sections regardless of this server's settings", () => {
  const tree = someTree();
  for (const digestEnabled of [true, false]) {
    for (const serializeLastProcessedZxid of [true, false]) {
      const bytes = written(tree, { digestEnabled, serializeLastProcessedZxid });
      const reader = new SnapshotReader(newTree(), "none", 1 << 20);
      expect(fed(reader, bytes, 1000)).toBe("loaded");
      expect(reader.digest !== undefined).toBe(digestEnabled);
      // Alone it would be a damaged digest to Apache 3.8.
      expect(reader.lastZxid !== undefined).toBe(digestEnabled && serializeLastProcessedZxid);
    }
  }
});

test("snapshots: an oversized length and a node without a parent are rejected, with the position", () => {
  const bytes = written(someTree());
  const strict = new SnapshotReader(newTree(), "none", 20_000);
  expect(fed(strict, bytes, 1 << 20)).toBe("failed");
  expect(strict.failure).toMatch(/claims a length of 30000 bytes.* \(offset \d+\)/);

  const orphan = bytes.slice();
  const at = Buffer.from(orphan).indexOf("/a/n49");
  orphan[at + 1] = 0x62;
  const reader = new SnapshotReader(newTree(), "none", 1 << 20);
  expect(fed(reader, orphan, 1 << 20)).toBe("failed");
  expect(reader.failure).toContain("the node /b/n49 has no parent");
});

test("snapshots: the writer's and the reader's buffers do not grow with the tree", () => {
  const tree = newTree();
  for (let i = 0; i < 80; i++) create(tree, `/n${i}`, new Uint8Array(100_000).fill(i));
  const disk = new MemoryDisk();
  const append = disk.event((cx) => vi.spyOn(cx, "append"));
  const writer = new SnapshotWriter(tree, [], tree.lastProcessedZxid, DEFAULT_SERVER_CONFIG);
  writeSnapshot(disk, writer, 1000);
  const buffers = new Set(append.mock.calls.map(([, bytes]) => bytes.buffer));
  const total = (): number => [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
  expect(total()).toBeGreaterThan(0);
  expect(total()).toBeLessThan(3_000_000);

  buffers.clear();
  const file = disk.read(writer.file);
  const joiner = new PieceJoiner((bytes) => {
    if (bytes.buffer !== file.buffer) buffers.add(bytes.buffer);
    return bytes.length - (bytes.length % 100_000);
  });
  for (let at = 0; at < file.length; at += 30_000) joiner.push(file.subarray(at, at + 30_000));
  expect(joiner.consumed).toBe(8_000_000);
  expect(total()).toBeLessThan(1_000_000);
});

const BODY = Buffer.from(written(someTree(), { digestEnabled: false }).subarray(0, -13));
const LAST_ZXID = "0000000000000005";

/** A file whose body and sections each end with their checksum. */
function sealed(body: Uint8Array, ...sections: string[]): Uint8Array {
  return [body, ...sections.map(bytesOf)].reduce((before: Uint8Array, section) => {
    const file = Buffer.concat([before, section, bytesOf("0000000000000000 000000012f")]);
    file.writeUInt32BE(adler32(file, 0, file.length - 13), file.length - 9);
    return file;
  }, new Uint8Array(0));
}
function load(bytes: Uint8Array, compression: "none" | "gz" | "snappy" = "none", piece = 1 << 20) {
  const tree = newTree();
  const reader = new SnapshotReader(tree, compression, 1 << 20);
  return Object.assign(reader, { tree, step: fed(reader, bytes, piece) });
}

test.each([
  ["no digest", []],
  ["a digest of version 1, which is a string", [`${LAST_ZXID} 00000001 00000002 6162`]],
  ["a digest of a later version", [`${LAST_ZXID} 00000003 0000000100000002`]],
])("snapshots: with %s, the nodes and the last zxid are read, and no digest is used", (_, sections) => {
  const loaded = load(sealed(BODY, ...sections, LAST_ZXID), "none", 7);
  expect(loaded).toMatchObject({ step: "loaded", lastZxid: 5, digest: undefined, isOldOrCut: false });
  expect(loaded.tree.dataLength(loaded.tree.find("/large"))).toBe(30_000);
});

test("snapshots: a changed byte in a checksum or a section behind the nodes is detected", () => {
  const file = written(newTree());
  for (let at = file.length - 67; at < file.length; at++)
    expect(load(file.with(at, file[at]! ^ 0x10)).step, `byte ${at}`).toBe("failed");
  expect(load(file.subarray(0, -33)).step).toBe("failed");
  for (const end of [-21, -54]) expect(load(file.slice(0, end).with(-6, 0)).step).toBe("failed");
});

test.each([
  ["does not begin with ZKSN", "ZKSN", "ZKLG"],
  ["a node comes twice", "/a/n49", "/a/n48"],
])('snapshots: a file with valid checksums is rejected with "%s"', (failure, text, replacement) => {
  const body = Buffer.from(BODY.toString("latin1").replace(text, replacement), "latin1");
  expect(load(sealed(body))).toMatchObject({ step: "failed", failure: expect.stringContaining(failure) });
});

test("snapshots: a compressed file is complete if its last section crosses the end of a slice", () => {
  const tree = newTree();
  create(tree, "/a", new Uint8Array(32 * 1024 - written(newTree()).length - 48));
  expect(load(written(tree, { snapshotCompression: "gz" }, 100), "gz").lastZxid).toBe(1);
});

test("snapshots: undecodable bytes fail a compressed file at once, unless they follow the verified nodes", () => {
  const file = written(newTree(), { snapshotCompression: "snappy" });
  expect(load(Buffer.concat([file, bytesOf("0000")]), "snappy").step).toBe("loaded");
  expect(new SnapshotReader(newTree(), "snappy", 99).feed(file.with(1, 0), false)).toBe("failed");
});

test("snapshots: one that is named after the start of an epoch has no digest, because no txn has that zxid", () => {
  const tree = Object.assign(someTree(), { lastProcessedZxid: 2 ** 32 });
  expect(load(written(tree))).toMatchObject({ lastZxid: 2 ** 32, digest: undefined });
  expect(Buffer.from(written(tree)).includes(bytesOf("0000000000000000 00000002 0000000000000000"), -54)).toBe(true);
});

const HEADER = Buffer.from(snappyHeader()).toString("hex");
test.each([
  ["two streams in one file", `00000003 01 0061 ${HEADER} 00000003 01 0062`, "ab"],
  ["copies with each width of distance", "0000000d 09 0061 0101 020100 0b01000000", "aaaaaaaaa"],
  ["a negative block length", "ff000000", false],
  ["a block of a gigabyte", "40000000", false],
  ["a literal beyond the stated length", "00000004 01 046162", false],
  ["fewer bytes than stated", "00000003 02 0061", false],
  ["an overlong length field", "00000006 808080808000", false],
  ["a copy of distance 0", "00000006 02 0061 020000", false],
  ["a copy from before the block", "00000008 02 0061 0301000100", false],
  ["a truncated copy", "00000006 02 0061 030100", false],
])("snapshots: a snappy stream with %s is decoded as %j, byte by byte", (_, blocks, expected) => {
  const decoder = decoderFor("snappy");
  let text = "";
  const sink = (bytes: Uint8Array) => void (text += new TextDecoder().decode(bytes));
  const isValid = bytesOf(HEADER + blocks).every((byte) => decoder.decode(Uint8Array.of(byte), false, sink));
  expect(isValid && text).toBe(expected);
});

const GZ = written(newTree(), { snapshotCompression: "gz" });
test.each([
  ["a complete file", GZ, "gz", false, true],
  ["a complete file, once the caller has given up", GZ, "gz", true, false],
  ["a compressed stream that lacks its end", GZ.subarray(0, -9), "gz", false, false],
  ["a file with nothing but the checksum of no bytes", bytesOf("0000000000000001"), "none", false, false],
])("snapshots: whether the check before a purge accepts %s", (_, bytes, compression, isAbandoned, isValid) => {
  const file = "data/version-2/snapshot.1";
  const check = (io) => hasValidChecksum(io, { file, compression }, () => isAbandoned);
  expect(runJob(diskOf({ [file]: bytes }), check)).toBe(isValid);
});

test("snapshots: a sync that fails in the middle fails the snapshot, although the last sync succeeds", () => {
  const config = { ...DEFAULT_SERVER_CONFIG, limits: { snapshotStretchBytes: 400_000 } };
  const [disk, tree] = [new SimStorage(new Map()), newTree()];
  create(tree, "/large", new Uint8Array(600_000));
  disk.fail({ verb: "sync", name: "snapshot", error: "io", times: 1 });
  expect(runJob(disk, (io) => new SnapshotWriter(tree, [], 1, config).write(io))).toMatchObject({ code: "io" });
});
