/**
 * Data directories are interchangeable with Apache ZooKeeper 3.9: each server opens the other's, with every Stat, ACL,
 * child list and value equal, and Apache's tools print ours.
 */
import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { Writer } from "../../core/jute/writer.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { SnapshotWriter } from "../../core/storage/snapshot/snapshot-writer.ts";
import { NO_LISTENER } from "../../core/tree/data-tree.ts";
import { connect } from "../../net/index.ts";
import { writeTxnEntry } from "../support/codecs.ts";
import { writeSnapshot } from "../support/disk-jobs.ts";
import { HistoryWriter, SESSION } from "../support/storage-history.ts";
import type { RawAcl } from "../../core/protocol/data.ts";
import type { CreateOp, Data } from "../campaigns/differential/ops.ts";
import { runJava } from "./support/java.ts";
import { until } from "../support/until.ts";
import { temporaryDirectory } from "./support/processes.ts";
import { dumpTree, RawClient, type Session } from "./support/raw-client.ts";
import {
  classPathWith,
  type RunningServer,
  type ServerKind,
  serverUnderTest,
  type Settings,
  startServer,
} from "./support/servers.ts";
import { fullOnly, fullTest, sample } from "../support/size.ts";

const OURS = serverUnderTest();
const COMPRESSIONS = ["none", ...fullOnly("gz", "snappy")] as const;
const WORLD = { scheme: "world", id: "anyone" } as const;
const OPEN = [{ perms: 31, ...WORLD }];
const BOB = "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=";
/** Long enough to survive the switch between servers. */
const SESSION_TIMEOUT = 60_000;

const started: RunningServer[] = [];
afterEach(async () => void (await Promise.all(started.splice(0).map((server) => server.kill()))));

async function start(
  kind: ServerKind,
  dataDir: string,
  compression: string,
  settings: Settings = {},
): Promise<RunningServer> {
  const server = await startServer(kind, {
    dataDir,
    config: {
      maxSessionTimeout: SESSION_TIMEOUT,
      extendedTypesEnabled: true,
      // Several snapshots and logs.
      snapCount: 60,
      "snapshot.compression.method": compression,
      ...settings,
    },
    properties: { "znode.container.checkIntervalMs": 300 },
  });
  started.push(server);
  return server;
}

function copyOf(dataDir: string): string {
  const copy = temporaryDirectory("data-copy");
  cpSync(dataDir, copy, { recursive: true });
  return copy;
}

async function dump(server: RunningServer): Promise<Map<string, string>> {
  const client = await RawClient.connect(server.port);
  await client.authenticate("digest", "super:adm");
  const nodes = await dumpTree(client);
  await client.closeSession();
  return nodes;
}

function create(path: string, data: Data = "", flags = 0, acl: readonly RawAcl[] = OPEN): CreateOp {
  return { type: 1, path, data, acl, flags };
}

/** Writes every kind of txn, and returns the sessions that stay open. */
async function populate(port: number): Promise<Session[]> {
  const zk = await RawClient.connect(port, SESSION_TIMEOUT);
  const other = await RawClient.connect(port, SESSION_TIMEOUT);
  const leaving = await RawClient.connect(port, SESSION_TIMEOUT);
  await zk.authenticate("digest", "bob:pw");
  await zk.authenticate("digest", "ann:pw");

  for (const path of ["/plain", "/plain/a", "/plain/a/b", "/gone", "/gone/x"]) await zk.ask(create(path, path));
  await zk.ask(create("/null", null));
  await zk.ask(create("/empty", ""));
  await zk.ask(create("/large", { fill: 1_000_000 }));
  await zk.ask(create("/Ж-日本-é \u00a0\u2028", "non-ASCII name"));
  await zk.ask(create(`/${"long".repeat(200)}`, "long name"));
  for (const flags of [2, 2, 3]) await zk.ask(create("/plain/seq-", "s", flags));
  await other.ask(create("/ephemeral", "e", 1));
  await other.ask(create("/plain/ephemeral-", "e", 3));
  await leaving.ask(create("/leaving", "e", 1));
  await zk.ask({ type: 19, path: "/container", data: "c", acl: OPEN, flags: 4 });
  await zk.ask(create("/container/child"));
  await zk.ask({ type: 19, path: "/unused-container", data: null, acl: OPEN, flags: 4 });
  await zk.ask({ type: 21, path: "/ttl", data: "t", acl: OPEN, flags: 5, ttl: 3_600_000 });
  await zk.ask({ type: 21, path: "/ttl-seq-", data: "t", acl: OPEN, flags: 6, ttl: 1_099_511_627_775 });

  const acls: readonly (readonly [string, readonly RawAcl[]])[] = [
    ["/acl-read", [{ perms: 1, ...WORLD }]],
    ["/acl-digest", [{ perms: 31, scheme: "digest", id: BOB }]],
    ["/acl-auth", [{ perms: 31, scheme: "auth", id: "" }]],
    [
      "/acl-ip",
      [
        { perms: 31, scheme: "ip", id: "127.0.0.0/8" },
        { perms: 1, ...WORLD },
      ],
    ],
    ["/acl-odd-perms", [{ perms: 255, ...WORLD }]],
    ["/acl-none", [{ perms: 0, ...WORLD }]],
  ];
  for (const [path, acl] of acls) await zk.ask(create(path, "acl", 0, acl));
  await zk.ask({ type: 7, path: "/plain", acl: [{ perms: 15, ...WORLD }], version: 0 });

  for (const path of ["/zookeeper/quota/plain", "/zookeeper/quota/large"]) {
    await zk.ask(create(path));
    await zk.ask(create(`${path}/zookeeper_limits`, "count=100,bytes=-1=;byteHardLimit=-1;countHardLimit=200"));
    await zk.ask(create(`${path}/zookeeper_stats`, "count=0,bytes=0"));
  }
  await zk.ask(create("/plain/counted", "12345"));

  for (let i = 0; i < 150; i++) await zk.ask({ type: 5, path: "/plain/a", data: `version ${i}`, version: -1 });
  await zk.ask({ type: 5, path: "/", data: "root", version: -1 });
  await zk.ask({ type: 2, path: "/gone/x", version: -1 });
  await zk.ask({ type: 2, path: "/gone", version: -1 });
  await zk.ask({
    type: 14,
    ops: [
      { type: 13, path: "/plain", version: -1 },
      create("/multi", "m"),
      create("/multi/seq-", "m", 2),
      { type: 5, path: "/multi", data: "changed", version: 0 },
      { type: 2, path: "/multi/seq-0000000000", version: -1 },
      { type: 19, path: "/multi/container", data: null, acl: OPEN, flags: 4 },
    ],
  });
  // Failed requests are logged too: a single one, and a multi that fails after its first operation.
  expect((await zk.send({ type: 2, path: "/plain", version: -1 }))?.err).toBe(-111);
  await zk.ask({
    type: 14,
    ops: [create("/never", "n"), { type: 13, path: "/plain", version: 99 }, create("/never2")],
  });
  await leaving.closeSession();

  // The server removes this one itself.
  await zk.ask({ type: 19, path: "/reaped", data: null, acl: OPEN, flags: 4 });
  await zk.ask(create("/reaped/child"));
  await zk.ask({ type: 2, path: "/reaped/child", version: -1 });
  await until(
    "the container is reaped",
    async () => {
      return (await zk.send({ type: 3, path: "/reaped", watch: false }))?.err === -101;
    },
    20_000,
  );
  // A last write, which is in the log but in no snapshot.
  await zk.ask(create("/last", "last"));
  zk.drop();
  other.drop();
  return [zk.session, other.session];
}

/** Continues on a directory that the other server wrote: more writes of every kind, and closes one of its sessions. */
async function goOn(port: number, sessions: readonly Session[]): Promise<void> {
  const zk = await RawClient.connect(port, SESSION_TIMEOUT, sessions[0]);
  const other = await RawClient.connect(port, SESSION_TIMEOUT, sessions[1]);
  await zk.ask(create("/plain/seq-", "after", 2));
  await zk.ask({ type: 5, path: "/null", data: "no longer", version: 0 });
  await zk.ask({ type: 7, path: "/empty", acl: [{ perms: 3, ...WORLD }], version: 0 });
  await zk.ask(create("/mine", "e", 1));
  for (let i = 0; i < 100; i++) await zk.ask(create("/plain/a/n", `${i}`, 2));
  await zk.ask({ type: 2, path: "/large", version: -1 });
  await other.closeSession();
  zk.drop();
}

/**
 * Opens a copy with the server `by`, and expects the same tree. Apache's snapshot can hold a txn that its digest lacks.
 * Our server may report that one mismatch only if Apache's reports one for the same files.
 */
async function expectEqual(
  expected: Map<string, string>,
  by: ServerKind,
  dataDir: string,
  compression: string,
  snapshots: ServerKind,
): Promise<void> {
  const server = await start(by, copyOf(dataDir), compression);
  const actual = await dump(server);
  expect(Object.fromEntries(actual)).toEqual(Object.fromEntries(expected));
  await server.kill();
  if (by === "apache" && snapshots === "apache") return;
  if (snapshots === "apache" && server.log().includes('"mismatches":1,')) {
    const apache = await start("apache", copyOf(dataDir), compression);
    await apache.kill();
    return expect(apache.log()).toContain("Digests are not matching");
  }
  expect(server.log()).not.toMatch(/digest.*(mismatch|not match)|checksum|corrupt/i);
}

describe.each(COMPRESSIONS)("with snapshot compression %s", (compression) => {
  test.each(
    sample([
      { writer: "apache", reader: OURS },
      { writer: OURS, reader: "apache" },
    ] as const),
  )("$reader opens and extends $writer's data directory, and $writer opens it again", async ({ writer, reader }) => {
    // Apache resumes the writer's sessions, so they need public passwords, as in any return to Apache.
    const settings = writer === "vivarium" ? { secretSessionPasswords: false } : {};
    const first = await start(writer, temporaryDirectory("data"), compression, settings);
    const sessions = await populate(first.port);
    const written = await dump(first);
    expect(written.size).toBeGreaterThan(35);
    await first.kill();

    await expectEqual(written, writer, first.dataDir, compression, writer);
    await expectEqual(written, reader, first.dataDir, compression, writer);

    const second = await start(reader, copyOf(first.dataDir), compression);
    await goOn(second.port, sessions);
    const continued = await dump(second);
    expect(continued.has("/ephemeral")).toBe(false);
    expect(continued.has("/mine")).toBe(true);
    await second.kill();
    await expectEqual(continued, reader, second.dataDir, compression, reader);
    await expectEqual(continued, writer, second.dataDir, compression, reader);
    // From the log alone, where the snapshots allow it.
    const logs = copyOf(second.dataDir);
    const snapshots = readdirSync(join(logs, "version-2")).filter(
      (name) => name.startsWith("snapshot.") && !name.endsWith(".tmp"),
    );
    snapshots.sort((a, b) => zxidOf(b) - zxidOf(a));
    for (const newest of snapshots.slice(0, 1)) rmSync(join(logs, "version-2", newest));
    if (snapshots.length === 1) return;
    const author = readdirSync(join(first.dataDir, "version-2")).includes(snapshots[1]!) ? writer : reader;
    await expectEqual(continued, writer, logs, compression, author);
  });
});

/** A data directory with a snapshot that has /p from before a closeSession (0x5), which lists none of its children. */
function withUnlistedClose(): string {
  const storage = new HistoryWriter();
  const { tree, disk, log, config } = storage;
  const write = (txn) => {
    const header = { clientId: SESSION, cxid: 1, zxid: tree.lastProcessedZxid + 1, time: 1, type: txn.type };
    tree.apply(header, txn, NO_LISTENER);
    const w = new Writer();
    writeTxnEntry(w, { header, txn, digest: { version: 2, high: tree.treeDigest.high, low: tree.treeDigest.low } });
    disk.event((cx) => log.append(cx, header.zxid, w.take()));
  };
  write({ type: OpCode.createSession, timeOut: SESSION_TIMEOUT });
  for (const [i, path] of ["/p", "/p/a", "/p/b"].entries())
    write({ type: OpCode.create, path, data: null, acl: OPEN, ephemeral: i > 0, parentCVersion: Math.max(1, i) });
  storage.roll();
  const writer = new SnapshotWriter(tree, [[SESSION, SESSION_TIMEOUT]], tree.lastProcessedZxid, config);
  const closeAfterParent = () =>
    writer.nodeCount === 2 && tree.ephemeralCount > 0 && write({ type: OpCode.closeSession, paths: [] });
  expect(writeSnapshot(disk, writer, 1, closeAfterParent)).toBeFalsy();
  const dataDir = temporaryDirectory("data");
  mkdirSync(join(dataDir, "version-2"));
  for (const [name, bytes] of storage.files()) writeFileSync(join(dataDir, "version-2", basename(name)), bytes);
  return dataDir;
}

test.each([OURS, "apache"] as const)(
  "%s replays a closeSession without paths over our snapshot exactly",
  async (by) => {
    const server = await start(by, withUnlistedClose(), "none");
    await using zk = await connect(server.address);
    expect(await zk.exists("/p")).toMatchObject({ pzxid: 5, numChildren: 0, cversion: 4 });
    expect(server.log()).not.toMatch(/digest.*(mismatch|not match)/i);
  },
);

function zxidOf(name: string): number {
  return Number.parseInt(name.split(".")[1]!, 16);
}

fullTest.each(COMPRESSIONS)("Apache's tools read our data files, with snapshot compression %s", async (compression) => {
  const server = await start(OURS, temporaryDirectory("data"), compression);
  await populate(server.port);
  await server.stop();
  const classPath = classPathWith();
  const directory = join(server.dataDir, "version-2");
  const files = readdirSync(directory);
  // A snapshot that was being written at the stop stays incomplete until the next start.
  const snapshots = files.filter((name) => name.startsWith("snapshot.") && !name.endsWith(".tmp"));
  const logs = files.filter((name) => name.startsWith("log."));
  expect(snapshots.length).toBeGreaterThan(1);
  expect(logs.length).toBeGreaterThan(1);
  // In lower case, `error` is the type of a failed txn, so it does not count.
  const complaint = /exception|Exception|warn|WARN|CRC|corrupt|fail|Fail|ERROR/;
  for (const name of snapshots) {
    const formatter = "org.apache.zookeeper.server.SnapshotFormatter";
    const { code, output } = await runJava(classPath, formatter, [join(directory, name)]);
    expect(code, output).toBe(0);
    expect(output).toMatch(/^ZNode Details/m);
    expect(withoutLog4j(output)).not.toMatch(complaint);
  }
  let transactions = 0;
  for (const name of logs) {
    const toolkit = "org.apache.zookeeper.server.persistence.TxnLogToolkit";
    const { code, output } = await runJava(classPath, toolkit, ["-d", join(directory, name)]);
    expect(code, output).toBe(0);
    expect(withoutLog4j(output)).not.toMatch(complaint);
    transactions += Number(/EOF reached after (\d+) txns/.exec(output)?.[1]);
  }
  expect(transactions).toBeGreaterThan(150);
});

/** The tools run without a logging configuration. */
function withoutLog4j(output: string): string {
  return output.replaceAll(/^log4j:WARN.*$/gm, "");
}
