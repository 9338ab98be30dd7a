import { crc32 } from "../../../core/base/checksums.ts";
import type { Spans } from "../../../core/storage/member/lineage.ts";
import { formatSpans, withSpan } from "../../../core/storage/member/lineage.ts";
import { expect, test } from "vitest";
import type { Context } from "../../../core/actor.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { bugsOf } from "../../../core/mutants.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { Txn, TxnHeader } from "../../../core/protocol/txns.ts";
import type { Recovered } from "../../../core/storage/startup/recovery.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import { TxnLog } from "../../../core/storage/log/txn-log.ts";
import { zxidIn } from "../../../core/storage/log/txn-log-reader.ts";
import type { DataTree } from "../../../core/tree/data-tree.ts";
import { NO_LISTENER, NO_NODE } from "../../../core/tree/data-tree.ts";
import { ascii, joined } from "../../support/bytes.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { writeSnapshot } from "../../support/disk-jobs.ts";
import { configWith, recover, recovered, SESSION } from "../../support/storage-history.ts";
import { diskOf, entryOffsets } from "./disks.ts";
import { writeTxnEntry } from "../../support/codecs.ts";

const SNAPSHOT_0 = "data/version-2/snapshot.0";
const LOG_1 = "log/version-2/log.1";

/** A server of storage only: applies and logs txns, takes snapshots. */
class Keeper {
  readonly disk: MemoryDisk;
  readonly config: ServerConfig;
  readonly tree: DataTree;
  readonly sessions: Map<SessionId, number>;
  readonly log: TxnLog;

  constructor(disk: MemoryDisk, config: ServerConfig, recovered: Recovered) {
    this.disk = disk;
    this.config = config;
    this.tree = recovered.tree;
    this.sessions = recovered.sessions;
    this.log = new TxnLog(config, recovered.lastZxid);
  }

  /** Logs and applies; not durable yet. */
  write(txn: Txn): void {
    const zxid = (this.tree.lastProcessedZxid + 1) as Zxid;
    const header: TxnHeader = { clientId: SESSION, cxid: zxid, zxid, time: 1_700_000_000_000 + zxid, type: txn.type };
    this.tree.apply(header, txn, NO_LISTENER);
    if (txn.type === OpCode.createSession) this.sessions.set(SESSION, txn.timeOut);
    const { high, low } = this.tree.treeDigest;
    const w = new Writer();
    writeTxnEntry(w, { header, txn, digest: { version: 2, high, low } });
    this.disk.event((cx: Context) => this.log.append(cx, zxid, w.bytes, 0, w.length));
  }

  create(path: string, data = "x", ephemeral = false): void {
    const parent = path.slice(0, path.lastIndexOf("/"));
    const parentCVersion = this.tree.cversion(this.tree.find(parent)) + 1;
    const bytes = new TextEncoder().encode(data);
    this.write({ type: OpCode.create, path, data: bytes, acl: OPEN_ACL_UNSAFE, ephemeral, parentCVersion });
  }

  commit(): void {
    if (!this.disk.event((cx) => this.log.sync(cx))) this.disk.settle(this.log);
  }

  createDurably(path: string, data?: string): void {
    this.create(path, data);
    this.commit();
  }

  snapshot(between: () => void = () => {}, nodes = 1000) {
    this.log.roll();
    const writer = new SnapshotWriter(this.tree, this.sessions, this.tree.lastProcessedZxid, this.config);
    return { file: writer.file, failure: writeSnapshot(this.disk, writer, nodes, between)?.message };
  }
}

function fatal(disk: MemoryDisk, config: ServerConfig = configWith()): string {
  const result = recover(disk, config);
  if (result === undefined || !("fatal" in result)) throw new Error("recovery was expected to fail");
  return result.fatal;
}
function start(disk = new MemoryDisk(), config = configWith()): Keeper {
  return new Keeper(disk, config, recovered(disk, config));
}
const warningsOn = ({ said }: ReturnType<typeof diskOf>) => said.filter((line) => line.startsWith("warn"));
function flip(disk: MemoryDisk, name: string, offset: number): void {
  const bytes = disk.read(name);
  bytes[offset]! ^= 0x10;
  disk.write(name, bytes);
}
function paths(tree: DataTree): string[] {
  const found: string[] = [];
  const walk = (path: string): void => {
    found.push(path);
    const n = tree.find(path);
    for (const name of tree.children(n).sort((a, b) => (a < b ? -1 : 1))) walk(`${path === "/" ? "" : path}/${name}`);
  };
  walk("/");
  return found.filter((path) => !path.startsWith("/zookeeper"));
}
const SOME_PATHS = ["/", "/a", "/b", "/b/c"];
/** Session, /a, /b with a child, everything committed. */
function withSomeData(config = configWith(), disk = new MemoryDisk()): Keeper {
  const keeper = start(disk, config);
  keeper.write({ type: OpCode.createSession, timeOut: 30_000 });
  for (const path of ["/a", "/b", "/b/c"]) keeper.create(path);
  keeper.commit();
  return keeper;
}

test("an empty directory becomes an empty tree with a durable snapshot.0 of 478 bytes", () => {
  const disk = new MemoryDisk();
  const { tree, lastZxid, snapshot } = recovered(disk);
  expect([tree.nodeCount, lastZxid, snapshot]).toEqual([4, 0, undefined]);
  disk.crash();
  const bytes = disk.read(SNAPSHOT_0);
  expect(bytes.length).toBe(478);
  const view = new DataView(bytes.buffer);
  const seals = [457 - 33 - 13, 457 - 13, 478 - 13].map((at) => view.getBigInt64(at));
  expect(seals).toEqual([0xb8a23b49n, 0x95b93d59n, 0xbde83f6dn]);
  expect(recovered(disk).snapshot).toBe(SNAPSHOT_0);
});

test("recovery: without Vivarium's extra section, snapshot.0 is byte-identical to Apache 3.8's", () => {
  const disk = new MemoryDisk();
  recovered(disk, configWith({ serializeLastProcessedZxid: false }));
  expect(disk.read(SNAPSHOT_0).length).toBe(457);
});

test("recovery: a log entry verified with ZooKeeper 3.8 is written byte-identically and read back", () => {
  const hex =
    "0000000059c20aab000000570100000000000000000000010000000000000002" +
    "0000018bcfe5680000000001000000022f610000000178000000010000001f00000005776f726c64" +
    "00000006616e796f6e65000000000100000002" +
    "00000000ac3e61c742";
  const disk = new MemoryDisk();
  const keeper = start(disk);
  keeper.write({ type: OpCode.createSession, timeOut: 30_000 });
  const w = new Writer();
  const time = 1_700_000_000_000;
  const header = { clientId: SESSION, cxid: 1, zxid: 2 as Zxid, time, type: OpCode.create };
  const txn: Txn = {
    type: OpCode.create,
    path: "/a",
    data: Uint8Array.of(0x78),
    acl: OPEN_ACL_UNSAFE,
    ephemeral: false,
    parentCVersion: 1,
  };
  keeper.tree.apply(header, txn, NO_LISTENER);
  const { high, low } = keeper.tree.treeDigest;
  expect([high, low]).toEqual([0, 2_889_769_415]);
  writeTxnEntry(w, { header, txn, digest: { version: 2, high, low } });
  disk.event((cx) => keeper.log.append(cx, 2 as Zxid, w.bytes, 0, w.length));
  keeper.commit();
  expect(Buffer.from(disk.read(LOG_1)).toString("hex")).toContain(hex);
  const again = recovered(disk);
  expect(again.digestMismatches).toBe(0);
  expect(again.tree.treeDigest.toBigInt()).toBe(2_889_769_415n);
});

test("recovery: committed txns and sessions survive a crash, and uncommitted ones do not", () => {
  const keeper = withSomeData();
  keeper.create("/lost");
  keeper.disk.crash();
  const again = recovered(keeper.disk);
  expect(paths(again.tree)).toEqual(SOME_PATHS);
  expect(again.lastZxid).toBe(4);
  expect([...again.sessions]).toEqual([[SESSION, 30_000]]);
  expect(again.committed.map(({ zxid }) => zxid)).toEqual([1, 2, 3, 4]);
  expect(again.digestMismatches).toBe(0);
  const few = recovered(keeper.disk, configWith({ limits: { committedTxns: 2 } }));
  expect(few.committed.map(({ zxid }) => zxid)).toEqual([3, 4]);
});

/** The memory that the recovered txns keep alive. */
function pinnedBy({ committed }: Recovered): number {
  return [...new Set(committed.map(({ payload }) => payload.buffer))].reduce((sum, one) => sum + one.byteLength, 0);
}

test.each([22_000, 37_000])("recovery: of txns of %i bytes, it keeps `learnerQueueBytes` in memory", (length) => {
  const keeper = start();
  keeper.create("/a");
  for (let version = 1; version <= 20; version++)
    keeper.write({ type: OpCode.setData, path: "/a", data: new Uint8Array(length), version });
  keeper.commit();
  // A chunk holds one txn. The shorter ones fill half of it.
  const ensemble = { ...DEFAULT_ENSEMBLE_CONFIG, learnerQueueBytes: 300_000 };
  const again = recovered(keeper.disk, configWith({ ensemble, limits: { logChunkBytes: 43_000 } }));
  expect(again.committed).toHaveLength(Math.floor(300_000 / again.committed[0].payload.length));
  expect(again.committed.at(-1).zxid).toBe(21);
  expect(pinnedBy(again)).toBeLessThan(1.2 * 300_000);
});

test("recovery: the txns of short logs do not keep the padding of those logs in memory", () => {
  const keeper = start(new MemoryDisk(), configWith({ preAllocSize: 2 ** 20 }));
  for (let i = 0; i < 10; i++) {
    keeper.createDurably(`/n${i}`);
    keeper.log.roll();
  }
  const again = recovered(keeper.disk);
  expect(again.committed.map(({ payload }) => zxidIn(payload, 0))).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  expect(pinnedBy(again)).toBeLessThan(10_000);
});

test("recovery: a log torn anywhere after the last commit does not prevent a start, and its zxids are reused", () => {
  for (let kept = 0; kept < 200; kept += 3) {
    const keeper = withSomeData(configWith({ preAllocSize: kept % 2 === 0 ? 0 : 4096 }));
    keeper.create("/maybe");
    keeper.create("/perhaps");
    keeper.disk.crash((name, unsynced) => (name === LOG_1 ? Math.min(kept, unsynced) : 0));
    const next = start(keeper.disk, keeper.config);
    const survived = paths(next.tree);
    expect(survived.slice(0, 4)).toEqual(SOME_PATHS);
    next.createDurably("/next");
    expect(next.tree.lastProcessedZxid).toBe(survived.length + 1);
    keeper.disk.crash();
    expect(paths(recovered(keeper.disk, keeper.config).tree)).toEqual([...survived, "/next"].sort());
  }
});

test("recovery: the server starts after a crash at any point while the first log is created", () => {
  for (let kept = 0; kept < 90; kept++) {
    const disk = new MemoryDisk();
    const keeper = start(disk);
    keeper.write({ type: OpCode.createSession, timeOut: 30_000 });
    disk.event((cx) => cx.syncDirectory("log/version-2" as never));
    disk.settle({ onDiskDone() {} });
    disk.crash((name) => (name === LOG_1 ? kept : 0));
    const next = start(disk);
    next.createDurably("/x");
    disk.crash();
    expect(paths(recovered(disk).tree)).toEqual(["/", "/x"]);
  }
});

test("recovery: starts from the snapshot without the logs before it, and replays the later logs", () => {
  const keeper = withSomeData();
  const writer = keeper.snapshot();
  expect(writer.file).toBe("data/version-2/snapshot.4");
  keeper.createDurably("/b/d");
  keeper.disk.crash();
  expect(keeper.disk.historyNames()).toEqual([SNAPSHOT_0, writer.file, LOG_1, "log/version-2/log.5"]);
  const again = recovered(keeper.disk);
  expect(again.snapshot).toBe(writer.file);
  expect(again.txnsReplayed).toBe(1);
  expect(paths(again.tree)).toEqual(["/", "/a", "/b", "/b/c", "/b/d"]);
  expect(again.sessions.size).toBe(1);
  expect(again.tree.treeDigest.equals(keeper.tree.treeDigest)).toBe(true);
});

for (const snapshotCompression of ["none", "gz", "snappy"] as const) {
  test(`a snapshot survives being written while transactions are applied (${snapshotCompression})`, () => {
    const keeper = withSomeData(configWith({ snapshotCompression }));
    for (let i = 0; i < 300; i++) keeper.create(`/b/n${i}`, "data ".repeat(i % 40));
    keeper.commit();
    let i = 0;
    keeper.snapshot(() => {
      keeper.create(`/b/during${i}`);
      keeper.write({ type: OpCode.delete, path: `/b/n${i * 3}` });
      keeper.write({ type: OpCode.setData, path: "/a", data: Uint8Array.of(i), version: i + 1 });
      i++;
    }, 20);
    keeper.commit();
    keeper.disk.crash();
    const again = recovered(keeper.disk, keeper.config);
    expect(again.snapshot).toContain("snapshot.130");
    expect(again.txnsReplayed).toBe(3 * i);
    expect(i).toBeGreaterThan(10);
    expect(paths(again.tree)).toEqual(paths(keeper.tree));
    expect(again.tree.treeDigest.equals(keeper.tree.treeDigest)).toBe(true);
    expect(again.digestMismatches).toBe(0);
  });

  test(`recovery: a snapshot truncated anywhere falls back to the previous one plus the logs (${snapshotCompression})`, () => {
    const disk = diskOf();
    const keeper = withSomeData(configWith({ snapshotCompression }), disk);
    const { file } = keeper.snapshot();
    keeper.createDurably("/b/d");
    const whole = keeper.disk.read(file);
    for (let length = 0; length < whole.length; length += 7) {
      keeper.disk.write(file, whole.slice(0, length));
      expect(paths(recovered(keeper.disk, keeper.config).tree)).toEqual(["/", "/a", "/b", "/b/c", "/b/d"]);
    }
    disk.write(file, new Uint8Array(whole.length));
    recovered(disk, keeper.config);
    expect(disk.said.join()).toContain(snapshotCompression === "none" ? "its end is missing" : "magic number is wrong");
  });
}

test("recovery: a flipped bit anywhere in a snapshot is detected", () => {
  const keeper = withSomeData();
  const { file } = keeper.snapshot();
  const whole = keeper.disk.read(file);
  for (let offset = 0; offset < whole.length; offset += 3) {
    // Version and database id are not looked at, as in Java; the checksum covers them all the same.
    flip(keeper.disk, file, offset);
    const again = recovered(keeper.disk);
    expect(again.snapshot).toBe(SNAPSHOT_0);
    expect(again.tree.treeDigest.equals(keeper.tree.treeDigest)).toBe(true);
    keeper.disk.write(file, whole);
  }
});

test("recovery: if every snapshot fails to load, the start fails and lists each reason", () => {
  const keeper = withSomeData();
  flip(keeper.disk, SNAPSHOT_0, 100);
  expect(fatal(keeper.disk)).toMatch(
    /no snapshot can be loaded: data\/version-2\/snapshot\.0: .*offset \d+.*vivarium data repair/,
  );
});

test("recovery: a permission error advises fixing the permissions, not moving the file away", () => {
  const { disk } = withSomeData();
  const storage = new SimStorage(new Map(disk.names().map((name) => [name, disk.read(name)])));
  storage.fail({ verb: "readAt", name: "snapshot.0", error: "denied", times: 1 });
  expect(recover(storage)).toEqual({
    fatal: expect.stringMatching(/^no snapshot can be loaded: .* hold everything\. Let /),
  });
});

test("recovery: logs without a snapshot are fatal unless snapshot.trust.empty is set", () => {
  const keeper = withSomeData();
  keeper.disk.delete(SNAPSHOT_0);
  expect(fatal(keeper.disk)).toMatch(/log\.1 holds transactions \(0x1 .*snapshot\.trust\.empty=true/);
  expect(paths(recovered(keeper.disk, configWith({ snapshotTrustEmpty: true })).tree)).toEqual(SOME_PATHS);
});

test("recovery: logs that start mid-history are reported as damage, without suggesting snapshot.trust.empty", () => {
  const keeper = withSomeData();
  const { file } = keeper.snapshot();
  keeper.createDurably("/later");
  for (const name of [SNAPSHOT_0, LOG_1, file]) keeper.disk.delete(name);
  expect(fatal(keeper.disk)).toMatch(/are mounted\. If they are, put the snapshots back\. Run "vivarium data repair"/);
  expect(fatal(keeper.disk, configWith({ snapshotTrustEmpty: true }))).toContain("0x5 comes after 0x0");
  expect(fatal(keeper.disk, configWith({ snapshotTrustEmpty: true, digestEnabled: false }))).toContain(
    "the logs begin with 0x5",
  );
});

test("recovery: the file named initialize applies only without a snapshot, and the first start removes it", () => {
  const config = configWith({ description: { ...configWith().description, hasTwoDirectories: () => true } });
  const marker = ["data/initialize", new Uint8Array(0)] as const;
  const cut = [["data/version-2/snapshot.4", Uint8Array.of(1)], marker] as const;
  for (const [files, isFatal] of [
    [[marker], false],
    [cut, true],
  ] as const) {
    const disk = diskOf(Object.fromEntries(files));
    const result = recover(disk, { ...config, dbAutocreate: isFatal });
    expect(result).toMatchObject(isFatal ? { fatal: expect.stringContaining("cut short") } : { lastZxid: 0 });
    disk.crash();
    expect(disk.names()).not.toContain(marker[0]);
  }
});

test("recovery: with db.autocreate off, no database is created without the initialize marker", () => {
  const disk = new MemoryDisk();
  const config = configWith({ dbAutocreate: false });
  expect(recovered(disk, config).lastZxid).toBe(-1);
  expect(disk.names()).toEqual([]);
  disk.write("log/initialize", new Uint8Array(0));
  expect(recovered(disk, config).lastZxid).toBe(0);
  expect(disk.names()).toEqual([SNAPSHOT_0]);
});

test("recovery: a flipped bit in any logged txn, even the last, is fatal and reported with its position and advice", () => {
  const keeper = withSomeData();
  const length = keeper.disk.read(LOG_1).length;
  flip(keeper.disk, LOG_1, 60);
  expect(fatal(keeper.disk)).toMatch(
    /^log\/version-2\/log\.1 is damaged at offset 16: the checksum .*vivarium data repair/,
  );
  flip(keeper.disk, LOG_1, 60);
  flip(keeper.disk, LOG_1, length - 10);
  expect(fatal(keeper.disk)).toContain("checksum");
});

test("recovery: an unreadable entry followed only by a later epoch is damage, not a torn tail", () => {
  const keeper = withSomeData();
  keeper.tree.lastProcessedZxid = 0x1_0000_0000 as Zxid;
  keeper.create("/later");
  keeper.createDurably("/latest");
  const whole = keeper.disk.read(LOG_1);
  // Of epoch 0 the last entry, and of epoch 1 the first.
  const [last, first] = entryOffsets(whole).slice(3);
  flip(keeper.disk, LOG_1, last + 11);
  expect(fatal(keeper.disk)).toMatch(/an entry is unreadable, but an intact one \(zxid 0x100000001\)/);
  keeper.disk.write(LOG_1, whole);
  flip(keeper.disk, LOG_1, first + 11);
  expect(fatal(keeper.disk)).toMatch(/an entry is unreadable, but an intact one \(zxid 0x100000002\)/);
});

test("recovery: several consecutive unreadable entries, as in a bad sector, are damage", () => {
  const keeper = withSomeData();
  const whole = keeper.disk.read(LOG_1);
  const [, second, third, fourth] = entryOffsets(whole);
  for (const entry of [second, third]) flip(keeper.disk, LOG_1, entry + 11);
  expect(fatal(keeper.disk)).toMatch(/an entry is unreadable, but an intact one \(zxid 0x4\)/);
  // The beginning of the last one that was written, and nothing behind it, is how a log may end.
  keeper.disk.write(LOG_1, whole.slice(0, fourth - 3));
  expect(recovered(keeper.disk).lastZxid).toBe(2);
});

test("recovery: a damaged log entry is skipped if the next log has another txn with the same zxid", () => {
  const keeper = withSomeData();
  const [, afterFirst] = entryOffsets(keeper.disk.read(LOG_1));
  // The length of the second entry: it now ends elsewhere, and an intact third one follows.
  flip(keeper.disk, LOG_1, afterFirst + 11);
  expect(fatal(keeper.disk)).toMatch(/an entry is unreadable, but an intact one \(zxid 0x3\)/);
  // What Java would have done: take it for the end, and go on with zxid 2.
  const bytes = keeper.disk.read(LOG_1);
  keeper.disk.write(LOG_1, bytes.slice(0, afterFirst));
  const next = start(keeper.disk);
  next.createDurably("/z");
  keeper.disk.write(LOG_1, bytes);
  const again = recovered(keeper.disk);
  expect(paths(again.tree)).toEqual(["/", "/z"]);
  expect(again.lastZxid).toBe(2);
});

test("recovery: a logged txn of an unknown type is fatal", () => {
  const keeper = start();
  const w = new Writer();
  w.int64(SESSION);
  w.int(1);
  w.long(1);
  w.long(0);
  w.int(99);
  keeper.disk.event((cx) => keeper.log.append(cx, 1 as Zxid, w.bytes, 0, w.length));
  keeper.commit();
  expect(fatal(keeper.disk)).toMatch(/log\.1 is damaged at offset 16: .*unknown kind/);
});

test("recovery: an empty log is removed if it is the newest, and skipped otherwise", () => {
  const keeper = withSomeData();
  keeper.disk.write("log/version-2/log.0", new Uint8Array(0));
  keeper.disk.write("log/version-2/log.5", new Uint8Array(0));
  expect(recovered(keeper.disk).lastZxid).toBe(4);
  expect(keeper.disk.historyNames()).toEqual([SNAPSHOT_0, "log/version-2/log.0", LOG_1]);
});

test("recovery: a log file with a wrong header, or an older log without a header, is fatal", () => {
  const keeper = withSomeData();
  keeper.disk.write("log/version-2/log.5", new TextEncoder().encode("something else altogether"));
  expect(fatal(keeper.disk)).toMatch(/log\.5 is damaged at offset 0: .*ZKLG/);
  keeper.disk.delete("log/version-2/log.5");
  keeper.log.roll();
  keeper.createDurably("/later");
  keeper.disk.write("log/version-2/log.2", Uint8Array.of(0x5a, 0x4b));
  expect(fatal(keeper.disk)).toMatch(/log\.2 is damaged at offset 0: the file ends inside its header/);
});

test("recovery: a missing log is fatal, and the error names the zxids around the gap", () => {
  for (const digestEnabled of [true, false]) {
    const keeper = withSomeData(configWith({ digestEnabled }));
    for (const path of ["/lost", "/later", "/latest"]) {
      keeper.log.roll();
      keeper.createDurably(path);
    }
    keeper.disk.delete("log/version-2/log.5");
    expect(fatal(keeper.disk, keeper.config)).toMatch(
      /^transactions are missing: in log\/version-2\/log\.6, at offset 16, 0x6 comes after 0x4/,
    );
    keeper.disk.delete(SNAPSHOT_0);
    expect(fatal(keeper.disk, { ...keeper.config, snapshotTrustEmpty: true })).toContain("0x6 comes after 0x4");
  }
});

test("recovery: zxids that Apache's leader never used are not reported as lost txns", () => {
  const disk = diskOf();
  const keeper = withSomeData(configWith(), disk);
  keeper.tree.lastProcessedZxid = 5 as Zxid;
  keeper.create("/later");
  keeper.snapshot();
  keeper.tree.lastProcessedZxid = 8 as Zxid;
  keeper.create("/latest");
  keeper.tree.lastProcessedZxid = 10 as Zxid;
  keeper.write({ type: OpCode.error, err: -101 });
  keeper.commit();
  expect(recovered(disk.withoutMarks()).lastZxid).toBe(11);
  expect(disk.names().filter((name) => /newestLog|reached/.test(name))).toEqual([
    "data/version-2/reached.9",
    "data/version-2/reached.b",
  ]);
  disk.delete("data/version-2/snapshot.6");
  const again = recovered(disk);
  expect([paths(again.tree), again.digestMismatches]).toEqual([["/", "/a", "/b", "/b/c", "/later", "/latest"], 0]);
  expect(warningsOn(disk)).toEqual(["warn: the log skips zxids 2", "warn: the log skips zxids 3"]);
  // Without digests nothing tells about a hole between two files. Within one there is no file that could be missing.
  expect(fatal(disk, configWith({ digestEnabled: false }))).toMatch(/log\.9, at offset 16, 0x9 comes after 0x6/);
  disk.delete("log/version-2/log.9");
  expect(fatal(disk)).toMatch(/the history ends with 0x6, but this server had reached 0xb/);
  expect(recovered(disk.withoutMarks(), configWith({ digestEnabled: false })).lastZxid).toBe(6);
});

test("recovery: a zxid gap within one file is fatal if the digest after it differs", () => {
  const keeper = withSomeData();
  const bytes = keeper.disk.read(LOG_1);
  const [, second, third] = entryOffsets(bytes);
  keeper.disk.write(LOG_1, Buffer.concat([bytes.subarray(0, second), bytes.subarray(third)]));
  expect(fatal(keeper.disk)).toMatch(/^transactions are missing: .* 0x3 comes after 0x1/);
});

test("recovery: a warning is logged if the logs end before the end of a fuzzy snapshot", () => {
  const disk = diskOf();
  const keeper = withSomeData(configWith(), disk);
  for (let i = 0; i < 20; i++) keeper.create(`/n${i}`);
  keeper.commit();
  let i = 0;
  const { file } = keeper.snapshot(() => keeper.create(`/during${i++}`), 5);
  keeper.commit();
  recovered(disk);
  expect(warningsOn(disk)).toEqual([]);
  for (const name of disk.names()) if (name !== file) disk.delete(name);
  expect(recovered(disk).lastZxid).toBe(24);
  expect(disk.said.at(-1)).toMatch(/^warn: the logs end before the snapshot does: .* may be missing/);
});

test("recovery: no txn is reported as missing if an epoch began while the snapshot was written", () => {
  const disk = diskOf();
  const keeper = withSomeData(configWith(), disk);
  keeper.snapshot(() => (keeper.tree.lastProcessedZxid = packZxid(1, 0)));
  expect([recovered(disk).lastZxid, warningsOn(disk)]).toEqual([4, []]);
});

test("recovery: an older copy of a log in the same directory has no effect, whatever its name", () => {
  for (const name of ["log.1.bak", "log.01"]) {
    const keeper = withSomeData();
    const older = keeper.disk.read(LOG_1);
    for (let version = 1; version < 5; version++) {
      keeper.write({ type: OpCode.setData, path: "/a", data: Uint8Array.of(version), version });
    }
    keeper.commit();
    keeper.disk.write(`log/version-2/${name}`, older);
    const { tree, lastZxid, digestMismatches } = recovered(keeper.disk);
    expect([lastZxid, tree.data(tree.find("/a")), digestMismatches]).toEqual([8, Uint8Array.of(4), 0]);
    // Behind a snapshot, too, the longer of the two counts.
    keeper.snapshot();
    keeper.disk.delete("data/version-2/snapshot.8");
    expect(recovered(keeper.disk).lastZxid).toBe(8);
  }
});

test("recovery: damage in a log that the snapshot fully covers does not prevent a start", () => {
  const keeper = withSomeData();
  keeper.snapshot();
  keeper.createDurably("/later");
  const bytes = keeper.disk.read(LOG_1);
  keeper.disk.write(LOG_1, bytes.fill(0, 16, 200));
  expect(keeper.disk.names()).toContain("log/version-2/log.5");
  expect(paths(recovered(keeper.disk).tree)).toEqual(["/", "/a", "/b", "/b/c", "/later"]);
  // Without that snapshot it is needed.
  keeper.disk.delete("data/version-2/snapshot.4");
  expect(fatal(keeper.disk)).toMatch(/log\.1 is damaged at offset 16/);
});

test("recovery: if the only snapshot is truncated, no empty database is created in its place", () => {
  const keeper = withSomeData();
  const { file } = keeper.snapshot();
  const whole = keeper.disk.read(file);
  for (const name of keeper.disk.names()) keeper.disk.delete(name);
  keeper.disk.write(file, whole.slice(0, -7));
  expect(fatal(keeper.disk)).toMatch(/^data\/version-2\/snapshot\.4 is cut short, .*vivarium data repair/);
  expect(keeper.disk.historyNames()).toEqual([file]);
  // The operator may want it nevertheless.
  keeper.disk.write("log/initialize", new Uint8Array(0));
  expect(recovered(keeper.disk).lastZxid).toBe(0);
});

test("recovery: a txn larger than jute.maxbuffer is reported as too large, not as damaged", () => {
  const keeper = withSomeData();
  keeper.createDurably("/big", "x".repeat(5000));
  const config = configWith({ juteMaxBuffer: 1000, juteMaxBufferExtra: 1000 });
  expect(fatal(keeper.disk, config)).toMatch(
    /^log\/version-2\/log\.1 is intact, but .* 0x5 is larger .*: write jute\.maxbuffer=50\d\d, .* into zoo\.cfg$/,
  );
  keeper.snapshot();
  for (const name of [SNAPSHOT_0, LOG_1]) keeper.disk.delete(name);
  expect(fatal(keeper.disk, config)).toContain("write jute.maxbuffer=5000");
});

test("recovery: a newest log with a lost beginning is not mistaken for an empty log", () => {
  const keeper = withSomeData();
  for (let i = 0; i < 30; i++) keeper.create(`/n${i}`, "x".repeat(50_000));
  keeper.commit();
  const bytes = keeper.disk.read(LOG_1);
  keeper.disk.write(LOG_1, bytes.fill(0, 0, 1024 * 1024));
  expect(fatal(keeper.disk)).toMatch(/log\.1 is damaged at offset 0: its beginning is lost/);
  expect(keeper.disk.historyNames()).toEqual([SNAPSHOT_0, LOG_1]);
  keeper.disk.write(LOG_1, bytes.fill(0));
  expect(fatal(keeper.disk)).toMatch(/the history ends with 0x0, but this server had written .*log\.1/);
  expect(recovered(keeper.disk.withoutMarks()).lastZxid).toBe(0);
});

test("recovery: a gap in the log is fine if a snapshot covers it, and fatal if that snapshot fails to load", () => {
  const keeper = withSomeData();
  keeper.tree.lastProcessedZxid = 0x1_0000_0000 as Zxid;
  const { file } = keeper.snapshot();
  keeper.createDurably("/later");
  expect(recovered(keeper.disk).lastZxid).toBe(0x1_0000_0001);
  // Without the snapshot the zxids alone, 4 and then 1 of the next epoch, would not tell that anything is missing.
  flip(keeper.disk, file, 100);
  expect(fatal(keeper.disk)).toMatch(/transactions are missing: .* 0x100000001 comes after 0x4/);
});

test("recovery: there is no fallback to an older snapshot if the logs do not reach the newer one", () => {
  const keeper = withSomeData();
  const { file } = keeper.snapshot();
  keeper.disk.crash();
  flip(keeper.disk, file, 100);
  expect(recovered(keeper.disk).lastZxid).toBe(4);
  keeper.disk.delete(LOG_1);
  expect(fatal(keeper.disk)).toMatch(
    /^the snapshot of 0x4 cannot be loaded, and without it there is nothing after 0x0/,
  );
});

test("recovery: txns that were logged twice are replayed and cached for learners only once", () => {
  const disk = diskOf();
  const keeper = withSomeData(configWith(), disk);
  const log = keeper.disk.read(LOG_1);
  const [first, second] = entryOffsets(log);
  keeper.disk.write("log/version-2/log.2", joined(log.subarray(0, first), log.subarray(second)));
  const { committed, tree, txnsReplayed } = recovered(keeper.disk);
  expect(committed.map(({ zxid }) => zxid)).toEqual([1, 2, 3, 4]);
  expect(disk.said.filter((line) => line.startsWith("warn: a log repeats"))).toHaveLength(1);
  expect(txnsReplayed).toBe(4);
  expect(paths(tree)).toEqual(SOME_PATHS);
});

test("recovery: a txn too large for learners is replayed, and the committed log in memory starts after it", () => {
  const keeper = withSomeData();
  const paths = Array.from({ length: 9 }, (_, i) => `/gone${i}`);
  keeper.write({ type: OpCode.closeSession, paths });
  for (const path of ["/d", "/e"]) keeper.create(path);
  keeper.commit();
  const config = configWith({ juteMaxBuffer: 64, juteMaxBufferExtra: 64 });
  const { committed, lastZxid } = recovered(keeper.disk, config);
  expect([committed.map(({ zxid }) => zxid), lastZxid]).toEqual([[6, 7], 7]);
});

test("recovery: leftovers of an interrupted snapshot are removed, and a snapshot with the same zxid replaces the old one", () => {
  const keeper = withSomeData();
  keeper.disk.write("data/version-2/snapshot.4.tmp", Uint8Array.of(1, 2, 3));
  const next = start(keeper.disk);
  expect(keeper.disk.historyNames()).toEqual([SNAPSHOT_0, LOG_1]);
  const first = next.snapshot();
  const bytes = keeper.disk.read(first.file);
  next.snapshot();
  expect(keeper.disk.read(first.file)).toEqual(bytes);
});

test("recovery: a snapshot that runs out of space is removed, and the server continues", () => {
  const keeper = withSomeData();
  keeper.createDurably("/big", "x".repeat(100_000));
  keeper.disk.capacity = 150_000;
  const writer = keeper.snapshot();
  expect(writer.failure).toContain("full");
  expect(keeper.disk.historyNames()).toEqual([SNAPSHOT_0, LOG_1]);
  keeper.createDurably("/c");
  expect(recovered(keeper.disk).tree.find("/c")).not.toBe(NO_NODE);
});

test("recovery: replay does not apply a failed multi, except with the planted bug that makes it do so", () => {
  const keeper = withSomeData();
  keeper.write({
    type: OpCode.multi,
    txns: [
      { type: OpCode.delete, path: "/a" },
      { type: OpCode.error, err: -110 },
    ],
  });
  keeper.commit();
  expect(recovered(keeper.disk).tree.find("/a")).not.toBe(NO_NODE);
  const result = recover(keeper.disk, configWith(), bugsOf(new Set(["misreplay-multi"])));
  expect((result as Recovered).tree.find("/a")).toBe(NO_NODE);
  expect((result as Recovered).digestMismatches).toBe(1);
});

test("recovery: a missing log between two epochs, or before the first, is detected by the next digest", () => {
  const disk = new MemoryDisk();
  for (const epoch of [1, 2, 3]) {
    const keeper = start(disk);
    keeper.tree.lastProcessedZxid = packZxid(epoch, 0);
    keeper.createDurably(`/n${epoch}`);
  }
  expect(recovered(disk).lastZxid).toBe(packZxid(3, 1));
  disk.delete("log/version-2/log.200000001");
  expect(fatal(disk)).toMatch(/transactions are missing: .*0x300000001 comes after 0x100000001/);
  disk.delete("log/version-2/log.100000001");
  disk.delete(SNAPSHOT_0);
  expect(fatal(disk)).not.toContain("snapshot.trust.empty");
  expect(fatal(disk, configWith({ snapshotTrustEmpty: true }))).toMatch(/0x300000001 comes after 0x0/);
});

test("recovery: a missing log between two epochs is detected by the lineage, where no digest shows it", () => {
  const config = configWith({ digestEnabled: false });
  const disk = new MemoryDisk();
  let spans: Spans = [];
  for (const epoch of [1, 2, 3]) {
    const keeper = start(disk, config);
    spans = withSpan(spans, keeper.tree.lastProcessedZxid, packZxid(epoch, 0), epoch);
    keeper.tree.lastProcessedZxid = packZxid(epoch, 0);
    keeper.create(`/n${epoch}`);
    // Within one file, a gap is no sign of a lost log.
    keeper.tree.lastProcessedZxid = packZxid(epoch, 2);
    keeper.createDurably(`/m${epoch}`);
  }
  const text = formatSpans(spans);
  disk.write("data/version-2/lineage", ascii(`${text}crc ${(crc32(ascii(text)) >>> 0).toString(16)}\n`));
  disk.write("data/version-2/currentEpoch", ascii("3"));
  expect(recovered(disk, config).lastZxid).toBe(packZxid(3, 3));
  disk.delete("log/version-2/log.200000001");
  expect(fatal(disk, config)).toMatch(/transactions are missing: .*0x300000001 comes after 0x100000003/);
  disk.delete("data/version-2/currentEpoch");
  expect(fatal(disk, config)).toMatch(/transactions are missing: .*0x300000001 comes after 0x100000003/);
  // Without epoch files and marks the data was copied in, and the lineage describes other data.
  for (const mark of disk.names().filter((name) => /newestLog|reached/.test(name))) disk.delete(mark);
  expect(recovered(disk, config).lastZxid).toBe(packZxid(3, 3));
});

test("recovery: the configuration that the last logged reconfig replaced is returned", () => {
  const keeper = start();
  for (const text of ["old", "new"])
    keeper.write({ type: OpCode.reconfig, path: "/zookeeper/config", data: ascii(text), version: -1 });
  keeper.createDurably("/later");
  expect(recovered(keeper.disk).replacedConfig).toEqual(ascii("old"));
});
