/**
 * Answers reads from the tree (Java: FinalRequestProcessor's read cases). The caller orders them behind the session's
 * own writes.
 */
import type { Context, Millis } from "../actor.ts";
import { checkAcl, maskDigestIds } from "../auth/acl.ts";
import type { Zxid } from "../base/zxid.ts";
import { Reader } from "../jute/reader.ts";
import type { Writer } from "../jute/writer.ts";
import { MULTI_READ_REPLY_CEILING_BYTES } from "../limits.ts";
import { plantedCatchUp, plantedReadAccess, plantedReplyZxid } from "../planted/pipeline.ts";
import { Code } from "../protocol/codes.ts";
import type { Id } from "../protocol/data.ts";
import { Perms, writeAclVector, writeStringVector, STAT_BYTES } from "../protocol/data.ts";
import { Xids } from "../protocol/headers.ts";
import {
  readMultiReadRequest,
  readMultiRequest,
  writeMultiEnd,
  writeMultiHeader,
  writeMultiResult,
} from "../protocol/multi.ts";
import type { ReadOpCode } from "../protocol/op-codes.ts";
import { OpCode } from "../protocol/op-codes.ts";
import {
  AddWatchMode,
  readAddWatchRequest,
  readPathRequest,
  readPathWatchRequest,
  readWatchTypeRequest,
} from "../protocol/requests.ts";
import { writeWhoAmIResponse } from "../protocol/responses.ts";
import type { NodeRef } from "../tree/data-tree.ts";
import { NO_NODE } from "../tree/data-tree.ts";
import { catchUp, readCatchUp } from "../watch/catch-up.ts";
import { isWatcherType } from "../watch/watch-table.ts";
import { ChildLists } from "./child-lists.ts";
import { readAccessOf, RestoredNodes } from "./read-access.ts";
import type { Replies } from "./replies.ts";
import type { Origin, Request } from "./request.ts";
import type { ServerState } from "./state.ts";
import { NamespaceCounter } from "./summary.ts";
import { TOO_MANY_WATCHES, WatchLimit } from "./watch-limit.ts";
import type { Audit } from "../verify.ts";

/**
 * Matches a path that is empty or `/` after Java's `trim`, which strips every character up to the space. It runs in
 * linear time, because a frame may hold a million characters.
 */
// oxlint-disable-next-line no-control-regex
const BLANK_OR_ROOT = /^[\0-\x20]*(?:\/[\0-\x20]*)?$/;

/** A typical entry of a child list. */
const CHILD_BYTES = 32;
/** The estimate for a reply whose size is known only once it is made. */
const UNKNOWN_BYTES = 1024 * 1024;

export class Reads {
  readonly #state: ServerState;
  readonly #namespaces: NamespaceCounter;
  readonly #replies: Replies;
  readonly #childLists: ChildLists;
  readonly #watchLimit: WatchLimit;
  readonly #readAccessOf: typeof readAccessOf;
  readonly #catchUp: typeof catchUp;
  readonly #plantedZxid: (() => Zxid) | undefined;
  readonly #share = (bytes: Uint8Array): void => this.#replies.share(bytes);
  /** Closes a connection after its replies. The client port sets it. */
  disconnect: ((cx: Context, origin: Origin) => void) | undefined = undefined;

  constructor(state: ServerState, replies: Replies) {
    this.#state = state;
    this.#replies = replies;
    this.#childLists = new ChildLists(state.tree, state.limits);
    this.#watchLimit = new WatchLimit(state.config);
    this.#namespaces = new NamespaceCounter(state.stats.reads, state.tree);
    this.#readAccessOf = plantedReadAccess(state) ?? readAccessOf;
    this.#catchUp = plantedCatchUp(state) ?? catchUp;
    this.#plantedZxid = plantedReplyZxid(state);
  }

  /** About how large the reply would be now. Consumes `body`. */
  estimate(type: number, body: Reader): number {
    // A long setWatches counts as large so that no write queues behind it, which would leave no time for slices.
    if (type === OpCode.multiRead || type === OpCode.getEphemerals || this.isSliced(type, body.remaining))
      return UNKNOWN_BYTES;
    if (type !== OpCode.getData && type !== OpCode.getChildren && type !== OpCode.getChildren2) return 0;
    const { tree } = this.#state;
    const node = tree.find(body.string() ?? "");
    if (node === NO_NODE) return 0;
    return type === OpCode.getData ? tree.dataLength(node) : CHILD_BYTES * tree.childCount(node);
  }

  /** Whether a request with a body of this size is worked in slices. A multi or a multiRead must see one state. */
  isSliced(type: number, size: number): boolean {
    return isSetWatches(type) && size > this.#state.limits.setWatchesWholeBytes;
  }

  /** Works one slice of a request that {@link isSliced}, and says whether it was the last. {@link answer} must follow. */
  workSlice(origin: Origin, request: Request, lengthMax: number): boolean {
    const { type, body } = request;
    const slices =
      request.slices ?? this.#setWatches(origin, request.ids, type, new Reader(body!, 0, body!.length, lengthMax));
    if (typeof slices === "number") return true;
    this.#state.limits.crossed?.("setWatchesWholeBytes");
    const step = slices.next();
    this.#state.stats.watchEvents.fill(0);
    request.slices = step.done === true ? step.value : slices;
    return step.done === true;
  }

  /** `body` is what follows the request header. Returns the size of the reply. `outcome` is from {@link workSlice}. */
  answer(
    cx: Context,
    origin: Origin,
    xid: number,
    type: number,
    body: Reader,
    receivedAt: Millis,
    outcome?: number,
  ): number {
    const zxid = this.#plantedZxid?.() ?? this.#state.tree.shownZxid;
    // setWatches sends its events before its own reply: nothing of the reply may be written yet.
    const early = outcome ?? (isSetWatches(type) ? finish(this.#setWatches(origin, origin.ids, type, body)) : 0);
    // The events that setWatches triggers are not counted in the metrics of a change.
    if (isSetWatches(type)) this.#state.stats.watchEvents.fill(0);
    const w = this.#replies.begin(cx, origin.conn, type === OpCode.ping ? Xids.ping : xid, zxid, Code.OK);
    const bodyStart = w.length;
    const from = body.offset;
    const err = early !== 0 ? early : this.#writeBody(w, origin, type as ReadOpCode, body);
    if (err !== Code.OK) {
      // Drops a half-written body. As in Apache, a multiRead that holds writes still gets the end marker.
      w.length = bodyStart;
      w.patchInt(bodyStart - 4, err);
      if (type === OpCode.multiRead && isMulti(body, from)) writeMultiEnd(w);
    }
    const size = this.#replies.end();
    const latency = cx.now - receivedAt;
    this.#state.stats.latency(latency, false);
    this.#state.stats.ops.add(type);
    origin.replied(xid, type, zxid, latency);
    if (err === TOO_MANY_WATCHES) this.#onTooManyWatches(cx, origin, early !== 0);
    return size;
  }

  /** Java's client ignores the reply to setWatches. Only a lost connection tells it that its watches are not set. */
  #onTooManyWatches(cx: Context, origin: Origin, isRestoring: boolean): void {
    this.#watchLimit.logRefusal(cx, origin, this.#state.watches, isRestoring);
    if (isRestoring) this.disconnect?.(cx, origin);
  }

  /** A reply that is nothing but a code. */
  refuse(cx: Context, origin: Origin, xid: number, type: number, zxid: Zxid, err: number): void {
    this.#replies.begin(cx, origin.conn, xid, zxid, err);
    this.#replies.end();
    if (err === Code.OK) this.#state.stats.ops.add(type);
    origin.replied(xid, type, zxid, 0);
  }

  #writeBody(w: Writer, origin: Origin, type: ReadOpCode, body: Reader): number {
    switch (type) {
      case OpCode.ping:
      case OpCode.setWatches:
      case OpCode.setWatches2:
        return Code.OK;
      case OpCode.exists:
        return this.#exists(w, origin, body);
      case OpCode.getData:
        return this.#getData(w, origin, body);
      case OpCode.getChildren:
      case OpCode.getChildren2:
        return this.#getChildren(w, origin, body, type === OpCode.getChildren2);
      case OpCode.getACL:
        return this.#getAcl(w, origin, body);
      case OpCode.multiRead:
        return this.#multiRead(w, origin, body);
      case OpCode.addWatch:
        return this.#addWatch(w, origin, body);
      case OpCode.checkWatches:
      case OpCode.removeWatches:
        return this.#watchType(origin, body, type === OpCode.removeWatches);
      case OpCode.getEphemerals:
        return this.#getEphemerals(w, origin, body);
      case OpCode.getAllChildrenNumber:
        return this.#getAllChildrenNumber(w, origin, body);
      case OpCode.whoAmI:
        return this.#whoAmI(w, origin);
      default:
        void (type satisfies never);
        return Code.UNIMPLEMENTED;
    }
  }

  #exists(w: Writer, origin: Origin, body: Reader): number {
    const { path, watch } = readPathWatchRequest(body);
    if (body.failed || path === null) return Code.MARSHALLINGERROR;
    if (path.includes("\0")) return Code.BADARGUMENTS;
    const { tree, watches } = this.#state;
    const node = tree.find(path);
    // Apache checks the ACL since 3.8.4 and 3.9.2. It comes first, so that a refused request sets no watch.
    if (node !== NO_NODE && !this.#allowed(origin, node, Perms.READ)) return Code.NOAUTH;
    if (watch && !watches.addData(path, origin)) return TOO_MANY_WATCHES;
    if (node === NO_NODE) return Code.NONODE;
    this.#namespaces.add(path, node, STAT_BYTES);
    tree.writeStat(w, node);
    return Code.OK;
  }

  #getData(w: Writer, origin: Origin, body: Reader): number {
    const path = body.string();
    const watch = body.boolean();
    if (body.failed || path === null) return Code.MARSHALLINGERROR;
    const { tree, watches } = this.#state;
    const node = tree.find(path);
    if (node === NO_NODE) return Code.NONODE;
    if (!this.#allowed(origin, node, Perms.READ)) return Code.NOAUTH;
    if (watch && !watches.addData(path, origin)) return TOO_MANY_WATCHES;
    this.#namespaces.add(path, node, STAT_BYTES + tree.dataLength(node));
    tree.writeData(w, node);
    tree.writeStat(w, node);
    return Code.OK;
  }

  #getChildren(w: Writer, origin: Origin, body: Reader, withStat: boolean): number {
    const { path, watch } = readPathWatchRequest(body);
    if (body.failed || path === null) return Code.MARSHALLINGERROR;
    const { tree, watches } = this.#state;
    const node = tree.find(path);
    if (node === NO_NODE) return Code.NONODE;
    if (!this.#allowed(origin, node, Perms.READ)) return Code.NOAUTH;
    if (watch && !watches.addChild(path, origin)) return TOO_MANY_WATCHES;
    const start = this.#replies.size;
    this.#childLists.write(w, node, this.#share);
    // The names, without their length prefixes.
    this.#namespaces.add(path, node, STAT_BYTES + this.#replies.size - start - 4 * (tree.childCount(node) + 1));
    if (withStat) tree.writeStat(w, node);
    return Code.OK;
  }

  #getAcl(w: Writer, origin: Origin, body: Reader): number {
    const { path } = readPathRequest(body);
    if (body.failed || path === null) return Code.MARSHALLINGERROR;
    const { tree } = this.#state;
    const node = tree.find(path);
    if (node === NO_NODE) return Code.NONODE;
    if (!this.#allowed(origin, node, Perms.READ | Perms.ADMIN)) return Code.NOAUTH;
    const acl = tree.acl(node);
    writeAclVector(w, this.#allowed(origin, node, Perms.ADMIN) ? acl : maskDigestIds(acl));
    tree.writeStat(w, node);
    return Code.OK;
  }

  #multiRead(w: Writer, origin: Origin, body: Reader): number {
    const ops = readMultiReadRequest(body);
    if (ops === undefined) return Code.MARSHALLINGERROR;
    const { tree, limits, config } = this.#state;
    const { multiReadMaxOps: maxOps = 0, multiReadMaxResponseBytes: maxBytes } = config;
    if (maxOps > 0 && ops.length > maxOps) return Code.BADARGUMENTS;
    // A few bytes can ask for a megabyte, thousands of times in one frame. So a limit applies even if none is set.
    const ownMax = maxBytes === undefined ? limits.multiReadReplyMaxBytes : MULTI_READ_REPLY_CEILING_BYTES;
    let resultBytes = 0;
    const isReadable = this.#readAccessOf(this.#state, origin.ids);
    const start = w.length;
    for (const { type, request } of ops) {
      if (w.length - start > ownMax) {
        limits.crossed?.("multiReadReplyMaxBytes");
        return Code.MARSHALLINGERROR;
      }
      if (request.path === null) return Code.MARSHALLINGERROR;
      const node = tree.find(request.path);
      const mayRead = node !== NO_NODE && isReadable(node);
      const err = node === NO_NODE ? Code.NONODE : mayRead ? Code.OK : Code.NOAUTH;
      if (err !== Code.OK) {
        writeMultiResult(w, { type: OpCode.error, err });
        continue;
      }
      writeMultiHeader(w, type, false, Code.OK);
      if (type === OpCode.getData) {
        resultBytes += tree.dataLength(node);
        tree.writeData(w, node);
        tree.writeStat(w, node);
      } else {
        const before = w.length;
        this.#childLists.write(w, node);
        // As in Apache, each name counts with its length prefix, and the list's own prefix does not count.
        resultBytes += w.length - before - 4;
      }
      if (maxBytes !== undefined && maxBytes > 0 && resultBytes > maxBytes) return Code.BADARGUMENTS;
    }
    writeMultiEnd(w);
    return Code.OK;
  }

  /** `ids`: those that the client had when it sent the request. */
  *#setWatches(origin: Origin, ids: readonly Id[], type: number, body: Reader): Generator<void, number> {
    const sliceBytes = this.isSliced(type, body.remaining) ? this.#state.limits.setWatchesWholeBytes / 4 : Infinity;
    const request = readCatchUp(body, type === OpCode.setWatches2);
    if (request === undefined) return Code.MARSHALLINGERROR;
    const { watches, bugs } = this.#state;
    if (bugs.watchesLostOnReconnect) return Code.OK;
    if (watches.countOf(origin) + request.count > this.#watchLimit.restoredMax) return TOO_MANY_WATCHES;
    const nodes = new RestoredNodes(this.#state, ids);
    const bytesMax = this.#watchLimit.restoredBytesMax;
    const fits = yield* this.#catchUp(watches, origin, request, nodes, { sliceBytes, bytesMax });
    return fits ? Code.OK : TOO_MANY_WATCHES;
  }

  #addWatch(w: Writer, origin: Origin, body: Reader): number {
    const { path, mode } = readAddWatchRequest(body);
    if (body.failed || path === null) return Code.MARSHALLINGERROR;
    if (mode !== AddWatchMode.persistent && mode !== AddWatchMode.persistentRecursive) return Code.MARSHALLINGERROR;
    const recursive = mode === AddWatchMode.persistentRecursive;
    if (!this.#state.watches.addPersistent(path, origin, recursive)) return TOO_MANY_WATCHES;
    w.int(0);
    return Code.OK;
  }

  #watchType(origin: Origin, body: Reader, remove: boolean): number {
    const { path, type } = readWatchTypeRequest(body);
    if (body.failed || path === null || !isWatcherType(type)) return Code.MARSHALLINGERROR;
    const { watches, bugs } = this.#state;
    const found =
      remove && !bugs.watchNotRemoved ? watches.remove(path, origin, type) : watches.has(path, origin, type);
    return found ? Code.OK : Code.NOWATCHER;
  }

  #getEphemerals(w: Writer, origin: Origin, body: Reader): number {
    const { path: prefix } = readPathRequest(body);
    if (body.failed) return Code.MARSHALLINGERROR;
    const all = this.#state.tree.ephemeralsOf(origin.session);
    const any = prefix === null || BLANK_OR_ROOT.test(prefix);
    writeStringVector(w, any ? all : all.filter((path) => path.startsWith(prefix)));
    return Code.OK;
  }

  #getAllChildrenNumber(w: Writer, origin: Origin, body: Reader): number {
    const { path } = readPathRequest(body);
    if (body.failed || path === null) return Code.MARSHALLINGERROR;
    const node = this.#state.tree.find(path);
    if (node === NO_NODE) return Code.NONODE;
    if (!this.#allowed(origin, node, Perms.READ)) return Code.NOAUTH;
    // Apache stores the root under both "" and "/", and counts "/" as a descendant of "" (Java: DataTree.nodes).
    w.int(this.#state.tree.descendantCount(node) + (path === "" ? 1 : 0));
    return Code.OK;
  }

  #whoAmI(w: Writer, origin: Origin): number {
    const users = this.#state.auth.whoAmI(origin.ids);
    writeWhoAmIResponse(w, { clientInfo: users.map(({ scheme, id }) => ({ authScheme: scheme, user: id })) });
    return Code.OK;
  }

  #allowed(origin: Origin, node: NodeRef, perm: number): boolean {
    return checkAcl(this.#state.auth, this.#state.tree.acl(node), perm, origin.ids, this.#state.config.skipAcl);
  }

  verify(audit: Audit): void {
    this.#childLists.verify(audit);
    this.#namespaces.verify(audit);
  }
}

export function isSetWatches(type: number): boolean {
  return type === OpCode.setWatches || type === OpCode.setWatches2;
}

function finish(slices: Iterator<void, number>): number {
  for (;;) {
    const step = slices.next();
    if (step.done === true) return step.value;
  }
}

/** Whether the body from `from` on is a well-formed multi of writes. */
function isMulti(body: Reader, from: number): boolean {
  const again = new Reader(body.bytes, from, body.end, body.lengthMax);
  return readMultiRequest(again) !== undefined;
}
