/** Each way in which a member replaces its history, as its role carries it out, and the files at every crash point. */
import { packZxid } from "../../../core/base/zxid.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { QuorumConfig } from "../../../core/quorum/config.ts";
import { DiskRunner } from "../../../core/storage/disk/disk-runner.ts";
import { Lineage } from "../../../core/storage/member/lineage-file.ts";
import { markRepaired } from "../../../core/storage/rewrite/repair-files.ts";
import { installRestored, installSnapshot, installTruncation } from "../../../core/zab/install.ts";
import type { Survival } from "../../../sim/world/disk/file-image.ts";
import type { Files } from "../../support/sim-storage.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, recovered } from "../../support/storage-history.ts";
import { filesOf } from "./disks.ts";

/** A member with the production sample's settings, and a volume for its logs. */
export const MEMBER = configWith({
  ensemble: {} as never,
  dbAutocreate: false,
  description: { ...configWith().description, hasTwoDirectories: () => true },
});

export interface Rewrite {
  readonly before: Files;
  /** Requests the first disk operations. `done` is called after the last. */
  readonly begin: (cx, host, done: () => void) => void;
  /** The old files do not load, and no start may succeed before the end. */
  readonly isRepair?: boolean;
  /** The old logs continue the new tree, and the rewrite deletes them. If their volume was missing for that, they count. */
  readonly areLogsValid?: boolean;
}

/** Words are steps: a number of txns, `s` for a snapshot, `r` for a new log, and `e` for a new epoch. */
function history(steps: string, valueBytes = 0): HistoryWriter {
  const writer = new HistoryWriter();
  for (const step of steps.split(" ")) {
    if (step === "s") writer.snapshot();
    else if (step === "r") writer.roll();
    else if (step === "e") writer.nextEpoch();
    else for (let i = 0; i < Number(step); i++) writer.write(valueBytes);
  }
  return writer;
}

const memberWith = (steps: string, valueBytes = 0): Files =>
  filesOf({ acceptedEpoch: "3", currentEpoch: "1" }, history(steps, valueBytes).files());

/** A start replaces the marks of logs by one of the last zxid. */
function restarted(files: Files): Files {
  const disk = new SimStorage(files);
  recovered(disk, MEMBER);
  return disk.files();
}

const snap =
  (leader: string, keeping?): Rewrite["begin"] =>
  (cx, host, done) =>
    installSnapshot(
      cx,
      host,
      { tree: history(leader).tree, sessions: new Map(), theirs: { spans: [] }, keeping },
      done,
    );

/** Values of one byte tell a foreign history from the leader's. */
const FOREIGN = 1;

export const REWRITES: Readonly<Record<string, Rewrite>> = {
  SNAP: { before: memberWith("e 3 s 2"), begin: snap("e 9") },
  "SNAP of a later epoch": { before: memberWith("e 3 s 2"), begin: snap("e 7 e 2") },
  "SNAP of a tree that lacks the last proposals": {
    before: memberWith("e 3 s 4 r 1 r 1"),
    begin: snap("e 6"),
    areLogsValid: true,
  },
  "SNAP with a tail": { before: memberWith("e 3 s 2 r 3"), begin: snap("e 4 e 2", { zxid: packZxid(1, 4) }) },
  "SNAP with a set-aside": { before: memberWith("e 3 s 4 r 3", FOREIGN), begin: snap("e 5", "aside") },
  "SNAP with a set-aside of logs that a snapshot ends": {
    before: restarted(memberWith("e 3 r 7 s", FOREIGN)),
    begin: snap("e 5", "aside"),
  },
  "SNAP with a set-aside of a history without logs": {
    before: restarted(
      filesOf(
        { "log.100000001": undefined, "newestLog.100000001": undefined, lineage: "" },
        memberWith("e 9 s", FOREIGN),
      ),
    ),
    begin: snap("e 5", "aside"),
  },
  "SNAP with a set-aside of a log that the leader's next txn would name": {
    before: memberWith("e 3 s 2 r 3", FOREIGN),
    begin: snap("e 5", "aside"),
  },
  "SNAP with a set-aside of several later logs": {
    before: memberWith("e 3 s 3 r 2 r e 2", FOREIGN),
    begin: snap("e 5", "aside"),
  },
  "TRUNC at the end of a log": {
    before: memberWith("e 3 s 1 r 2"),
    begin: (cx, host, done) => installTruncation(cx, host, { zxid: packZxid(1, 4) }, () => {}, done),
  },
  TRUNC: {
    before: memberWith("e 3 s 2 r 2 s 1"),
    begin: (cx, host, done) => installTruncation(cx, host, { zxid: packZxid(1, 4) }, () => {}, done),
  },
  repair: {
    before: filesOf({ "log.100000004": "no log of this server" }, memberWith("e 3 s 2")),
    begin: (cx, host, done) => snap("e 9")(cx, host, (then) => host.disk.run(then, markRepaired, done)),
    isRepair: true,
  },
  restore: {
    before: memberWith("e 3 s 4"),
    begin: (cx, host, done) =>
      installRestored(cx, host, { tree: history("2", FOREIGN).tree, sessions: new Map() }, packZxid(3, 1), done),
  },
};

/** Runs a rewrite until `operations` of its disk operations have taken effect. */
function run({ before, begin, isRepair = false }: Rewrite, operations: number) {
  const disk = new SimStorage(before);
  const runner = new DiskRunner();
  // This host has no timers.
  const withoutSleep = (job) => (io) => job(Object.assign(io, { *sleep() {} }));
  const host = {
    config: MEMBER,
    ensemble: MEMBER.ensemble,
    disk: { run: (cx, job, done) => runner.run(cx, withoutSleep(job), done) },
    lineage: new Lineage(),
    repair: { isNeeded: isRepair },
    epochs: { current: 1 },
    log: {},
    view: { current: QuorumConfig.EMPTY },
    state: { config: MEMBER, bugs: NO_BUGS, stats: { count() {} }, tree: { lastProcessedZxid: 0 } },
    restore: { onCommitPoint() {} },
    dropDivergedConfig: () => false,
    replaceDatabase() {},
  };
  let isDone = false;
  disk.event((cx) => begin(cx, host, () => (isDone = true)));
  disk.settle(runner, operations);
  return { disk, isDone };
}

/** A kill, and power losses that keep none or some of what was not synced. */
const CRASHES: readonly (readonly [Survival | undefined, number])[] = [
  [undefined, 0],
  ["nothing", 0],
  ...[1, 2, 3, 4].map((seed) => ["mixed", seed] as const),
];

/** The distinct files that crashes leave. The last entry is that of the finished rewrite. */
export function crashStates(
  rewrite: Rewrite,
): { readonly at: string; readonly files: Files; readonly isDone: boolean }[] {
  const states = new Map();
  for (let operations = 0, isDone = false; !isDone; operations++) {
    if (operations === 200) throw new Error("the rewrite does not end");
    for (const [survival, seed] of CRASHES) {
      const ended = run(rewrite, operations);
      ended.disk.crash(survival, 100 * operations + seed);
      const files = ended.disk.files();
      const key = JSON.stringify([ended.isDone, ...Array.from(files, ([name, bytes]) => [name, ...bytes])]);
      const at = `${survival === undefined ? "a kill" : `a power loss (${survival})`} after ${operations} operations`;
      if (!states.has(key)) states.set(key, { at, files, isDone: ended.isDone });
      isDone = ended.isDone;
    }
  }
  return [...states.values()];
}
