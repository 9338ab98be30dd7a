/**
 * Every directory sync of core, in its place among the changes of names. Some matter only after two crashes, or on a
 * file system without a journal, so directory-syncs.txt records the order itself. Invariant F5 checks it in runs.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { FileName } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { Outbox } from "../../../core/outbox.ts";
import { QuorumConfig } from "../../../core/quorum/config.ts";
import { DynamicConfigFiles } from "../../../core/server/dynamic-config.ts";
import { takeLossRequest } from "../../../core/server/loss-request.ts";
import { Repair } from "../../../core/server/repair.ts";
import type { DiskIo, DiskJob } from "../../../core/storage/disk/disk-runner.ts";
import { DiskRunner } from "../../../core/storage/disk/disk-runner.ts";
import { REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import {
  finishRewrite,
  replaceKeeping,
  replaceKeepingTail,
  resetHistory,
  truncateHistory,
} from "../../../core/storage/rewrite/history-rewrite.ts";
import { resolveLeftoverRestore } from "../../../core/storage/startup/leftover-restore.ts";
import { rewriteLost } from "../../../core/storage/lost-files/rewrite.ts";
import { purge } from "../../../core/storage/rewrite/purge.ts";
import { recover } from "../../../core/storage/startup/recovery.ts";
import { RecoveryCell } from "../../../core/storage/member/recovery-events.ts";
import { markRepaired, setHistoryAside } from "../../../core/storage/rewrite/repair-files.ts";
import { salvage } from "../../../core/storage/startup/salvage.ts";
import { planTail } from "../../../core/storage/rewrite/tail-plan.ts";
import { cutTornTail } from "../../../core/storage/log/torn-tail.ts";
import { KeyFile } from "../../../core/storage/member/key-file.ts";
import { TxnLog } from "../../../core/storage/log/txn-log.ts";
import { ascii } from "../../support/bytes.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { projectFiles, ROOT } from "../../support/project.ts";
import type { Files } from "../../support/sim-storage.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, recovered } from "../../support/storage-history.ts";

const config = configWith();
const SNAPSHOT = "data/version-2/snapshot.9" as FileName;
const LOG = "log/version-2/log.1" as FileName;
const NONE: Files = new Map();

/** snapshot.0, and then a log with two txns and a snapshot, `count` times. */
function history(count = 1): Files {
  const writer = new HistoryWriter();
  for (let i = 0; i < count; i++) {
    writer.writeMany(2);
    writer.snapshot();
  }
  return writer.files();
}
const plus = (name: string, text = "", files = history()): Files => new Map(files).set(name, ascii(text));
const job = (body: (io: DiskIo) => DiskJob<unknown>) => (disk: SimStorage) =>
  expect(runJob(disk, body)).not.toBeInstanceOf(Error);
const start = job((io) => recover(io, config));
const finish = job((io) => finishRewrite(io, config));

function abandonAndLog(disk: SimStorage): void {
  const log = new TxnLog(config, 0 as Zxid);
  disk.event((cx) => log.abandonTail(cx));
  disk.settle(log);
  for (const step of ["abandonTail", "sync"] as const) {
    disk.event((cx) => [log.append(cx, 1 as Zxid, new Uint8Array(32)), log[step](cx)]);
    disk.settle(log);
  }
}

function reconfigure(disk: SimStorage): void {
  const runner = new DiskRunner();
  const files = new DynamicConfigFiles(configWith({ ensemble: { configFile: "zoo.cfg" } as never }), runner);
  const members = QuorumConfig.EMPTY.withVersion(5 as Zxid);
  runJob(disk, (io) => files.makeDurable(io));
  disk.event((cx) => [files.propose(cx, members), files.activate(cx, members)]);
  disk.settle(runner);
}

function* repair(io: DiskIo): DiskJob {
  const parts = { config, bugs: NO_BUGS, stats: { count() {} } };
  yield* new Repair(parts, new RecoveryCell()).recover(io, { isAlone: false });
  yield* setHistoryAside(io, config);
  yield* markRepaired(io);
}

/** Memory has two applied txns, and one that is only logged. */
function rewrite(io: DiskIo): DiskJob {
  // `runJob` has no timers.
  io.sleep = function* () {};
  const { tree, sessions, lastZxid: applied } = recovered(new SimStorage(history()));
  const unapplied = [{ zxid: 3, payload: new Uint8Array(32) }] as never;
  const memory = {
    history: { tree, sessions, applied, isFuzzy: false, unapplied, log: new TxnLog(config, 3 as Zxid) },
  };
  return rewriteLost(io, config, memory, new Set([LOG, "data/version-2/currentEpoch" as FileName]), function* () {});
}

/** A marked history, which another server has continued in a new epoch. */
function continued(): Files {
  const writer = new HistoryWriter();
  writer.write();
  writer.roll();
  writer.nextEpoch();
  writer.writeMany(2);
  return writer.files();
}

const JOBS: Record<string, readonly [Files, (disk: SimStorage) => void]> = {
  "start after a jump of zxids": [continued(), start],
  "first start": [plus("data/initialize", "", NONE), start],
  "start beside a leftover initialize": [plus("data/initialize", ""), start],
  start: [history(), start],
  "start with db.autocreate=false": [history(), job((io) => recover(io, { ...config, dbAutocreate: false }))],
  "torn tail": [history(), job((io) => cutTornTail(io, config.description, { file: LOG, offset: 16, end: 17 }))],
  "logs that were never synced": [
    plus("log/version-2/log.3", "\0"),
    job((io) =>
      recover(io, { ...config, forceSync: false, description: { ...config.description, lostPower: () => true } }),
    ),
  ],
  "abandoned logs, and a new one": [NONE, abandonAndLog],
  purge: [history(5), job((io) => purge(io, 3))],
  TRUNC: [history(), job((io) => truncateHistory(io, config, 1 as Zxid))],
  "interrupted SNAP": [plus(REWRITE_NOTE, "keep snapshot.2"), finish],
  "SNAP that keeps the files": [
    plus(`${SNAPSHOT}.tmp`),
    job((io) => replaceKeeping(io, config, SNAPSHOT, "replaced", false)),
  ],
  "SNAP that keeps a tail": [
    plus(`${SNAPSHOT}.tmp`, "", history(2)),
    job(function* (io) {
      yield* replaceKeepingTail(io, config, SNAPSHOT, yield* planTail(io, config, { zxid: 1 }));
    }),
  ],
  "SNAP that keeps a long tail": [
    plus(`${SNAPSHOT}.tmp`),
    job((io) =>
      replaceKeepingTail(io, config, SNAPSHOT, {
        tail: { bytes: 9, from: 1, count: 1, snapshotsFrom: 2 },
        padded: [],
        files: { snapshots: [], logs: [] },
      }),
    ),
  ],
  "SNAP of an older tree": [history(2), job((io) => resetHistory(io, config, "data/version-2/snapshot.2" as FileName))],
  "SNAP that sets several later logs aside": [
    plus("data/version-2/snapshot.1.tmp", "", history(3)),
    job((io) => replaceKeeping(io, config, "data/version-2/snapshot.1" as FileName, "aside", false)),
  ],
  "TRUNC of several logs": [history(3), job((io) => truncateHistory(io, config, 1 as Zxid))],
  "interrupted restore": [plus(REWRITE_NOTE, "restore snapshot.2"), finish],
  "restore of an earlier release": [plus("data/restore.100000001"), job((io) => resolveLeftoverRestore(io, config))],
  repair: [plus(REWRITE_NOTE, "repair requested"), job(repair)],
  "removed files": [NONE, job(rewrite)],
  salvage: [plus(SNAPSHOT, "x", NONE), job((io) => salvage(io, () => recover(io, config), 1))],
  "request to accept a loss": [
    plus("data/accept-loss"),
    job((io) =>
      takeLossRequest(
        io,
        () => "no",
        () => "",
      ),
    ),
  ],
  reconfiguration: [plus("conf/zoo.cfg"), reconfigure],
  "a key that a killed server has left": [plus("data/sessionKey"), job((io) => new KeyFile(new DiskRunner()).read(io))],
};

test("directory syncs: each disk job syncs between the changes of names that depend on each other", async () => {
  const orders = Object.entries(JOBS).map(([title, [files, run]]) => {
    const disk = new SimStorage(files);
    run(disk);
    const steps = disk.requests.map(({ verb, name, otherName }) => `  ${verb} ${name} ${otherName}`.trimEnd());
    return [title, ...steps.filter((step) => !/^ +(readAt|list|reserve|append|remove .*\.tmp$)/.test(step))].join("\n");
  });
  await expect(`${orders.join("\n").replace(/\d{13}/g, "TIME")}\n`).toMatchFileSnapshot("directory-syncs.txt");
});

test("directory syncs: the jobs reach every line of core that syncs a directory", () => {
  const callers: string[] = [];
  const original = Object.getOwnPropertyDescriptor(Outbox.prototype, "syncDirectory")!.value as Outbox["syncDirectory"];
  const spy = vi.spyOn(Outbox.prototype, "syncDirectory").mockImplementation(function (this: Outbox, directory) {
    callers.push(new Error("a sync").stack!.replaceAll("\\", "/"));
    return original.call(this, directory);
  });
  onTestFinished(() => spy.mockRestore());
  for (const [files, run] of Object.values(JOBS)) run(new SimStorage(files));
  // The npm scripts run the tests against the built modules.
  const isBuilt = callers.some((stack) => stack.includes("/dist/core/"));
  const places = projectFiles()
    .filter((file) => file.startsWith("core/") && file.endsWith(".ts"))
    .map((file) => (isBuilt ? `dist/${file.replace(/ts$/, "js")}` : file))
    .flatMap((file) =>
      readFileSync(join(ROOT, file), "utf8")
        .split("\n")
        .flatMap((line, i) => (/^(?! +\*).*cx\.syncDirectory\(/.test(line) ? `${file}:${i + 1}:` : [])),
    );
  expect(places.length).toBeGreaterThan(30);
  expect(places.filter((place) => !callers.some((stack) => stack.includes(place)))).toEqual([]);
});

/** The disks after a kill at each operation of `first`, and a power loss at each change that `second` makes. */
function* afterTwoCrashes(files: Files, first: (io: DiskIo) => DiskJob<unknown>, second = first) {
  for (let killed = 1; ; killed++) {
    const trial = new SimStorage(files);
    if (runJob(trial, first, killed) !== "unfinished") return;
    if (!["rename", "remove"].includes(trial.requests[killed - 1]!.verb)) continue;
    trial.crash(undefined, 0);
    const before = trial.requests.length;
    runJob(trial, second);
    for (const [i, { verb }] of trial.requests.slice(before).entries()) {
      for (let seed = 0; seed < 24 && (verb === "rename" || verb === "remove"); seed++) {
        const disk = new SimStorage(files);
        runJob(disk, first, killed);
        disk.crash(undefined, 0);
        runJob(disk, second, i + 1);
        disk.crash("sectors", seed);
        yield disk;
      }
    }
  }
}

test("purge: a kill and then a power loss leave no gap between two logs", () => {
  for (const disk of afterTwoCrashes(history(5), (io) => purge(io, 3))) {
    const logs = [...disk.files().keys()].flatMap((name) => /\/log\.(\d)/.exec(name)?.[1] ?? []);
    expect("13579").toContain(logs.join(""));
  }
});

test("SNAP: a kill and then a power loss leave the old history or the new one", () => {
  // The logs before snapshot.6 are purged, and the leader's tree is older than that.
  const files = new Map([...history(4)].filter(([name]) => /snapshot\.[26]|log\.7/.test(name)));
  const snap = (io: DiskIo) => resetHistory(io, configWith(), "data/version-2/snapshot.2" as FileName);
  for (const disk of afterTwoCrashes(files, snap, (io) => recover(io, config)))
    expect([2, 8]).toContain(recovered(disk).lastZxid);
});
