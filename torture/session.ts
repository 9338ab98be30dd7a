/** A session of the client under test, as an adapter presents it. */
import type { Millis } from "../core/actor.ts";

/** What a failure mode requests of a new session. */
export interface SessionOptions {
  /** `host:port,…` */
  readonly hosts: string;
  /** The session timeout to request, in milliseconds. */
  readonly sessionTimeout: Millis;
  /** An earlier session, possibly ended. Reads must not be older than what it has seen. */
  readonly after?: Session | undefined;
  /** Call this on each change of state. */
  readonly onState?: ((state: SessionState) => void) | undefined;
}

/** `suspended`: disconnected, and the session may be alive. `lost`: it has ended or was given up; this is final. */
export type SessionState = "connected" | "suspended" | "lost";

type Mode = "persistent" | "persistent_sequential" | "ephemeral" | "ephemeral_sequential" | "container";

/** Calls reject with errors whose `code` is ZooKeeper's name of the code: `NONODE`, `CONNECTIONLOSS`, … */
export interface Session {
  /** Creates a node and resolves with its final path. */
  create(path: string, data?: string, mode?: Mode): Promise<string>;
  /** Reads a node's data and version. */
  get(path: string, watch?: Watch): Promise<NodeRead>;
  /** Undefined if the node is missing; `watch` then fires on its creation. */
  exists(path: string, watch?: Watch): Promise<NodeStat | undefined>;
  /** Lists the names of a node's children. */
  children(path: string, watch?: Watch): Promise<readonly string[]>;
  /** Replaces a node's data, if it has `version` or that is omitted. */
  set(path: string, data: string, version?: number): Promise<NodeStat>;
  /** Deletes a node, if it has `version` or that is omitted. */
  delete(path: string, version?: number): Promise<void>;
  /** Resolves when the server has caught up with the leader. Omit it if the client has no `sync`. */
  sync?(path: string): Promise<void>;
  /** Ends the session. */
  close(): Promise<void>;
}

/** Called once, when the watched node or its list of children changes. */
export type Watch = () => void;

/** The part of a node's stat that the modes use. */
export interface NodeStat {
  /** The version of the node's data. */
  readonly version: number;
}

/** The result of {@link Session.get}. */
export interface NodeRead extends NodeStat {
  /** The data as UTF-8. */
  readonly data: string;
}
