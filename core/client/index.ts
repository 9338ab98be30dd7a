/**
 * `vivarium/client`: the client without I/O, for a host of your own, and its errors and types. On Node, use
 * `vivarium/connect`.
 *
 * ```js
 * // `startActor` runs the client's actor on your transport and returns a `ClientHost`.
 * const zk = new ZooKeeper("zk1:2181", { sessionTimeout: 10_000 }, seed, startActor);
 * await zk.create("/greeting", "hello");
 * ```
 */
export type { AbortSignalLike } from "./aborting.ts";
export type { Credentials, SessionKey } from "./config.ts";
export { isZooKeeperError, TransactionError, ZooKeeperError } from "./errors.ts";
export type { CodeName, FailedOperation } from "./errors.ts";
export type { AddWatchMode, ClientState, WatchEvent, WatchEventType, WatcherType, WatchListener } from "./events.ts";
export type {
  ClientInfo,
  Created,
  CreateMode,
  CreateOptions,
  Data,
  NodeAcl,
  NodeChildren,
  NodeData,
  ReconfigOptions,
} from "./operations.ts";
export type {
  AsText,
  CallOptions,
  ClientOptions,
  CreateCallOptions,
  DeleteOptions,
  VersionOption,
  WatchOption,
} from "./options.ts";
export type { ReadOperation, ReadResult, WriteOperation, WriteResult } from "./transactions.ts";
export type { InContext } from "./host.ts";
export type { ClientHost } from "./zookeeper.ts";
export { Transaction } from "./transaction-builder.ts";
export { ZooKeeper } from "./zookeeper.ts";
export type { StateListener } from "./zookeeper.ts";
export type { Actor, Address, CloseCause, ConnId, Context, Facts, Millis, Port, RoleName, SyncMode } from "../actor.ts";
export type { SessionId } from "../base/ids.ts";
export type { Zxid } from "../base/zxid.ts";
export { Code } from "../protocol/codes.ts";
export { CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, Perms, READ_ACL_UNSAFE } from "../protocol/data.ts";
export type { Acl, Id, Stat } from "../protocol/data.ts";
