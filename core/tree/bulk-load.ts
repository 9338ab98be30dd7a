/**
 * The fast path from a snapshot's bytes into an empty tree, whose nodes are records in typed arrays (node-table.ts).
 * Servers write nodes in preorder, so a node's parent is the previous node or an ancestor of it. Finding it needs no
 * strings and no look-ups, and the path index is built once at the end. Unusual nodes take DataTree.insertRaw.
 */
import { crc32Words } from "../base/checksums.ts";
import { decodeUtf8 } from "../jute/utf8.ts";
import { OPEN_ACL_ID } from "./acl-cache.ts";
import * as At from "./node-table.ts";
import type { NodeRef } from "./node-table.ts";
import { isKnownOwner } from "./owner.ts";
import type { TreeState } from "./tree-state.ts";

// Field offsets, copied because V8 folds a module's own constants, and not imported ones.
const { HASH, PATH_BLOCK, PATH_LENGTH, PARENT, FIRST_CHILD, NEXT_SIBLING, PREVIOUS_SIBLING, CHILD_COUNT } = At;
const { DATA_BLOCK, DATA_LENGTH, ACL_ID, VERSION, AVERSION, FLAGS, OWNER_HIGH, OWNER_LOW } = At;
const { DIGEST_PREFIX, DIGEST, CZXID, MZXID, PZXID, CTIME, MTIME, NO_NODE, ROOT } = At;
const SLASH = 0x2f;
const TWO_32 = 0x1_0000_0000;

export class BulkLoad {
  readonly #state: TreeState;
  /** The last node loaded, and its path. */
  #last: NodeRef = ROOT;
  #path = new Uint8Array(64);
  #pathLength = 0;

  constructor(state: TreeState) {
    this.#state = state;
  }

  /**
   * Adds the node whose record begins at `at`: path, data, ACL id, stat. The caller has checked that it is complete.
   * `view` is over `bytes`. False if it declines; then {@link finish} has to follow.
   */
  add(bytes: Uint8Array, view: DataView, at: number): boolean {
    const state = this.#state;
    const { nodes, slab } = state;
    const pathLength = view.getInt32(at);
    const dataAt = at + 8 + pathLength;
    const dataLength = view.getInt32(dataAt - 4);
    const dataEnd = dataLength > 0 ? dataAt + dataLength : dataAt;
    const statAt = dataEnd + 8;
    const aclId = view.getInt32(dataEnd + 4);
    const ownerHigh = view.getInt32(statAt + 44);
    const ownerLow = view.getInt32(statAt + 48);
    if (aclId < OPEN_ACL_ID || view.getInt32(dataEnd) !== aclId >> 31) return false;
    if (ownerHigh !== 0 && !isKnownOwner(ownerHigh, state.options)) return false;
    const parent = this.#parentOf(bytes, at + 4, pathLength);
    if (parent === NO_NODE) return false;

    const n = (this.#last = nodes.allocate());
    const words = nodes.wordsOf(n);
    const w = nodes.firstWordOf(n);
    const parentWords = nodes.wordsOf(parent);
    const p = nodes.firstWordOf(parent);
    const sibling = parentWords[p + FIRST_CHILD]! as NodeRef;
    if (sibling !== NO_NODE) nodes.setInt(sibling, PREVIOUS_SIBLING, n);
    parentWords[p + FIRST_CHILD] = n;
    parentWords[p + CHILD_COUNT]!++;
    words[w + PARENT] = parent;
    words[w + NEXT_SIBLING] = sibling;
    words[w + HASH] = state.index.hashOf(this.#path, pathLength);
    words[w + PATH_BLOCK] = slab.storeFrom(view, at + 4, pathLength);
    words[w + PATH_LENGTH] = pathLength;
    if (dataLength > 0) words[w + DATA_BLOCK] = slab.storeFrom(view, dataAt, dataLength);
    words[w + DATA_LENGTH] = dataLength;
    words[w + FLAGS] = state.flagsBelow(parent, this.#path, pathLength);
    const aversion = view.getInt32(statAt + 40);
    words[w + ACL_ID] = state.acls.useLoaded(aclId, aversion);
    words[w + VERSION] = view.getInt32(statAt + 32);
    const cversion = view.getInt32(statAt + 36);
    if (cversion !== 0) state.setCversion(n, cversion);
    words[w + AVERSION] = aversion;
    words[w + OWNER_HIGH] = ownerHigh;
    words[w + OWNER_LOW] = ownerLow;
    readLongs(view, statAt, nodes.doublesOf(n), w >> 1);
    nodes.addUsage(n, 1, dataEnd - dataAt);
    state.pathBytes += pathLength;
    if ((ownerHigh | ownerLow) !== 0) state.owners.add(n);
    if (!state.countsInDigest(n)) return true;

    // The digest has pzxid after mzxid; a snapshot has it last.
    let crc = crc32Words(view, dataAt, dataEnd, crc32Words(view, at + 4, dataAt - 4, 0));
    words[w + DIGEST_PREFIX] = crc;
    crc = crc32Words(view, statAt + 52, statAt + 60, crc32Words(view, statAt, statAt + 16, crc));
    crc = crc32Words(view, statAt + 16, statAt + 52, crc);
    words[w + DIGEST] = crc;
    state.digest.add(crc >>> 0);
    return true;
  }

  /** Makes the nodes findable. False if a path occurs twice. */
  finish(): boolean {
    return this.#state.index.build();
  }

  /** Finds the parent of the node with this path, and remembers the path. NO_NODE if the fast path cannot handle it. */
  #parentOf(bytes: Uint8Array, start: number, length: number): NodeRef {
    let path = this.#path;
    let same = 0;
    for (const most = Math.min(length, this.#pathLength); same < most && path[same] === bytes[start + same];) same++;
    if (length > path.length) (path = this.#path = new Uint8Array(2 * length)).set(bytes.subarray(start, start + same));
    // Looks for non-ASCII bytes in the new part, and one byte earlier, where a multi-byte character may have begun.
    let high = same > 0 ? path[same - 1]! : 0;
    for (let i = same; i < length; i++) high |= path[i] = bytes[start + i]!;
    this.#pathLength = length;
    let slash = length - 1;
    while (slash >= 0 && path[slash] !== SLASH) slash--;
    if (slash < 0 || slash > same) return NO_NODE;
    if (high >= 0x80 && decodeUtf8(path, 0, length).includes("\ufffd")) return NO_NODE;
    const { nodes } = this.#state;
    let parent = this.#last;
    while (nodes.int(parent, PATH_LENGTH) > slash) parent = nodes.ref(parent, PARENT);
    return nodes.int(parent, PATH_LENGTH) === slash ? parent : NO_NODE;
  }
}

function readLongs(view: DataView, statAt: number, doubles: Float64Array, d: number): void {
  doubles[d + CZXID] = view.getInt32(statAt) * TWO_32 + view.getUint32(statAt + 4);
  doubles[d + MZXID] = view.getInt32(statAt + 8) * TWO_32 + view.getUint32(statAt + 12);
  doubles[d + CTIME] = view.getInt32(statAt + 16) * TWO_32 + view.getUint32(statAt + 20);
  doubles[d + MTIME] = view.getInt32(statAt + 24) * TWO_32 + view.getUint32(statAt + 28);
  doubles[d + PZXID] = view.getInt32(statAt + 52) * TWO_32 + view.getUint32(statAt + 56);
}
