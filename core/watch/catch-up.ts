/**
 * setWatches and setWatches2 (Java: DataTree.setWatches). A client that reconnects lists its watches and the last zxid
 * that it saw. Watches whose node has changed since fire at once, and the rest are set again. As in Java,
 * duplicates are not merged, and the events have the zxid -1. Persistent watches never fire here.
 *
 * As in Apache 3.9.6 (CVE-2026-59739), a watch on a node that the client may not read is used up without an event.
 * NodeDeleted is always sent: a missing node has no ACL, and `exists` tells any client that it is missing.
 *
 * The paths are read from the request's bytes. A string for each would take most of the time.
 */
import type { Zxid } from "../base/zxid.ts";
import { Reader } from "../jute/reader.ts";
import { EventType } from "../protocol/headers.ts";
import { ZXID_NONE } from "./watch-table.ts";
import type { WatchTable, Watcher } from "./watch-table.ts";
import { PathKey } from "./watched-paths.ts";

/** The lists of setWatches2, in the order of the request. setWatches has the first three. */
const LISTS = ["data", "exist", "child", "persistent", "recursive"] as const;
type List = (typeof LISTS)[number];

export interface CatchUpRequest {
  readonly relativeZxid: Zxid;
  readonly lists: readonly List[];
  /** The watches in all lists, a persistent one counted twice, as in the table. */
  readonly count: number;
  /** Stands at the first list. */
  readonly body: Reader;
}

/** A zxid is undefined if the node does not exist. */
export interface WatchedNodes {
  mzxidOf(path: PathKey): Zxid | undefined;
  /** "stalled" if the node's counter is full, so that its pzxid no longer shows creates. */
  pzxidOf(path: PathKey): Zxid | "stalled" | undefined;
  /** Whether the watcher may read the node, which exists. */
  mayRead(path: PathKey): boolean;
}

const KEY = new PathKey();
const NO_EVENT = 0;

/** Undefined when the body is malformed, or a vector or a path is null: the answer is then MARSHALLINGERROR. */
export function readCatchUp(r: Reader, hasPersistent: boolean): CatchUpRequest | undefined {
  const relativeZxid = r.zxid();
  const body = new Reader(r.bytes, r.offset, r.end);
  const lists = hasPersistent ? LISTS : LISTS.slice(0, 3);
  let count = 0;
  for (const list of lists) {
    const paths = r.count(4);
    if (paths < 0) return undefined;
    count += list === "persistent" ? 2 * paths : paths;
    for (let i = 0; i < paths; i++) {
      const length = r.int();
      if (length < 0 || length > r.lengthMax || length > r.remaining) return undefined;
      r.offset += length;
    }
  }
  return r.failed ? undefined : { relativeZxid, lists, count, body };
}

/**
 * Restores the watches of `request`, and yields after each `sliceBytes` of it. The tree may change between slices, as it
 * may between the requests of a client that splits its list. Returns false, with the rest undone, as soon as the
 * watcher's watches take more than `bytesMax`.
 */
export function* catchUp(
  watches: WatchTable,
  watcher: Watcher,
  request: CatchUpRequest,
  nodes: WatchedNodes,
  { sliceBytes = Infinity, bytesMax = Infinity }: { readonly sliceBytes?: number; readonly bytesMax?: number } = {},
): Generator<void, boolean> {
  const { relativeZxid, lists, body } = request;
  // A slice sends its events last: an event may close the connection, and no watch may be added after that.
  const missed: [type: number, path: string][] = [];
  const sendMissed = (): void => {
    for (const [type, path] of missed.splice(0)) watcher.watchFired(type, path, ZXID_NONE);
  };
  let sliceEnd = body.offset + sliceBytes;
  for (const list of lists) {
    for (let left = body.count(4); left > 0; left--) {
      if (body.offset >= sliceEnd) {
        sliceEnd = body.offset + sliceBytes;
        yield sendMissed();
      }
      const length = body.int();
      const path = KEY.setBytes(body.bytes, body.offset, length);
      body.offset += length;
      const type = missedEvent(list, path, relativeZxid, nodes);
      if (type === NO_EVENT) {
        if (watches.restore(path, watcher, list === "exist" ? "data" : list) > bytesMax) return false;
      } else if (type === EventType.nodeDeleted || nodes.mayRead(path)) missed.push([type, path.text]);
    }
  }
  sendMissed();
  return true;
}

function missedEvent(list: List, path: PathKey, relativeZxid: Zxid, nodes: WatchedNodes): number {
  switch (list) {
    case "data": {
      const mzxid = nodes.mzxidOf(path);
      if (mzxid === undefined) return EventType.nodeDeleted;
      return mzxid > relativeZxid ? EventType.nodeDataChanged : NO_EVENT;
    }
    case "exist":
      // The node was missing when the watch was set, so the watch fires if it exists now, whatever its zxid.
      return nodes.mzxidOf(path) !== undefined ? EventType.nodeCreated : NO_EVENT;
    case "child": {
      const pzxid = nodes.pzxidOf(path);
      if (pzxid === undefined) return EventType.nodeDeleted;
      // The client may have missed a create. Java sends no event for that.
      if (pzxid === "stalled") return EventType.nodeChildrenChanged;
      return pzxid > relativeZxid ? EventType.nodeChildrenChanged : NO_EVENT;
    }
    case "persistent":
    case "recursive":
      return NO_EVENT;
  }
}
