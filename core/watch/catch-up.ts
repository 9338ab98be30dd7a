/**
 * setWatches and setWatches2 (Java: DataTree.setWatches). A client that reconnects lists its watches and the last zxid
 * that it saw. Watches whose node has changed since fire at once, and the rest are set again. As in Java there is no
 * ACL check, duplicates are not merged, and the events have the zxid -1. Persistent watches never fire here.
 */
import type { Zxid } from "../base/zxid.ts";
import { EventType } from "../protocol/headers.ts";
import { ZXID_NONE } from "./watch-table.ts";
import type { WatchTable, Watcher } from "./watch-table.ts";

type Paths = readonly (string | null)[] | null;

/** The requests' bodies; setWatches is one without the persistent lists. */
export interface CatchUpRequest {
  readonly relativeZxid: Zxid;
  readonly dataWatches: Paths;
  readonly existWatches: Paths;
  readonly childWatches: Paths;
  readonly persistentWatches?: Paths;
  readonly persistentRecursiveWatches?: Paths;
}

/** The zxids of a node; undefined if it does not exist. */
export interface NodeZxids {
  mzxidOf(path: string): Zxid | undefined;
  pzxidOf(path: string): Zxid | undefined;
}

/** False, with nothing done, when a vector or a path is null: the answer is then MARSHALLINGERROR. */
export function catchUp(watches: WatchTable, watcher: Watcher, request: CatchUpRequest, nodes: NodeZxids): boolean {
  const { relativeZxid, dataWatches, existWatches, childWatches } = request;
  const { persistentWatches = NO_PATHS, persistentRecursiveWatches = NO_PATHS } = request;
  if (!allSet(dataWatches) || !allSet(existWatches) || !allSet(childWatches)) return false;
  if (!allSet(persistentWatches) || !allSet(persistentRecursiveWatches)) return false;

  // Events are sent last: an event may close the connection, and no watch may be added after that.
  const missed: [type: number, path: string][] = [];
  for (const path of dataWatches) {
    const mzxid = nodes.mzxidOf(path);
    if (mzxid === undefined) missed.push([EventType.nodeDeleted, path]);
    else if (mzxid > relativeZxid) missed.push([EventType.nodeDataChanged, path]);
    else watches.addData(path, watcher);
  }
  for (const path of existWatches) {
    // The node was missing when the watch was set, so the watch fires if it exists now, whatever its zxid.
    if (nodes.mzxidOf(path) !== undefined) missed.push([EventType.nodeCreated, path]);
    else watches.addData(path, watcher);
  }
  for (const path of childWatches) {
    const pzxid = nodes.pzxidOf(path);
    if (pzxid === undefined) missed.push([EventType.nodeDeleted, path]);
    else if (pzxid > relativeZxid) missed.push([EventType.nodeChildrenChanged, path]);
    else watches.addChild(path, watcher);
  }
  for (const path of persistentWatches) watches.addPersistent(path, watcher, false);
  for (const path of persistentRecursiveWatches) watches.addPersistent(path, watcher, true);
  for (const [type, path] of missed) watcher.watchFired(type, path, ZXID_NONE);
  return true;
}

const NO_PATHS: readonly string[] = [];

function allSet(paths: Paths): paths is readonly string[] {
  return paths !== null && paths.every((path) => path !== null);
}
