/** `vivarium data verify` against the start of a real server, on disks that the simulator has crashed. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { verdictOn } from "../../../cli/data/inspect.ts";
import { hex } from "../../../cli/data/records.ts";
import type { DiskOp, FileName } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { StandaloneServer } from "../../../core/server/standalone.ts";
import { SNAPSHOT_DIRECTORY, snapshotFileName, temporaryNameOf } from "../../../core/storage/disk/files.ts";
import { replaceKeeping, truncateHistory } from "../../../core/storage/rewrite/history-rewrite.ts";
import { intactEntries } from "../../../core/storage/log/log-scan.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import { TxnLog } from "../../../core/storage/log/txn-log.ts";
import { zxidIn } from "../../../core/storage/log/txn-log-reader.ts";
import type { DataTree } from "../../../core/tree/data-tree.ts";
import type { ServeConfig } from "../../../net/config/file.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import { pathOf } from "../../../net/data/read-only-host.ts";
import { BOOT_FILE, BootMarker } from "../../../net/data/power-loss.ts";
import { SECTOR_BYTES, SURVIVALS } from "../../../sim/world/disk/file-image.ts";
import { runJob } from "../../support/disk-jobs.ts";
import type { Files } from "../../support/sim-storage.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { sized } from "../../support/size.ts";
import { configWith, HistoryWriter, zxidsIn } from "../../support/storage-history.ts";

const isLog = (name: string): boolean => name.includes("/log.");
const isMark = (name: string): boolean => /\/(newestLog|reached)\./.test(name);

/** As a host with forceSync=no, it reports a log as synced without syncing it. */
class UnsyncedStorage extends SimStorage {
  skipsSyncs = false;
  override sync(op: DiskOp, name: FileName): void {
    if (this.skipsSyncs && isLog(name)) this.syncDirectory(op, SNAPSHOT_DIRECTORY);
    else super.sync(op, name);
  }
}

const STORY = fc.record({
  /** A number is a txn with a value of that size. */
  steps: fc.array(
    fc.oneof({ weight: 3, arbitrary: fc.nat(900) }, fc.constantFrom("sync", "sync", "roll", "snapshot")),
    {
      minLength: 8,
      maxLength: 40,
      size: "max",
    },
  ),
  wroteWithSyncs: fc.boolean(),
  /** A leader's TRUNC or SNAP, which the crash interrupts after this many disk operations. */
  rewrite: fc.option(fc.tuple(fc.constantFrom("truncate", "aside", "replaced", "repair"), fc.nat(25)), { freq: 2 }),
  power: fc.constantFrom(undefined, "sectors", ...SURVIVALS),
  seed: fc.nat(1000),
  /** Sectors of the logs that turn to zeros later. */
  holes: fc.array(fc.tuple(fc.nat(9), fc.nat(9)), { maxLength: 1 }),
  /** As in a backup, only the snapshots and logs are left. */
  isCopy: fc.boolean(),
  startsWithSyncs: fc.boolean(),
  isMember: fc.boolean(),
});
type Story = typeof STORY extends fc.Arbitrary<infer Value> ? Value : never;

/** `acknowledged`: the txns that were reported as durable, and that no leader has taken back. */
function crashedFiles({ steps, wroteWithSyncs, rewrite, power, seed }: Story): { files: Files; acknowledged: Zxid[] } {
  const config = configWith({ forceSync: wroteWithSyncs, preAllocSize: 1024 });
  const writer = new HistoryWriter(config);
  const disk = new UnsyncedStorage(writer.files(), seed);
  disk.skipsSyncs = !wroteWithSyncs;
  const log = new TxnLog(config, writer.last);
  const written: Zxid[] = [];
  const sync = (): void => void (disk.event((cx) => log.sync(cx)) || disk.settle(log));
  for (const step of steps) {
    if (typeof step === "number") {
      const zxid = (written.length + 1) as Zxid;
      disk.event((cx) => log.append(cx, zxid, writer.payload(zxid, step)));
      written.push(zxid);
      continue;
    }
    sync();
    if (step !== "sync") log.roll();
    const { tree } = writer;
    if (step === "snapshot")
      runJob(disk, (io) => new SnapshotWriter(tree, [], tree.lastProcessedZxid, config).write(io));
  }
  disk.settle(log);
  let last = log.durableZxid;
  if (rewrite !== null) {
    const [how, operations] = rewrite;
    sync();
    disk.skipsSyncs = false;
    last = (how === "truncate" ? written.length >> 1 : 0) as Zxid;
    const snapshot = snapshotFileName(last, "none");
    if (how === "truncate") runJob(disk, (io) => truncateHistory(io, config, last), operations);
    else {
      disk.event((cx) => cx.append(temporaryNameOf(snapshot), writer.files().get(snapshot)!));
      runJob(disk, (io) => io.must(io.cx.sync(temporaryNameOf(snapshot))));
      const keeping = how === "replaced" ? how : "aside";
      runJob(disk, (io) => replaceKeeping(io, config, snapshot, keeping, how === "repair"), operations);
    }
  }
  disk.crash(power, seed);
  return { files: disk.files(), acknowledged: written.filter((zxid) => zxid <= last) };
}

function withHoles(files: Files, { holes, isCopy }: Story): Files {
  const logs = [...files].filter(([name]) => isLog(name));
  for (const [index, sector] of logs.length > 0 ? holes : []) {
    const [, bytes] = logs[index % logs.length]!;
    const at = (sector % Math.ceil(bytes.length / SECTOR_BYTES)) * SECTOR_BYTES;
    bytes.fill(0, at, at + SECTOR_BYTES);
  }
  return new Map([...files].filter(([name]) => !(isCopy && isMark(name))));
}

function layDown(root: string, files: Files, story: Story): ServeConfig {
  const at = (name: string): string => path.join(root, name);
  for (const volume of ["data", "log"]) {
    fs.rmSync(at(volume), { recursive: true, force: true });
    fs.mkdirSync(at(`${volume}/version-2`), { recursive: true });
  }
  const members = [1, 2, 3].map((id) => `server.${id}=127.0.0.1:${2000 + id}:${3000 + id}`);
  const lines = ["dataDir=./data", "dataLogDir=./log", "clientPort=2181", "initLimit=10", "syncLimit=5"];
  lines.push(`forceSync=${story.startsWithSyncs ? "yes" : "no"}`, ...(story.isMember ? members : []));
  fs.writeFileSync(at("data/myid"), "1");
  fs.writeFileSync(at("zoo.cfg"), lines.join("\n").replaceAll("./", `${root.replaceAll("\\", "/")}/`));
  const config = readConfigFile(at("zoo.cfg"), { env: {} });
  for (const [name, bytes] of files) {
    fs.mkdirSync(path.dirname(pathOf(config, name)), { recursive: true });
    fs.writeFileSync(pathOf(config, name), bytes);
  }
  if (story.isCopy) return config;
  if (story.power === undefined) new BootMarker(config.dataLogDir, story.wroteWithSyncs).set();
  else fs.writeFileSync(path.join(config.dataLogDir, BOOT_FILE), "an earlier boot");
  return config;
}

/** Undefined if the server exits, or waits for a repair. */
function treeServed(files: Files, { server, dataLogDir, forceSync }: ServeConfig): DataTree | undefined {
  const { lostPower } = new BootMarker(dataLogDir, forceSync);
  const config = { ...server, description: { ...server.description, lostPower: () => lostPower } };
  const actor = server.ensemble === undefined ? new StandaloneServer(config, 0) : new Peer(config, 0);
  const disk = new SimStorage(files);
  disk.event((cx) => actor.onStarted(cx));
  disk.settle(actor);
  const tree = (actor instanceof Peer ? actor.database : actor.state)?.tree;
  return tree !== undefined && tree.lastProcessedZxid >= 0 ? tree : undefined;
}

test("data verify: predicts what a start serves, and reports every acknowledged write that it would drop", async () => {
  const root = fs.mkdtempSync(path.join(tmpdir(), "vivarium-verify-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const seen = { refused: 0, dropped: 0, discarded: 0 };
  const property = fc.property(STORY, (story) => {
    const crashed = crashedFiles(story);
    const files = withHoles(crashed.files, story);
    const hasEvidenceOfSyncs = story.startsWithSyncs && [...files.keys()].some(isMark);
    // After a power loss, synced sectors that have turned to zeros cannot be told from unwritten ones.
    const isUndetectable = hasEvidenceOfSyncs && story.power !== undefined && story.holes.length > 0;
    const config = layDown(root, files, story);
    const { ok, recovery, files: records } = verdictOn(config);
    const tree = treeServed(files, config);
    if (tree === undefined) {
      seen.refused++;
      expect({ ok, recovery }).toEqual({ ok: false, recovery: { error: expect.any(String) } });
      return;
    }
    expect(recovery).toMatchObject({ zxid: hex(tree.lastProcessedZxid), nodes: tree.nodeCount });

    const served = zxidsIn(tree);
    const readable = [...files].flatMap(([name, bytes]) =>
      isLog(name) ? Array.from(intactEntries(bytes), ({ payload }) => zxidIn(payload, 0)) : [],
    );
    const dropped = crashed.acknowledged.filter((zxid) => readable.includes(zxid) && !served.includes(zxid));
    if (dropped.length > 0 && !isUndetectable) {
      seen.dropped++;
      expect({ ok, recovery }).toMatchObject({ ok: false, recovery: { loss: expect.any(String) } });
      const reported = records.reduce((sum, record) => sum + Number(record["dropped"] ?? 0), 0);
      expect(reported).toBeGreaterThanOrEqual(dropped.length);
    }
    if (hasEvidenceOfSyncs && story.holes.length === 0) {
      if (records.some((record) => record["discarded"] !== undefined)) seen.discarded++;
      expect(ok, "a crash of a server with syncs is no damage").toBe(true);
    }
  });
  await fc.assert(property, { seed: 75, numRuns: sized(300, 1500) });
  for (const [outcome, count] of Object.entries(seen)) expect(count, outcome).toBeGreaterThan(0);
});
