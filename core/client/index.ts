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
export { isFinal } from "./events.ts";
export type {
  AddWatchMode,
  ClientState,
  WatchEvent,
  WatchEventType,
  WatcherType,
  WatchKind,
  WatchListener,
} from "./events.ts";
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
  EncodingOption,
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

// Internals that earlier releases exported. They keep working, and the API reference leaves them out.
export { /** @deprecated Internal. */ Aborts } from "./aborting.ts";
export { /** @deprecated Internal. */ Client } from "./client.ts";
export type { /** @deprecated Internal. */ ClientSink } from "./client.ts";
export type { /** @deprecated Internal. */ Completion } from "./calls.ts";
export type { /** @deprecated Internal. */ Queueing } from "./calls.ts";
export { /** @deprecated Internal. */ DEFAULT_CLIENT_CONFIG } from "./config.ts";
export type { /** @deprecated Internal. */ ClientConfig } from "./config.ts";
export { /** @deprecated Internal. */ requireOptions } from "./errors.ts";
export { /** @deprecated Internal. */ parseConnectString } from "./hosts.ts";
export type { /** @deprecated Internal. */ ConnectString } from "./hosts.ts";
export type { /** @deprecated Internal. */ Operation } from "./operations.ts";
export { /** @deprecated Internal. */ configOf } from "./options.ts";
export { /** @deprecated Internal. */ multi } from "./transactions.ts";
export { /** @deprecated Internal. */ multiRead } from "./transactions.ts";
export type { /** @deprecated Internal. */ SetWatchesBatch } from "./watches.ts";
export type { /** @deprecated Internal. */ Chroot } from "./paths.ts";
export type { /** @deprecated Internal. */ Reader } from "../jute/reader.ts";
export type { /** @deprecated Internal. */ Writer } from "../jute/writer.ts";
export type {
  /** @deprecated Internal. */ Brand,
  /** @deprecated Import it from `vivarium/core`. */ DirectoryName,
  /** @deprecated Import it from `vivarium/core`. */ DiskError,
  /** @deprecated Import it from `vivarium/core`. */ DiskOp,
  /** @deprecated Import it from `vivarium/core`. */ DiskOutcome,
  /** @deprecated Import it from `vivarium/core`. */ FileEntry,
  /** @deprecated Import it from `vivarium/core`. */ FileName,
  /** @deprecated Import it from `vivarium/core`. */ NO_FACTS,
} from "../actor.ts";
/** @deprecated Internal. */
export * as operations from "./operations.ts";
