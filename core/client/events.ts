/** Client states and watch events. */
import type { Zxid } from "../base/zxid.ts";

/**
 * `connecting`: not connected, and the session may or may not be alive (Curator: SUSPENDED). `connected`, or
 * `connectedReadOnly` to a server without a quorum. The rest are final. `expired`: the session has ended (Curator:
 * LOST). `authFailed`: credentials were refused. `closed`: by `close`, or after `connectTimeout`.
 */
export type ClientState = "connecting" | "connected" | "connectedReadOnly" | "expired" | "authFailed" | "closed";

/** Whether the client has ended for good: `expired`, `authFailed` or `closed`. */
export function isFinal(state: ClientState): boolean {
  return state === "expired" || state === "authFailed" || state === "closed";
}

/** Java: Watcher.Event.EventType, under its names. The last three follow a removal. */
export type WatchEventType =
  | "none"
  | "nodeCreated"
  | "nodeDeleted"
  | "nodeDataChanged"
  | "nodeChildrenChanged"
  | "dataWatchRemoved"
  | "childWatchRemoved"
  | "persistentWatchRemoved";

/** What a {@link WatchListener} receives. */
export interface WatchEvent {
  /**
   * `none` concerns the client. Every watch gets it when the session ends. Persistent watches also get it when events
   * may have been missed, after a reconnect or a conflicting watch on a server before 3.9: read the nodes again.
   */
  readonly type: WatchEventType;
  /** The client's state at the time of the event. */
  readonly state: ClientState;
  /** The node's path; undefined with type `none`. */
  readonly path: string | undefined;
  /** The zxid of the change; undefined before ZooKeeper 3.9, and for changes missed while disconnected. */
  readonly zxid: Zxid | undefined;
}

/**
 * Receives watch events. The same function on the same path is one watch. An error that it throws becomes an unhandled
 * rejection, which by default ends a Node process.
 */
export type WatchListener = (event: WatchEvent) => void;

/** The lists that a client keeps, named as in SetWatches2. `exist` holds watches on nodes that were missing. */
export type WatchKind = "data" | "exist" | "child" | "persistent" | "persistentRecursive";

/** What to remove; `any` is everything on the path. */
export type WatcherType = "children" | "data" | "any" | "persistent" | "persistentRecursive";

/** Whether a persistent watch covers one node or its whole subtree. */
export type AddWatchMode = "persistent" | "persistentRecursive";
