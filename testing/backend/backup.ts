/** The option `backup`: turns a snapshot into the files with which each server of a run starts. */
import { buffer } from "node:stream/consumers";
import type { Millis } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { epochOf, packZxid } from "../../core/base/zxid.ts";
import type { ServerConfig } from "../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { emptyTree } from "../../core/storage/snapshot/empty-tree.ts";
import { compressionOf, fileIn, SNAPSHOT_DIRECTORY, snapshotFileName } from "../../core/storage/disk/files.ts";
import { SnapshotReader } from "../../core/storage/snapshot/snapshot-reader.ts";
import type { DataTree } from "../../core/tree/data-tree.ts";
import { NO_LISTENER } from "../../core/tree/data-tree.ts";
import { encodeImage } from "../../net/backup/image.ts";
import { WALL_ORIGIN } from "../../sim/world/host/clock.ts";
import { readBounded } from "../../net/system/read-file.ts";

/** Contents by name, such as `data/version-2/currentEpoch`. */
export type ServerFiles = ReadonlyMap<string, Uint8Array>;

export interface Backup {
  readonly serverFiles: ServerFiles;
  /** The usual start of the simulated wall clocks, or the first whole second after the newest node if that is later. */
  readonly wallOrigin: Millis;
}

/** Node reads less than 2 GiB at once. */
const BYTES_MAX = 2047 * 2 ** 20;
/** The start of the year 10000. A later time in a node is no date, and clocks could not go on from it. */
const DATES_END: Millis = 253_402_300_800_000;

/** Leaves out the sessions and their ephemeral nodes, whose clients are not in the test. Errors name the file. */
export async function readBackup(file: string, settings: Partial<ServerConfig> = {}): Promise<Backup> {
  const config = { ...DEFAULT_SERVER_CONFIG, ...settings };
  const tree = emptyTree(config);
  try {
    const reader = new SnapshotReader(tree, compressionOf(file), config.juteMaxBuffer + config.juteMaxBufferExtra);
    if (reader.feed(new Uint8Array(readBounded(file, BYTES_MAX)), true) !== "loaded") throw new Error(reader.failure);
  } catch (error) {
    throw new Error(`backup: cannot read ${file} as a snapshot: ${(error as Error).message}`, { cause: error });
  }
  const newest = newestIn(tree);
  const epoch = epochOf(newest.zxid) + 1;
  const zxid = packZxid(epoch, 0);
  const type = OpCode.closeSession;
  for (const clientId of Array.from(tree.sessionsWithEphemerals()) as SessionId[])
    tree.apply({ clientId, cxid: 0, zxid, time: 0, type }, { type, paths: undefined }, NO_LISTENER);
  tree.lastProcessedZxid = zxid;
  const snapshot = new Uint8Array(await buffer(encodeImage({ tree, sessions: new Map() }, config)));
  const files = new Map([[snapshotFileName(zxid, "none"), snapshot]]);
  for (const name of ["acceptedEpoch", "currentEpoch"])
    files.set(fileIn(SNAPSHOT_DIRECTORY, name), new TextEncoder().encode(String(epoch)));
  return { serverFiles: files, wallOrigin: Math.max(WALL_ORIGIN, 1000 * (Math.floor(newest.time / 1000) + 1)) };
}

/** A snapshot need not record its last zxid, and may hold later changes. */
function newestIn(tree: DataTree): { readonly zxid: Zxid; readonly time: Millis } {
  let [zxid, time] = [0, 0];
  const nodes = [tree.find("/")];
  for (const node of nodes) {
    zxid = Math.max(zxid, tree.czxid(node), tree.mzxid(node), tree.pzxid(node));
    time = Math.max(time, ...[tree.ctime(node), tree.mtime(node)].filter((at) => at < DATES_END));
    for (let child = tree.firstChild(node); child >= 0; child = tree.nextSibling(child)) nodes.push(child);
  }
  return { zxid: zxid as Zxid, time };
}
