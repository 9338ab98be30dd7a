/**
 * Requests as values for `Client.submit`: what to send and how to decode the reply. Each function builds the request of
 * the `ZooKeeper` method of the same name, and throws `BADARGUMENTS` for a bad argument.
 */
import type { Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import type { Reader } from "../jute/reader.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import type { Writer } from "../jute/writer.ts";
import { OPEN_ACL_UNSAFE, readStat } from "../protocol/data.ts";
import type { Acl, Stat } from "../protocol/data.ts";
import { OpCode } from "../protocol/op-codes.ts";
import { TTL_MAX } from "../protocol/txns.ts";
import {
  AddWatchMode as AddWatchModes,
  CreateMode as CreateModes,
  writeAddWatchRequest,
  writeCreateRequest,
  writeCreateTtlRequest,
  writeDeleteRequest,
  writePathRequest,
  writePathWatchRequest,
  writeReconfigRequest,
  writeSetAclRequest,
  writeSetDataRequest,
  writeSetWatches2Request,
  writeSetWatchesRequest,
  writeWatchTypeRequest,
} from "../protocol/requests.ts";
import {
  readCreate2Response,
  readErrorResponse,
  readGetAclResponse,
  readGetAllChildrenNumberResponse,
  readGetChildren2Response,
  readGetChildrenResponse,
  readGetDataResponse,
  readGetEphemeralsResponse,
  readPathResponse,
  readWhoAmIResponse,
} from "../protocol/responses.ts";
import { badArguments } from "./errors.ts";
import type { ZooKeeperError } from "./errors.ts";
import type { AddWatchMode, WatchKind, WatchListener } from "./events.ts";
import { CONFIG_NODE, requirePath } from "./paths.ts";
import type { Chroot } from "./paths.ts";
import type { SetWatchesBatch } from "./watches.ts";
import type { InContext } from "./host.ts";

/** Data to write. A string is encoded as UTF-8. `null` is distinct from empty. */
export type Data = Uint8Array | string | null;

/** The lifetime and naming of a new node (Java: CreateMode). The TTL modes need the `ttl` option. */
export type CreateMode =
  | "persistent"
  | "persistent_sequential"
  | "ephemeral"
  | "ephemeral_sequential"
  | "container"
  | "persistent_with_ttl"
  | "persistent_sequential_with_ttl";

/** Options of a create. */
export interface CreateOptions {
  /** Default: `persistent`. */
  readonly mode?: CreateMode | undefined;
  /** Default: {@link OPEN_ACL_UNSAFE}. */
  readonly acl?: readonly Acl[] | undefined;
  /** Milliseconds without a change and without children after which the server deletes a persistent node. */
  readonly ttl?: Millis | undefined;
}

/** One identity from `whoAmI`. */
export interface ClientInfo {
  /** The authentication scheme, such as `ip` or `digest`. */
  readonly scheme: string;
  /** The identity within that scheme. */
  readonly user: string;
}

/** A membership change: `joining` and `leaving`, or else `members`. */
export interface ReconfigOptions {
  /** Servers to add or change, each as `server.N=…`. */
  readonly joining?: readonly string[] | undefined;
  /** Ids of the servers to remove. */
  readonly leaving?: readonly (number | string)[] | undefined;
  /** Replaces the whole membership; `server.N=…` each. */
  readonly members?: readonly string[] | undefined;
  /** The version the current configuration must have. `getConfig` says it in hexadecimal: `version=100000000` is 2^32. */
  readonly version?: number | undefined;
}

/** @internal A successful reply's body while it is read. */
export interface Reply {
  readonly reader: Reader;
  readonly root: Chroot;
  /** Views into the reply may be kept. */
  readonly owned: boolean;
}

/** One request. `T` is what a successful reply says. */
export interface Operation<T> {
  /** The op code. */
  readonly type: number;
  /** The path without the chroot, for errors. */
  readonly path: string | undefined;
  /** Encodes the request. `covered`: a persistent watch already reports these changes, so set no watch. */
  readonly write: (w: Writer, root: Chroot, covered?: boolean) => void;
  /** Decodes an OK reply, or leaves the reader failed. Returns an error if the reply reports a failed transaction. */
  readonly read: (reply: Reply) => T | ZooKeeperError;
  /** Registered when the reply says that the server has set it. */
  readonly watch?:
    | { readonly kind: WatchKind; readonly listener: WatchListener; context?: InContext | undefined }
    | undefined;
  /** A create whose missing parents will be created. */
  readonly recursive?: true | undefined;
  /** The result for NONODE, where that is not an error. */
  readonly whenMissing?: { readonly value: T } | undefined;
  /** The error detail for NONODE, if something other than the node is missing. */
  readonly missing?: string | undefined;
  /** A transaction that changes nothing. */
  readonly checksOnly?: boolean | undefined;
  /** @internal From the option `EXPECTS`. */
  readonly expectedBytes?: number | undefined;
  /** The path is not under the chroot. */
  readonly absolute?: true | undefined;
}

const MODE_FLAGS: Readonly<Record<CreateMode, number>> = {
  persistent: CreateModes.persistent,
  persistent_sequential: CreateModes.persistentSequential,
  ephemeral: CreateModes.ephemeral,
  ephemeral_sequential: CreateModes.ephemeralSequential,
  container: CreateModes.container,
  persistent_with_ttl: CreateModes.persistentWithTtl,
  persistent_sequential_with_ttl: CreateModes.persistentSequentialWithTtl,
};

/** @internal The validated fields of a create. Type and flags are consistent. */
export interface CheckedCreate {
  readonly type: number;
  readonly path: string;
  readonly data: Uint8Array | null;
  readonly acl: readonly Acl[];
  readonly flags: number;
  /** 0 where the mode has none. */
  readonly ttl: Millis;
  /** A number will follow the path. */
  readonly sequential: boolean;
}

/** Options of other clients. Ignoring them would silently create a persistent node. */
const MODES_OF_OTHERS = ["ephemeral", "sequence", "sequential"];

/** @internal `plain`: the op code for modes that have none of their own. */
export function checkCreate(plain: number, path: string, data: Data, options: CreateOptions): CheckedCreate {
  const { mode = "persistent", acl = OPEN_ACL_UNSAFE, ttl } = options;
  let flags = Object.hasOwn(MODE_FLAGS, mode) ? MODE_FLAGS[mode] : -1;
  const foreign = MODES_OF_OTHERS.find((name) => name in options);
  if (foreign !== undefined) {
    throw badArguments(`there is no option "${foreign}"; write e.g. { mode: "ephemeral_sequential" }`, path);
  }
  if (flags < 0) {
    throw badArguments(`no such create mode: ${String(mode)}; there are ${Object.keys(MODE_FLAGS).join(", ")}`, path);
  }
  if (ttl !== undefined) {
    if (flags === CreateModes.persistent) flags = CreateModes.persistentWithTtl;
    else if (flags === CreateModes.persistentSequential) flags = CreateModes.persistentSequentialWithTtl;
  }
  const expires = flags === CreateModes.persistentWithTtl || flags === CreateModes.persistentSequentialWithTtl;
  if (expires !== (ttl !== undefined)) {
    throw badArguments(expires ? `mode ${mode} needs a ttl, in milliseconds` : `mode ${mode} takes no ttl`, path);
  }
  if (ttl !== undefined && (!Number.isInteger(ttl) || ttl < 1 || ttl > TTL_MAX)) {
    throw badArguments(`a TTL must be a whole number of milliseconds from 1 to ${TTL_MAX}`, path);
  }
  const sequential =
    flags === CreateModes.persistentSequential ||
    flags === CreateModes.ephemeralSequential ||
    flags === CreateModes.persistentSequentialWithTtl;
  requirePath(path, sequential);
  requireAcl(acl, path);
  const type = expires ? OpCode.createTTL : flags === CreateModes.container ? OpCode.createContainer : plain;
  return { type, path, data: bytesOf(data), acl, flags, ttl: ttl ?? 0, sequential };
}

/** @internal */
function writeCheckedCreate(w: Writer, root: Chroot, create: CheckedCreate): void {
  const request = { ...create, path: root.toServer(create.path, create.sequential) };
  if (create.type === OpCode.createTTL) writeCreateTtlRequest(w, request);
  else writeCreateRequest(w, request);
}

/** Creates a node; the result is its path. */
export function create(path: string, data: Data = null, options: CreateOptions = {}): Operation<string> {
  return createWith(checkCreate(OpCode.create, path, data, options), readCreated);
}

/** The result of `create2`. */
export interface Created {
  /** The new node's path, with its sequence number if it has one. */
  readonly path: string;
  /** The new node's stat. */
  readonly stat: Stat;
}

/** Creates a node; the result is its path and stat. */
export function create2(path: string, data: Data = null, options: CreateOptions = {}): Operation<Created> {
  return createWith(checkCreate(OpCode.create2, path, data, options), readCreated2);
}

function createWith<T>(checked: CheckedCreate, read: Operation<T>["read"]): Operation<T> {
  const { type, path } = checked;
  return {
    type,
    path,
    write: (w, root) => writeCheckedCreate(w, root, checked),
    read,
    missing: "its parent does not exist",
  };
}

/** Deletes a node. (`delete` is a reserved word.) */
export function remove(path: string, version: number = -1): Operation<void> {
  requirePath(path);
  requireVersion(version, path);
  return {
    type: OpCode.delete,
    path,
    write: (w, root) => writeDeleteRequest(w, { path: root.toServer(path), version }),
    read: readNothing,
  };
}

/** Reads a node's stat, or null. */
export function exists(path: string, listener?: WatchListener): Operation<Stat | null> {
  return { ...watchable(OpCode.exists, "data", path, listener, readStatReply), whenMissing: NOTHING };
}

/** A node's data and stat, read together. */
export interface NodeData<D = Uint8Array> {
  /** Null if the node was written with null. */
  readonly data: D | null;
  /** Pass `stat.version` to a write to make it conditional. */
  readonly stat: Stat;
}

/** Reads a node's data and stat. */
export function getData(path: string, listener?: WatchListener): Operation<NodeData> {
  return watchable(OpCode.getData, "data", path, listener, readNodeData);
}

/** Replaces a node's data; version -1 matches any. */
export function setData(path: string, data: Data, version: number = -1): Operation<Stat> {
  requirePath(path);
  requireVersion(version, path);
  const bytes = bytesOf(data);
  return {
    type: OpCode.setData,
    path,
    write: (w, root) => writeSetDataRequest(w, { path: root.toServer(path), data: bytes, version }),
    read: readStatReply,
  };
}

/** The result of `getACL`. */
export interface NodeAcl {
  /** The node's ACL entries. */
  readonly acl: readonly Acl[];
  /** Pass `stat.aversion` to `setACL` to make it conditional. */
  readonly stat: Stat;
}

/** Reads a node's ACL and stat. */
export function getACL(path: string): Operation<NodeAcl> {
  return pathOnly(OpCode.getACL, path, ({ reader }) => {
    const { acl, stat } = readGetAclResponse(reader);
    const entries = (acl ?? []).map(({ perms, scheme, id }) => ({ perms, scheme: scheme ?? "", id: id ?? "" }));
    return { acl: entries, stat };
  });
}

/** Replaces a node's ACL; version -1 matches any. */
export function setACL(path: string, acl: readonly Acl[], version: number = -1): Operation<Stat> {
  requirePath(path);
  requireVersion(version, path);
  requireAcl(acl, path);
  return {
    type: OpCode.setACL,
    path,
    write: (w, root) => writeSetAclRequest(w, { path: root.toServer(path), acl, version }),
    read: readStatReply,
  };
}

/** Lists a node's children, unordered. */
export function getChildren(path: string, listener?: WatchListener): Operation<string[]> {
  return watchable(OpCode.getChildren, "child", path, listener, ({ reader }) =>
    strings(readGetChildrenResponse(reader).children),
  );
}

/** A node's children and stat, read together. */
export interface NodeChildren {
  /** The children's names, unordered. */
  readonly children: string[];
  /** The parent's stat. */
  readonly stat: Stat;
}

/** Lists a node's children, with its stat. */
export function getChildren2(path: string, listener?: WatchListener): Operation<NodeChildren> {
  return watchable(OpCode.getChildren2, "child", path, listener, ({ reader }) => {
    const { children, stat } = readGetChildren2Response(reader);
    return { children: strings(children), stat };
  });
}

/** Waits for the server to catch up with the leader. */
export function sync(path: string): Operation<void> {
  return pathOnly(OpCode.sync, path, ({ reader }) => void readPathResponse(reader));
}

/** Counts a node's descendants. */
export function getAllChildrenNumber(path: string): Operation<number> {
  return pathOnly(
    OpCode.getAllChildrenNumber,
    path,
    ({ reader }) => readGetAllChildrenNumberResponse(reader).totalNumber,
  );
}

/** Paths of this session's ephemeral nodes which begin with `prefix`, as raw text. */
export function getEphemerals(prefix: string = "/"): Operation<string[]> {
  return pathOnly(OpCode.getEphemerals, prefix, ({ reader, root }) =>
    strings(readGetEphemeralsResponse(reader).ephemerals).map((path) => root.toClient(path)),
  );
}

/** Lists the connection's authenticated identities. */
export function whoAmI(): Operation<ClientInfo[]> {
  return {
    type: OpCode.whoAmI,
    path: undefined,
    write: writeNothing,
    read: ({ reader }) =>
      (readWhoAmIResponse(reader).clientInfo ?? []).map((info) => ({
        scheme: info.authScheme ?? "",
        user: info.user ?? "",
      })),
  };
}

/** The ensemble's configuration, whatever the chroot. */
export function getConfig(listener?: WatchListener): Operation<NodeData> {
  const watched = watchable(OpCode.getData, "data", CONFIG_NODE, listener, readNodeData);
  const write: Operation<NodeData>["write"] = (w, _, covered) =>
    writePathWatchRequest(w, { path: CONFIG_NODE, watch: listener !== undefined && covered !== true });
  return { ...watched, write, absolute: true };
}

/** Changes the membership; the result is the new configuration. */
export function reconfig(options: ReconfigOptions): Operation<NodeData> {
  const { joining, leaving, members, version = -1 } = options;
  if (!Number.isSafeInteger(version)) throw badArguments("a configuration's version must be an integer");
  const request = {
    joiningServers: memberList("joining", joining),
    leavingServers: memberList("leaving", leaving),
    newMembers: memberList("members", members),
    curConfigId: version as Zxid,
  };
  return {
    type: OpCode.reconfig,
    // This node's ACL authorizes a reconfig.
    path: CONFIG_NODE,
    write: (w) => writeReconfigRequest(w, request),
    read: readNodeData,
  };
}

function memberList(name: string, parts: readonly (number | string)[] | undefined): string | null {
  if (parts === undefined) return null;
  if (!Array.isArray(parts)) throw badArguments(`${name} must be an array`);
  return parts.join(",");
}

/** Adds a persistent watch. */
export function addWatch(path: string, mode: AddWatchMode, listener: WatchListener): Operation<void> {
  requirePath(path);
  requireListener(listener, path);
  if (!Object.hasOwn(AddWatchModes, mode)) throw badArguments(`no such watch mode: ${String(mode)}`, path);
  return {
    type: OpCode.addWatch,
    path,
    write: (w, root) => writeAddWatchRequest(w, { path: root.toServer(path), mode: AddWatchModes[mode] }),
    read: ({ reader }) => void readErrorResponse(reader),
    watch: { kind: mode, listener },
  };
}

/** @internal The server's part of a removal; watching.ts decides the path and types. */
export function removeWatches(path: string, serverPath: string, serverType: number): Operation<void> {
  return {
    type: OpCode.removeWatches,
    path,
    write: (w) => writeWatchTypeRequest(w, { path: serverPath, type: serverType }),
    read: readNothing,
  };
}

/** @internal Restores watches after a reconnect; changes since `relativeZxid` fire. SetWatches2 needs 3.6. */
export function setWatches(relativeZxid: Zxid, batch: SetWatchesBatch): Operation<void> {
  const old = batch.persistent.length === 0 && batch.persistentRecursive.length === 0;
  const request = {
    relativeZxid,
    dataWatches: batch.data,
    existWatches: batch.exist,
    childWatches: batch.child,
    persistentWatches: batch.persistent,
    persistentRecursiveWatches: batch.persistentRecursive,
  };
  return {
    type: old ? OpCode.setWatches : OpCode.setWatches2,
    path: undefined,
    write: (w) => (old ? writeSetWatchesRequest(w, request) : writeSetWatches2Request(w, request)),
    read: readNothing,
  };
}

/** @internal */
export function closeSession(): Operation<void> {
  return { type: OpCode.closeSession, path: undefined, write: writeNothing, read: readNothing };
}

/** Encodes a string as UTF-8, and returns bytes and null unchanged. Throws `BADARGUMENTS` for anything else. */
export function bytesOf(data: Data): Uint8Array | null {
  if (data === null || data instanceof Uint8Array) return data;
  if (typeof data === "string") return encodeUtf8(data);
  throw badArguments("data must be a Uint8Array, a string or null");
}

/** @internal A copy that outlives the packet. Not `slice`, which on a Node Buffer is another view. */
export function keep(view: Uint8Array | null, owned: boolean): Uint8Array | null {
  if (view === null || owned) return view;
  const copy = new Uint8Array(view.length);
  copy.set(view);
  return copy;
}

/** @internal */
export function strings(vector: readonly (string | null)[] | null): string[] {
  return (vector ?? []).map((text) => text ?? "");
}

/** @internal */
export function requireVersion(version: number, path: string): void {
  if (version !== (version | 0)) throw badArguments("a version must be a 32-bit integer", path);
}

/** @internal Checks only that the ACL can be encoded. The server validates it. */
export function requireAcl(acl: readonly Acl[], path: string): void {
  const good = Array.isArray(acl) && acl.every((entry) => Number.isInteger(entry.perms) && isIdentity(entry));
  if (!good) throw badArguments("an ACL must be an array of { perms, scheme, id }", path);
}
function isIdentity({ scheme, id }: Acl): boolean {
  return typeof scheme === "string" && typeof id === "string";
}

/** @internal */
export function requireListener(listener: WatchListener, path: string): void {
  if (typeof listener !== "function") throw badArguments("a watch must be a function", path);
}

const NOTHING: { readonly value: null } = { value: null };

type Read<T> = (reply: Reply) => T;

function watchable<T>(
  type: number,
  kind: WatchKind,
  path: string,
  listener: WatchListener | undefined,
  read: Read<T>,
): Operation<T> {
  requirePath(path);
  if (listener !== undefined) requireListener(listener, path);
  const watch = listener === undefined ? undefined : { kind, listener };
  return {
    type,
    path,
    write: (w, root, covered) =>
      writePathWatchRequest(w, { path: root.toServer(path), watch: watch !== undefined && covered !== true }),
    read,
    watch,
  };
}

function pathOnly<T>(type: number, path: string, read: Read<T>): Operation<T> {
  requirePath(path);
  return { type, path, write: (w, root) => writePathRequest(w, { path: root.toServer(path) }), read };
}

function readNothing(): void {}
function writeNothing(): void {}

function readStatReply({ reader }: Reply): Stat {
  return readStat(reader);
}

function readNodeData({ reader, owned }: Reply): NodeData {
  const { data, stat } = readGetDataResponse(reader);
  return { data: keep(data, owned), stat };
}

/** Containers and TTL nodes answer with a Stat behind the path, which a plain create does not ask for. */
function readCreated({ reader, root }: Reply): string {
  return root.toClient(readPathResponse(reader).path ?? "");
}

function readCreated2({ reader, root }: Reply): Created {
  const { path, stat } = readCreate2Response(reader);
  return { path: root.toClient(path ?? ""), stat };
}
