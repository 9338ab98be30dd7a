/**
 * Crosses every crash point of every rewrite with what may happen to the files next. A start must then give the tree of
 * an undisturbed start, with any later writes, or refuse.
 */
import path from "node:path";
import { pathToFileURL } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { NO_BUGS } from "../../../core/mutants.ts";
import { listHistory } from "../../../core/storage/disk/listing.ts";
import { TxnLog } from "../../../core/storage/log/txn-log.ts";
import { readHistory } from "../../../core/storage/startup/history-reading.ts";
import { LAST_RELEASE } from "../../compat/release.ts";
import { removeDirectory } from "../../interop/support/processes.ts";
import { buildRelease } from "../../interop/support/release.ts";
import { runJob } from "../../support/disk-jobs.ts";
import type { Files } from "../../support/sim-storage.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { HistoryWriter, recover, zxidsIn } from "../../support/storage-history.ts";
import { crashStates, MEMBER, REWRITES } from "./rewrites.ts";

const REFUSED = "refused";

let release;
beforeAll(async () => {
  const checkout = path.join(buildRelease(LAST_RELEASE.commit), "../../..");
  const storage = path.join(checkout, "dist/core/storage");
  const load = (file) => import(pathToFileURL(path.join(storage, file)).href);
  release = { ...(await load("startup/recovery.js")), ...(await load("disk/disk-runner.js")) };
  return () => removeDirectory(checkout);
});

/** Each node's zxid and the length of its value. */
const nodesOf = (tree) =>
  zxidsIn(tree).map((zxid) => `${zxid.toString(16)}:${tree.dataLength(tree.find(`/z${zxid}`))}`);

/** A member that finds no database waits for a leader's. */
const outcomeOf = (result) =>
  result.tree === undefined || result.lastZxid < 0 ? REFUSED : nodesOf(result.tree).join(" ");

function start(before: Files) {
  const disk = new SimStorage(before);
  return { tree: outcomeOf(recover(disk, MEMBER)), files: disk.files() };
}

function startRelease(before: Files) {
  const [disk, runner] = [new SimStorage(before), new release.DiskRunner()];
  let tree;
  disk.event((cx) =>
    runner.run(
      cx,
      (io) => release.recover(io, MEMBER),
      (_, result) => (tree = outcomeOf(result)),
    ),
  );
  disk.settle(runner);
  return { tree, files: disk.files() };
}

/** The mount afterwards hides what the start has written on that volume. */
function startWithout(volume: string, before: Files) {
  const isOnVolume = ([name]) => name.startsWith(`${volume}/`);
  const { tree, files } = start(new Map([...before].filter((file) => !isOnVolume(file))));
  return {
    tree,
    files: new Map([...[...files].filter((file) => !isOnVolume(file)), ...[...before].filter(isOnVolume)]),
  };
}

/** Apache's server ignores the note and the marks, loads the newest snapshot and the logs, and begins a new log. */
function writeAsApache(before: Files, epoch: "same" | "next") {
  const config = { ...MEMBER, forceSync: false };
  const found = runJob(new SimStorage(before), function* (io) {
    return yield* readHistory(io, config, yield* listHistory(io), NO_BUGS);
  });
  if (found instanceof Error || found.isEmpty) return undefined;
  const last = found.tree.lastProcessedZxid;
  const apache = Object.assign(new HistoryWriter(), { tree: found.tree, last, log: new TxnLog(config, last) });
  if (epoch === "next") apache.last = 4 * 2 ** 32;
  apache.writeMany(2);
  const logs = [...apache.files()].filter(([name]) => name.startsWith("log/"));
  return { files: new Map([...before, ...logs]), written: nodesOf(found.tree).slice(-2) };
}

/** If `version-2` itself is the mount point, that state is a limit: see docs/internals/damage.md. */
function isNewestLogDoubled(files: Files): boolean {
  const newest = [...files.keys()].findLast((name) => name.startsWith("log/version-2/log."))?.slice("log".length);
  return [...files.keys()].some((name) => name.startsWith("log/set-aside.") && name.endsWith(newest));
}

test.each(Object.entries(REWRITES))("%s: no crash and no later use of the files gives another tree", (_, rewrite) => {
  const states = crashStates(rewrite);
  const [before, after] = [start(rewrite.before).tree, start(states.at(-1).files).tree];
  expect([before === REFUSED, after === REFUSED, before === after]).toEqual([rewrite.isRepair === true, false, false]);
  const withOldLogs = rewrite.areLogsValid === true ? [before, REFUSED] : [];
  const wrong: string[] = [];
  for (const { at, files, isDone } of states) {
    const check = (next: string, tree: string, ...allowed: string[]) => {
      if (!allowed.includes(tree)) wrong.push(`${at}, then ${next}: ${tree}`);
    };
    const undisturbed = start(files).tree;
    check("a start", undisturbed, after, isDone ? after : before);
    for (const volume of ["data", "log", ...(isNewestLogDoubled(files) ? [] : ["log/version-2"])]) {
      const first = startWithout(volume, files);
      check(`a start without ${volume}`, first.tree, undisturbed, REFUSED);
      check(`starts without and with ${volume}`, start(first.files).tree, undisturbed, ...withOldLogs);
    }
    const earlier = startRelease(files);
    check("the last release", earlier.tree, undisturbed, REFUSED);
    check("the last release and a start", start(earlier.files).tree, undisturbed);
    for (const epoch of ["same", "next"] as const) {
      const apache = writeAsApache(files, epoch);
      if (apache === undefined) continue;
      check(
        `Apache's writes in the ${epoch} epoch`,
        start(apache.files).tree,
        [undisturbed, ...apache.written].join(" "),
        REFUSED,
      );
    }
  }

  expect(states.length).toBeGreaterThan(8);
  expect(wrong).toEqual([]);
});
