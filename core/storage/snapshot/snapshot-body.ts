/**
 * The part that a snapshot file and a SNAP stream share: sessions, ACLs, nodes and the terminator (Java:
 * SerializeUtils, DataTree.serialize and deserialize). The callers add checksums or a signature.
 */
import type { Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { KeyedMap } from "../../base/keyed-map.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import { invariant } from "../../invariant.ts";
import { Reader } from "../../jute/reader.ts";
import { decodeUtf8 } from "../../jute/utf8.ts";
import { Writer } from "../../jute/writer.ts";
import { readAclVector, writeAclVector } from "../../protocol/data.ts";
import type { Acl } from "../../protocol/data.ts";
import { OPEN_ACL_ID } from "../../tree/acl-cache.ts";
import { NO_NODE } from "../../tree/data-tree.ts";
import type { DataTree, NodeRef, StatPersisted } from "../../tree/data-tree.ts";
import { CONFIG_PATH } from "../../tree/paths.ts";
import { PreorderCursor } from "../../tree/preorder-cursor.ts";
import { largerThanAllowed } from "../disk/files.ts";
import { NODE_FIXED_BYTES, TERMINATOR } from "../disk/formats.ts";
import { ClosedEphemerals } from "./closed-ephemerals.ts";

export class SnapshotBodyWriter {
  nodeCount = 0;
  readonly #tree: DataTree;
  readonly #sessions: readonly (readonly [SessionId, Millis])[];
  readonly #acls: readonly (readonly [number, readonly Acl[]])[];
  readonly #cursor: PreorderCursor;
  readonly #closed: ClosedEphemerals;
  /** The last txn applied when the walk began, and the ids of the ACLs that existed then. */
  readonly #begunAt: Zxid;
  readonly #aclIds: ReadonlySet<number>;
  readonly #config: NodeRef;
  readonly #configAcl: number;
  /** The czxid of the newest node that was left out. */
  #leftOut = 0;
  #phase: "session-count" | "sessions" | "acls" | "nodes" | "done" = "session-count";
  #index = 0;

  /** Sessions and ACLs are copied now. Each node is written as it is when the walk reaches it. */
  constructor(tree: DataTree, sessions: Iterable<readonly [SessionId, Millis]>) {
    this.#tree = tree;
    this.#sessions = [...sessions];
    this.#begunAt = tree.lastProcessedZxid;
    this.#acls = tree.aclEntries();
    this.#aclIds = new Set(this.#acls.map(([id]) => id));
    this.#config = tree.find(CONFIG_PATH);
    this.#configAcl = this.#config === NO_NODE ? OPEN_ACL_ID : tree.aclId(this.#config);
    this.#closed = new ClosedEphemerals(tree);
    this.#cursor = new PreorderCursor(tree);
    this.#cursor.onUnlistedDelete = (node) => {
      // Replay creates a newer node before it closes the session.
      if (tree.czxid(node) <= this.#begunAt) this.#closed.onDeleting(node, this.#aclIdOf(node));
    };
  }

  /** Writes about one record more. False once the terminator has been written. */
  next(w: Writer): boolean {
    switch (this.#phase) {
      case "session-count":
        w.int(this.#sessions.length);
        this.#phase = "sessions";
        return true;
      case "sessions":
        return this.#nextSession(w);
      case "acls":
        return this.#nextAcl(w);
      case "nodes":
        return this.#nextNode(w);
      case "done":
        return false;
    }
  }

  /** Whether a node newer than `zxid` was left out, which happens if the tree was loaded from a fuzzy snapshot. */
  isShortOf(zxid: Zxid): boolean {
    return this.#leftOut > zxid;
  }

  /** Ends the walk, and unregisters its cursor from the tree. */
  close(): void {
    this.#cursor.close();
  }

  #nextSession(w: Writer): boolean {
    const session = this.#sessions[this.#index++];
    if (session === undefined) {
      w.int(this.#acls.length);
      this.#index = 0;
      this.#phase = "acls";
    } else {
      w.int64(session[0]);
      w.int(session[1]);
    }
    return true;
  }

  #nextAcl(w: Writer): boolean {
    const entry = this.#acls[this.#index++];
    if (entry === undefined) {
      this.#phase = "nodes";
      return this.#nextNode(w);
    }
    w.long(entry[0]);
    writeAclVector(w, entry[1]);
    return true;
  }

  /**
   * ACLs are written before the nodes, so a node may have a newer ACL that the snapshot lacks. Java cannot even replay
   * a create below such a node (ZOOKEEPER-4846). Here a node created since is left out, and an ACL set since is written
   * as the open one. Log replay restores both. Until then, our loader closes that node, which it knows by its ACL
   * version. The ACL version of the config node begins at -1, so that node is written with its earlier ACL.
   */
  #nextNode(w: Writer): boolean {
    const tree = this.#tree;
    const node = this.#cursor.next();
    this.nodeCount += this.#closed.writeBefore(w, node);
    if (node === NO_NODE) {
      w.string(TERMINATOR);
      this.#phase = "done";
      return false;
    }
    if (tree.czxid(node) > this.#begunAt) {
      this.#leftOut = Math.max(this.#leftOut, tree.czxid(node));
      return true;
    }
    this.nodeCount++;
    this.#closed.onWritten(node);
    tree.writeSnapshotNode(w, node, this.#aclIdOf(node));
    return true;
  }

  #aclIdOf(node: NodeRef): number {
    const acl = this.#tree.aclId(node);
    if (this.#aclIds.has(acl)) return acl;
    return node === this.#config && this.#tree.aversion(node) === 0 ? this.#configAcl : OPEN_ACL_ID;
  }
}

const SESSION_BYTES = 12;
/** Data up to this length may be valid, if it was written under a larger jute.maxbuffer. */
const LENGTH_BELIEVED_MAX = 256 * 1024 * 1024;
const SLASH = 0x2f;
const TWO_32 = 0x1_0000_0000;

type ReadPhase = "session-count" | "sessions" | "acl-count" | "acls" | "nodes" | "done";

export class SnapshotBodyReader {
  readonly sessions: Map<SessionId, Millis> = new KeyedMap();
  nodeCount = 0;
  /** After {@link take} has returned -1: why, and where in its bytes. */
  failure = "";
  failedAt = 0;

  readonly #tree: DataTree;
  readonly #lengthMax: number;
  readonly #reader: Reader;
  #phase: ReadPhase = "session-count";
  #left = 0;
  readonly #stat: StatPersisted = {
    czxid: ZXID_ZERO,
    mzxid: ZXID_ZERO,
    ctime: 0,
    mtime: 0,
    version: 0,
    cversion: 0,
    aversion: 0,
    ephemeralOwner: 0n,
    pzxid: ZXID_ZERO,
  };

  /** `tree` is new. `lengthMax`: longer strings and data are damage. */
  constructor(tree: DataTree, lengthMax: number) {
    this.#tree = tree;
    this.#lengthMax = lengthMax;
    this.#reader = new Reader(new Uint8Array(0), 0, 0, lengthMax);
  }

  /** The terminator has been read. The caller finishes the load after its own checks. */
  get isComplete(): boolean {
    return this.#phase === "done";
  }

  /** Takes all records that are complete in `bytes` from `at` on. Returns how far it got, or -1 for damage. */
  take(bytes: Uint8Array, at: number): number {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (;;) {
      if (this.#phase === "done") return at;
      const next = this.#phase === "nodes" ? this.#takeNode(bytes, view, at) : this.#takePrelude(bytes, at);
      if (next < 0 || next === at) return next;
      at = next;
    }
  }

  #fail(at: number, failure: string): number {
    this.failure = failure;
    this.failedAt = at;
    return -1;
  }

  /** Reads the next session, ACL or count. Returns the new offset: `at` if the record is incomplete, -1 on failure. */
  #takePrelude(bytes: Uint8Array, at: number): number {
    const available = bytes.length - at;
    const r = this.#reader.reset(bytes, at, bytes.length);
    switch (this.#phase) {
      case "session-count":
      case "acl-count":
        if (available < 4) return at;
        this.#left = r.int();
        this.#phase = this.#phase === "session-count" ? "sessions" : "acls";
        // An empty list has no records, so its phase is skipped here.
        if (this.#left <= 0) this.#phase = this.#phase === "sessions" ? "acl-count" : "nodes";
        return at + 4;
      case "sessions":
        if (available < SESSION_BYTES) return at;
        this.sessions.set(r.sessionId(), r.int());
        if (--this.#left === 0) this.#phase = "acl-count";
        return at + SESSION_BYTES;
      default:
        return this.#takeAcl(r, at);
    }
  }

  #takeAcl(r: Reader, at: number): number {
    const id = r.long();
    const raw = readAclVector(r);
    // Incomplete input and a damaged length look the same. An ACL is small, so beyond `lengthMax` it is damage.
    if (r.failed) return r.bytes.length - at <= this.#lengthMax ? at : this.#fail(at, "an ACL is too long");
    if (raw === null) return this.#fail(at, "an ACL is missing");
    const acl: Acl[] = raw.map(({ perms, scheme, id: name }) => ({ perms, scheme: scheme ?? "", id: name ?? "" }));
    if (!this.#tree.loadAcl(id, acl)) return this.#fail(at, `an ACL has the impossible id ${id}`);
    if (--this.#left === 0) this.#phase = "nodes";
    return r.offset;
  }

  /** This is run a million times: it allocates nothing. */
  #takeNode(bytes: Uint8Array, view: DataView, at: number): number {
    const available = bytes.length - at;
    if (available < 4) return at;
    const pathLength = intAt(bytes, at);
    if (pathLength < 0 || pathLength > this.#lengthMax) {
      return this.#fail(at, `a path claims a length of ${pathLength} bytes`);
    }
    if (available < 4 + pathLength) return at;
    if (pathLength === 1 && bytes[at + 4] === SLASH) {
      this.#phase = "done";
      return at + 5;
    }
    if (available < 8 + pathLength) return at;
    const dataLength = intAt(bytes, at + 4 + pathLength);
    if (dataLength < -1 || dataLength > this.#lengthMax) {
      const claim = `the data of a node claims a length of ${dataLength} bytes`;
      // No jute.maxbuffer explains such a length, so the length field is damaged.
      if (dataLength < 0 || dataLength > LENGTH_BELIEVED_MAX) return this.#fail(at, claim);
      return this.#fail(at, `${claim}. Unless it is damaged it is ${largerThanAllowed(dataLength)}`);
    }
    const dataAt = at + 8 + pathLength;
    const statAt = dataAt + (dataLength > 0 ? dataLength : 0);
    const end = statAt + NODE_FIXED_BYTES - 8;
    if (end > bytes.length) return at;
    this.nodeCount++;
    if (this.#tree.insertRecord(bytes, view, at)) return end;
    const path = decodeUtf8(bytes, at + 4, at + 4 + pathLength);
    const data = dataLength < 0 ? null : bytes.subarray(dataAt, dataAt + dataLength);
    if (!this.#insert(path, data, bytes, statAt)) {
      return this.#fail(at, `the node ${path === "" ? "/" : path} has no parent, comes twice, or has an unknown kind`);
    }
    return end;
  }

  #insert(path: string, data: Uint8Array | null, bytes: Uint8Array, at: number): boolean {
    const stat = this.#stat;
    stat.czxid = longAt(bytes, at + 8) as Zxid;
    stat.mzxid = longAt(bytes, at + 16) as Zxid;
    stat.ctime = longAt(bytes, at + 24);
    stat.mtime = longAt(bytes, at + 32);
    stat.version = intAt(bytes, at + 40);
    stat.cversion = intAt(bytes, at + 44);
    stat.aversion = intAt(bytes, at + 48);
    const high = intAt(bytes, at + 52);
    const low = intAt(bytes, at + 56);
    stat.ephemeralOwner = high === 0 && low === 0 ? 0n : (BigInt(high) << 32n) | BigInt(low >>> 0);
    stat.pzxid = longAt(bytes, at + 60) as Zxid;
    return this.#tree.insertRaw(path, data, longAt(bytes, at), stat);
  }
}

/** The least that is copied from a piece to complete a record begun in the previous one. */
const SEAM_BYTES = 4096;

/** Parses records from pieces that may end anywhere, and keeps a copy of each piece's incomplete rest. */
export class PieceJoiner {
  consumed = 0;
  readonly #parse: (bytes: Uint8Array) => number;
  /** Reused, because a new buffer for each split record would create several times the tree's size in garbage. */
  readonly #held: Writer = new Writer(0);

  /** `parse` consumes all complete records and returns their length, or -1 on failure. */
  constructor(parse: (bytes: Uint8Array) => number) {
    this.#parse = parse;
  }

  /** A copy of what is left over. */
  get rest(): Uint8Array {
    return this.#held.bytes.slice(0, this.#held.length);
  }

  /** `piece` is borrowed. False after `parse` has failed. */
  push(piece: Uint8Array): boolean {
    const held = this.#held;
    let from = 0;
    while (held.length > 0) {
      if (from === piece.length) return true;
      // Copies only about as much as the split record needs: joining whole pieces would copy everything.
      const before = held.length;
      held.raw(piece.subarray(from, from + Math.max(SEAM_BYTES, before)));
      const consumed = this.#parse(held.bytes.subarray(0, held.length));
      if (consumed < 0) return false;
      invariant(consumed === 0 || consumed >= before, "what is held back is one incomplete record");
      this.consumed += consumed;
      from += (consumed === 0 ? held.length : consumed) - before;
      if (consumed > 0) held.clear();
    }
    const bytes = from === 0 ? piece : piece.subarray(from);
    const consumed = this.#parse(bytes);
    if (consumed < 0) return false;
    this.consumed += consumed;
    held.raw(bytes.subarray(consumed));
    return true;
  }
}

export function intAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

export function longAt(bytes: Uint8Array, at: number): number {
  return intAt(bytes, at) * TWO_32 + (intAt(bytes, at + 4) >>> 0);
}
