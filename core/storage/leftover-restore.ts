/**
 * What an interrupted restore of release ed0b5ce left. That release wrote `restore.ZXID` into dataDir, moved its history
 * to `before-restore.ZXID`, raised its epochs, and made the file its only snapshot. No quorum had promised that epoch, and
 * the other members may have taken writes since. So a member must never vote with that tree or with those epochs.
 */
import type { DirectoryName } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { counterOf, epochOf, parseZxidHex } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { explain } from "./disk-runner.ts";
import { raiseAcceptedEpoch } from "./epochs.ts";
import { displayName, fileIn, REWRITE_NOTE, SNAPSHOT_DIRECTORY, snapshotFileName } from "./files.ts";
import { beforeRestore, noteRestore } from "./history-rewrite.ts";
import { entriesOf } from "./listing.ts";
import type { Recovered } from "./recovery.ts";
import { REPAIR_REQUESTED } from "./repair-files.ts";
import { writeSmallFile } from "./small-file.ts";

const DATA_DIRECTORY = "data" as DirectoryName;
const LEFTOVER = /^restore\.([0-9a-f]{1,5}00000001)$/;

/** Run it before recovery. `isAlone`: no other server can have taken a write, so the restore is finished. */
export function* resolveLeftoverRestore(io: DiskIo, config: ServerConfig, isAlone: boolean): DiskJob {
  const names = entriesOf(yield* io.outcome(io.cx.list(DATA_DIRECTORY))).map(({ name }) => name);
  if (names.includes("restore.tmp")) yield* io.outcome(io.cx.remove(fileIn(DATA_DIRECTORY, "restore.tmp")));
  for (const name of names.filter((each) => LEFTOVER.test(each))) {
    const zxid = parseZxidHex(LEFTOVER.exec(name)![1]!)!;
    const job = isAlone ? finish(io, name, zxid) : abandon(io, config, name, zxid);
    yield* explain(displayName(fileIn(DATA_DIRECTORY, name), config.description), job);
    yield* io.must(io.cx.syncDirectory(DATA_DIRECTORY));
  }
}

function* finish(io: DiskIo, name: string, zxid: Zxid): DiskJob {
  const snapshot = snapshotFileName(zxid, "none");
  yield* raiseAcceptedEpoch(io, epochOf(zxid));
  yield* noteRestore(io, snapshot);
  yield* io.must(io.cx.rename(fileIn(DATA_DIRECTORY, name), snapshot));
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
}

function* abandon(io: DiskIo, config: ServerConfig, name: string, zxid: Zxid): DiskJob {
  if (yield* hasMovedFiles(io, zxid)) yield* writeSmallFile(io, REWRITE_NOTE, REPAIR_REQUESTED);
  const kept = fileIn(DATA_DIRECTORY, `abandoned-${name}`);
  yield* io.must(io.cx.rename(fileIn(DATA_DIRECTORY, name), kept));
  io.cx.facts.log("warn", "abandoned a restore that an earlier release began; request it again if it is still wanted", {
    file: displayName(kept, config.description),
  });
}

/** Whether the history is nothing but such a restore, installed completely. No quorum may ever have adopted it. */
export function* isUnconfirmedRestore(io: DiskIo, { tree, lastZxid, txnsReplayed }: Recovered): DiskJob<boolean> {
  if (txnsReplayed > 0 || lastZxid <= 0 || counterOf(lastZxid) !== 1 || tree.restoredAt === lastZxid) return false;
  return yield* hasMovedFiles(io, lastZxid);
}

/** Snapshots were moved first, and every history has one. */
function* hasMovedFiles(io: DiskIo, zxid: Zxid): DiskJob<boolean> {
  return entriesOf(yield* io.must(io.cx.list(beforeRestore("data", zxid)))).length > 0;
}
