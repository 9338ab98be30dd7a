/**
 * Cleans up after a restore from a backup that Vivarium 0.1.0 of 2026-12-25 began and did not finish. That release
 * wrote the backup to `restore.ZXID` in dataDir, moved the history to `before-restore.ZXID`, raised the epochs, and
 * made the backup the only snapshot. No quorum had accepted that epoch, and the other members may have taken writes
 * since. So an ensemble member must never vote with that tree or with those epochs.
 */
import type { FileName } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf, epochOf, parseZxidHex } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { QuorumConfig } from "../../quorum/config.ts";
import { DamageError } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { explain } from "../disk/disk-runner.ts";
import { raiseAcceptedEpoch } from "../member/epochs.ts";
import { displayName, fileIn, REWRITE_NOTE, SNAPSHOT_DIRECTORY, snapshotFileName } from "../disk/files.ts";
import type { History } from "./history-reading.ts";
import { beforeRestore, noteRestore } from "../rewrite/history-rewrite.ts";
import { DATA_ROOT, entriesOf } from "../disk/listing.ts";
import { REPAIR_REQUESTED } from "../rewrite/repair-files.ts";
import { writeSmallFile } from "../disk/small-file.ts";

const LEFTOVER = /^restore\.([0-9a-f]{1,5}00000001)$/;

/** Run it before recovery. A server that is alone finishes the restore; an ensemble member abandons it. */
export function* resolveLeftoverRestore(io: DiskIo, config: ServerConfig): DiskJob {
  const names = entriesOf(yield* io.outcome(io.cx.list(DATA_ROOT))).map(({ name }) => name);
  if (names.includes("restore.tmp")) yield* io.outcome(io.cx.remove(fileIn(DATA_ROOT, "restore.tmp")));
  for (const name of names.filter((each) => LEFTOVER.test(each))) {
    const zxid = parseZxidHex(LEFTOVER.exec(name)![1]!)!;
    const job = isAlone(config) ? finish(io, name, zxid) : abandon(io, config, name, zxid);
    yield* explain(displayName(fileIn(DATA_ROOT, name), config.description), job);
    yield* io.must(io.cx.syncDirectory(DATA_ROOT));
  }
}

function* finish(io: DiskIo, name: string, zxid: Zxid): DiskJob {
  const snapshot = snapshotFileName(zxid, "none");
  yield* raiseAcceptedEpoch(io, epochOf(zxid));
  yield* noteRestore(io, snapshot);
  yield* io.must(io.cx.rename(fileIn(DATA_ROOT, name), snapshot));
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
}

function* abandon(io: DiskIo, config: ServerConfig, name: string, zxid: Zxid): DiskJob {
  if ((yield* movedSnapshots(io, zxid)).length > 0) yield* writeSmallFile(io, REWRITE_NOTE, REPAIR_REQUESTED);
  const kept = fileIn(DATA_ROOT, `abandoned-${name}`);
  yield* io.must(io.cx.rename(fileIn(DATA_ROOT, name), kept));
  io.cx.facts.log("warn", "abandoned a restore that an earlier release began; request it again if it is still wanted", {
    file: displayName(kept, config.description),
  });
}

/** Whether the history is just such a finished restore. Throws on an ensemble member, since a quorum may lack it. */
export function* isEarlierRestore(io: DiskIo, config: ServerConfig, { tree, replay }: History): DiskJob<boolean> {
  const zxid = tree.lastProcessedZxid;
  if (replay.txnsReplayed > 0 || zxid <= 0 || counterOf(zxid) !== 1 || tree.restoredAt === zxid) return false;
  const files = yield* movedSnapshots(io, zxid);
  if (files.length === 0 || isAlone(config)) return files.length > 0;
  const message = "an earlier release restored a snapshot here, and no quorum is known to have adopted it";
  throw new DamageError(message, { kind: "files", files });
}

/** The snapshots that the restore moved away. It moved them first, so if there are none, it had moved nothing. */
function* movedSnapshots(io: DiskIo, zxid: Zxid): DiskJob<FileName[]> {
  const directory = beforeRestore("data", zxid);
  const entries = entriesOf(yield* io.must(io.cx.list(directory)));
  return entries.filter(({ name }) => name.startsWith("snapshot.")).map(({ name }) => fileIn(directory, name));
}

function isAlone({ ensemble, serverId }: ServerConfig): boolean {
  if (ensemble === undefined) return true;
  const members = QuorumConfig.parse(ensemble.members);
  return !("error" in members) && members.voters.every((id) => id === serverId);
}
