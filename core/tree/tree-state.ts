/**
 * The data structures of the znode tree, and the primitive changes that keep them consistent: the nodes' records in
 * typed arrays, the slab with their path and data bytes, the path index, the lists of ephemerals, the digest and the
 * open cursors. apply-txn.ts builds txns from these changes, and data-tree.ts does the reading.
 */
import { crc32Words } from "../base/checksums.ts";
import { encodeUtf8, encodeUtf8Into } from "../jute/utf8.ts";
import { AclCache } from "./acl-cache.ts";
import { AsciiDigest } from "./ascii-digest.ts";
import { AdHash, digestOfParts } from "./digest.ts";
import {
  ACL_ID,
  AVERSION,
  CHILD_COUNT,
  CTIME,
  CVERSION,
  CZXID,
  DATA_BLOCK,
  DATA_LENGTH,
  DIGEST,
  DIGEST_PREFIX,
  FIRST_CHILD,
  FLAGS,
  MTIME,
  MZXID,
  NEXT_SIBLING,
  NO_NODE,
  type NodeRef,
  NodeTable,
  OWNER_HIGH,
  OWNER_LOW,
  PARENT,
  PATH_BLOCK,
  PATH_LENGTH,
  PREVIOUS_SIBLING,
  PZXID,
  ROOT,
  VERSION,
} from "./node-table.ts";
import type { Limits } from "../limits.ts";
import { LOOKUP_CACHE_BYPASSES, LOOKUP_CACHE_PATHS } from "../limits.ts";
import type { OwnerOptions } from "./owner.ts";
import { OwnerLists } from "./owner-lists.ts";
import { PathIndex } from "./path-index.ts";
import { ZOOKEEPER_PATH } from "./paths.ts";
import { CursorRegistry } from "./preorder-cursor.ts";
import { type BlockRef, Slab } from "./slab.ts";
import type { Audit } from "../verify.ts";

export interface TreeOptions extends OwnerOptions {
  /** `zookeeper.digest.enabled`. Without it no digest is kept and {@link TreeState.digest} stays 0. */
  readonly digest: boolean;
  /** Indexes a snapshot node by node. That is slower than one pass at the end, but never blocks for long. */
  readonly loadsInSlices?: boolean;
  /** The simulator's sizes of the lookup cache. */
  readonly limits?: Partial<Limits> | undefined;
}

const SLASH = 0x2f;
/** Longer paths are not cached. That bounds the cache's bytes, and V8 would hash very long ones by their length. */
const RECENT_PATH_MAX = 512;
const BUSY_PARENT_BITS = 20;
const FLAG_ZOOKEEPER = 1;
/** The node is below /zookeeper and does not count in the digest. */
const FLAG_BELOW_ZOOKEEPER = 2;
const ZOOKEEPER_BYTES = encodeUtf8(ZOOKEEPER_PATH);

/** The UTF-8 of the path that is being handled. */
let scratch = new Uint8Array(512);

/** Puts the path's UTF-8 into the scratch and returns its length. */
function encodePath(path: string): number {
  const length = path.length;
  if (length * 3 > scratch.length) scratch = new Uint8Array(length * 4);
  const bytes = scratch;
  for (let i = 0; i < length; i++) {
    const unit = path.charCodeAt(i);
    if (unit >= 0x80) return encodeUtf8Into(path, bytes, 0);
    bytes[i] = unit;
  }
  return length;
}

export class TreeState {
  readonly options: TreeOptions;
  readonly nodes: NodeTable = new NodeTable();
  readonly slab: Slab = new Slab();
  readonly index: PathIndex = new PathIndex(this.nodes, this.slab);
  readonly cursors: CursorRegistry = new CursorRegistry(this.nodes);
  readonly acls: AclCache = new AclCache();
  readonly digest: AdHash = new AdHash();
  readonly owners: OwnerLists;
  /** The nodes with a high CVERSION, so that monitoring need not search for sequence counters that run out. */
  readonly busyParents: Set<NodeRef> = new Set();
  /** The bytes of all paths. The node table counts the data bytes. */
  pathBytes = 0;
  located: NodeRef = NO_NODE;
  locatedParent: NodeRef = NO_NODE;
  #length = 0;
  /** A cache of recent successful lookups. */
  readonly #recent = new Map<string, NodeRef>();
  /** How many more lookups bypass the cache. */
  #cacheBypasses = 0;
  /** Undefined until a digest has not matched. */
  #ascii: AsciiDigest | undefined;

  constructor(options: TreeOptions) {
    this.options = options;
    this.owners = new OwnerLists(this.nodes, options);
    this.nodes.allocate();
    this.nodes.setInt(ROOT, DATA_LENGTH, -1);
    this.nodes.addUsage(ROOT, 1, 0);
  }

  /** `""` and `/` are the root. */
  find(path: string): NodeRef {
    if (path.length <= 1 && (path === "" || path === "/")) return ROOT;
    if (path.length > RECENT_PATH_MAX) return this.#lookUp(path);
    if (this.#cacheBypasses > 0) {
      if (--this.#cacheBypasses === 0) this.options.limits?.crossed?.("lookupCacheBypasses");
      return this.#lookUp(path);
    }
    const known = this.#recent.get(path);
    if (known !== undefined) return known;
    const n = this.#lookUp(path);
    if (n === NO_NODE) return n;
    const { limits } = this.options;
    if (this.#recent.size >= (limits?.lookupCachePaths ?? LOOKUP_CACHE_PATHS)) {
      limits?.crossed?.("lookupCachePaths");
      this.#recent.clear();
    }
    this.#recent.set(path, n);
    return n;
  }

  #lookUp(path: string): NodeRef {
    // A long path replaces the scratch, so it has to be encoded first.
    const length = encodePath(path);
    return this.index.find(scratch, length);
  }

  /** Clears the cache and bypasses it for a while: under frequent deletes it would cost more than it saves. */
  #forgetRecent(): void {
    if (this.#recent.size > 0) this.#recent.clear();
    this.#cacheBypasses = this.options.limits?.lookupCacheBypasses ?? LOOKUP_CACHE_BYPASSES;
  }

  /**
   * Looks up a path and its parent by the last slash, into {@link TreeState.located} and
   * {@link TreeState.locatedParent}, and holds the path for {@link TreeState.insert}. The parent is NO_NODE if it is
   * missing or there is no slash.
   */
  locate(path: string): void {
    const slash = path.lastIndexOf("/");
    const length = encodePath(path);
    this.#length = length;
    this.located = path.length <= 1 ? this.find(path) : this.index.find(scratch, length);
    if (slash < 0) this.locatedParent = NO_NODE;
    else if (slash === 0 || (slash === 1 && path.charCodeAt(0) === SLASH)) this.locatedParent = ROOT;
    else this.locatedParent = this.index.find(scratch, lastSlash(scratch, length));
  }

  /**
   * Adds a leaf in front of its siblings, with zero stat fields, under the path given to {@link TreeState.locate} just
   * before, which found nothing there. The caller sets the stat and then calls {@link TreeState.refreshDigest};
   * `digestPrefix` saves summing the payload.
   */
  insert(
    parent: NodeRef,
    data: Uint8Array | null,
    aclId: number,
    ownerHigh: number,
    ownerLow: number,
    digestPrefix: number | undefined,
  ): NodeRef {
    const nodes = this.nodes;
    const length = this.#length;
    const n = nodes.allocate();
    nodes.setInt(n, PATH_BLOCK, this.slab.store(scratch, 0, length));
    nodes.setInt(n, PATH_LENGTH, length);
    this.index.insert(n, scratch, length);
    nodes.setInt(n, FLAGS, this.flagsBelow(parent, scratch, length));
    nodes.setInt(n, ACL_ID, aclId);
    nodes.setInt(n, OWNER_HIGH, ownerHigh);
    nodes.setInt(n, OWNER_LOW, ownerLow);
    nodes.setInt(n, PARENT, parent);
    const sibling = nodes.ref(parent, FIRST_CHILD);
    nodes.setInt(n, NEXT_SIBLING, sibling);
    if (sibling !== NO_NODE) nodes.setInt(sibling, PREVIOUS_SIBLING, n);
    nodes.setInt(parent, FIRST_CHILD, n);
    nodes.setInt(parent, CHILD_COUNT, nodes.int(parent, CHILD_COUNT) + 1);
    nodes.setInt(n, DATA_LENGTH, -1);
    nodes.addUsage(n, 1, 0);
    this.pathBytes += length;
    this.setData(n, data, digestPrefix);
    if ((ownerHigh | ownerLow) !== 0) this.owners.add(n);
    return n;
  }

  setCversion(n: NodeRef, cversion: number): void {
    const isBusy = cversion >>> BUSY_PARENT_BITS !== 0;
    if (isBusy !== (this.nodes.int(n, CVERSION) >>> BUSY_PARENT_BITS !== 0)) {
      if (isBusy) this.busyParents.add(n);
      else this.busyParents.delete(n);
    }
    this.nodes.setInt(n, CVERSION, cversion);
  }

  /** Removes a leaf. Its ACL is not released, because the caller may still need it; the caller releases it. */
  remove(n: NodeRef): void {
    const nodes = this.nodes;
    this.#forgetRecent();
    this.cursors.onRemoving(n);
    this.owners.remove(n);
    if (nodes.int(n, CVERSION) !== 0) this.busyParents.delete(n);
    this.digest.subtract(nodes.int(n, DIGEST) >>> 0);
    this.#ascii?.onRemoved(n);
    this.index.remove(n);
    const parent = nodes.ref(n, PARENT);
    const next = nodes.ref(n, NEXT_SIBLING);
    const previous = nodes.ref(n, PREVIOUS_SIBLING);
    if (next !== NO_NODE) nodes.setInt(next, PREVIOUS_SIBLING, previous);
    if (previous !== NO_NODE) nodes.setInt(previous, NEXT_SIBLING, next);
    else nodes.setInt(parent, FIRST_CHILD, next);
    nodes.setInt(parent, CHILD_COUNT, nodes.int(parent, CHILD_COUNT) - 1);
    this.slab.free(nodes.int(n, PATH_BLOCK));
    const dataLength = nodes.int(n, DATA_LENGTH);
    if (dataLength > 0) this.slab.free(nodes.int(n, DATA_BLOCK));
    nodes.addUsage(n, -1, -Math.max(0, dataLength));
    this.pathBytes -= nodes.int(n, PATH_LENGTH);
    nodes.release(n);
  }

  /** Replaces the data, nothing of the stat. The caller then calls {@link TreeState.refreshDigest}. */
  setData(n: NodeRef, data: Uint8Array | null, digestPrefix: number | undefined): void {
    const nodes = this.nodes;
    const before = nodes.int(n, DATA_LENGTH);
    const length = data === null ? -1 : data.length;
    if (data !== null && length > 0) {
      const block =
        before > 0 ? this.slab.resize(nodes.int(n, DATA_BLOCK), before, length) : this.slab.allocate(length);
      nodes.setInt(n, DATA_BLOCK, block);
      this.slab.write(block, data, 0, length);
    } else if (before > 0) {
      this.slab.free(nodes.int(n, DATA_BLOCK));
    }
    nodes.setInt(n, DATA_LENGTH, length);
    const growth = Math.max(0, length) - Math.max(0, before);
    if (growth !== 0) nodes.addUsage(n, 0, growth);
    if (!this.countsInDigest(n)) return;
    nodes.setInt(n, DIGEST_PREFIX, digestPrefix ?? this.#prefixOf(n, data));
    this.#ascii?.onDataSet(n);
  }

  countsInDigest(n: NodeRef): boolean {
    return this.options.digest && (this.nodes.int(n, FLAGS) & FLAG_BELOW_ZOOKEEPER) === 0;
  }

  /** After the stat or the data of a node changed. */
  refreshDigest(n: NodeRef): void {
    if (!this.countsInDigest(n)) return;
    const nodes = this.nodes;
    const digest = this.digestWith(n, nodes.int(n, DIGEST_PREFIX) >>> 0);
    this.digest.subtract(nodes.int(n, DIGEST) >>> 0);
    this.digest.add(digest);
    nodes.setInt(n, DIGEST, digest);
    this.#ascii?.onDigestRefreshed(n);
  }

  /** The node's digest, if `prefix` is the CRC state over its path and data. */
  digestWith(n: NodeRef, prefix: number): number {
    const nodes = this.nodes;
    return digestOfParts(
      prefix,
      nodes.double(n, CZXID),
      nodes.double(n, MZXID),
      nodes.double(n, PZXID),
      nodes.double(n, CTIME),
      nodes.double(n, MTIME),
      nodes.int(n, VERSION),
      nodes.int(n, CVERSION),
      nodes.int(n, AVERSION),
      nodes.int(n, OWNER_HIGH),
      nodes.int(n, OWNER_LOW),
    );
  }

  /** The first call walks the tree. */
  asciiDigest(): AsciiDigest {
    this.#ascii ??= new AsciiDigest(this);
    return this.#ascii;
  }

  /** After nodes were added without {@link TreeState.insert}. */
  forgetAsciiDigest(): void {
    this.#ascii = undefined;
  }

  /** Whether the node is below /zookeeper, where the quota machinery looks. */
  isBelowZookeeper(n: NodeRef): boolean {
    return (this.nodes.int(n, FLAGS) & FLAG_BELOW_ZOOKEEPER) !== 0;
  }

  /** The flags of a new child of `parent`. */
  flagsBelow(parent: NodeRef, path: Uint8Array, length: number): number {
    if (this.nodes.int(parent, FLAGS) !== 0) return FLAG_BELOW_ZOOKEEPER;
    const isZookeeper = parent === ROOT && length === ZOOKEEPER_BYTES.length && beginsWithZookeeper(path);
    return isZookeeper ? FLAG_ZOOKEEPER : 0;
  }

  #prefixOf(n: NodeRef, data: Uint8Array | null): number {
    let state = 0;
    const length = this.nodes.int(n, PATH_LENGTH);
    if (length > 0) {
      const block = this.nodes.int(n, PATH_BLOCK);
      const at = this.slab.offset(block);
      state = crc32Words(this.slab.view(block), at, at + length, 0);
    }
    if (data === null || data.length === 0) return state;
    const block = this.nodes.int(n, DATA_BLOCK);
    const at = this.slab.offset(block);
    return crc32Words(this.slab.view(block), at, at + data.length, state);
  }

  /** The primary state is what the links from parents to children reach. */
  verify(audit: Audit): void {
    const { nodes } = this;
    const all = [ROOT];
    const blocks: [BlockRef, number][] = [];
    const digest = new AdHash();
    let pathBytes = 0;
    for (let i = 0; i < all.length; i++) {
      const n = all[i]!;
      const [pathLength, dataLength] = [nodes.int(n, PATH_LENGTH), nodes.int(n, DATA_LENGTH)];
      if (n !== ROOT) blocks.push([nodes.int(n, PATH_BLOCK), pathLength]);
      if (dataLength > 0) blocks.push([nodes.int(n, DATA_BLOCK), dataLength]);
      pathBytes += pathLength;
      digest.add(nodes.int(n, DIGEST) >>> 0);
      this.#verifyChildren(audit, n, all);
      audit.equal(
        "the digest of a node",
        nodes.int(n, DIGEST) >>> 0,
        this.countsInDigest(n) ? this.#digestFromBytes(n) : 0,
      );
    }
    audit.holds(this.digest.equals(digest), "the tree's digest is the sum of its nodes' digests");
    if (this.#ascii !== undefined)
      audit.holds(this.#ascii.sum.equals(new AsciiDigest(this).sum), "the ASCII digest is that of the present nodes");
    audit.equal("the bytes of all paths", this.pathBytes, pathBytes);
    audit.sameItems(
      "the busy parents",
      this.busyParents,
      all.filter((n) => nodes.int(n, CVERSION) >>> BUSY_PARENT_BITS !== 0),
    );
    for (const [path, n] of this.#recent) audit.equal("the node of a cached lookup", n, this.#lookUp(path));
    nodes.verify(audit, all);
    this.slab.verify(audit, blocks);
    this.index.verify(audit, all.slice(1));
    this.owners.verify(audit, all);
    this.acls.verify(
      audit,
      all.map((n) => nodes.int(n, ACL_ID)),
    );
  }

  /** Adds the children of `n` to `all`. */
  #verifyChildren(audit: Audit, n: NodeRef, all: NodeRef[]): void {
    const { nodes } = this;
    let [children, count, bytes, previous] = [0, 1, Math.max(0, nodes.int(n, DATA_LENGTH)), NO_NODE];
    for (let child = nodes.ref(n, FIRST_CHILD); child !== NO_NODE; child = nodes.ref(child, NEXT_SIBLING)) {
      const isLinked = nodes.ref(child, PARENT) === n && nodes.ref(child, PREVIOUS_SIBLING) === previous;
      audit.holds(isLinked, "a node is linked to its parent and its previous sibling");
      const below = nodes.usage(child);
      children++;
      count += below.count;
      bytes += below.bytes;
      all.push((previous = child));
    }
    audit.equal("the number of a node's children", nodes.int(n, CHILD_COUNT), children);
    audit.equal("the number of nodes in a subtree", nodes.usage(n).count, count);
    audit.equal("the bytes in a subtree", nodes.usage(n).bytes, bytes);
  }

  #digestFromBytes(n: NodeRef): number {
    const { nodes, slab } = this;
    const int = (word: number): number => nodes.int(n, word);
    const double = (field: number): number => nodes.double(n, field);
    const sum = (block: BlockRef, length: number, state: number): number =>
      length <= 0 ? state : crc32Words(slab.view(block), slab.offset(block), slab.offset(block) + length, state);
    const prefix = sum(int(DATA_BLOCK), int(DATA_LENGTH), sum(int(PATH_BLOCK), int(PATH_LENGTH), 0));
    // prettier-ignore
    return digestOfParts(
    prefix, double(CZXID), double(MZXID), double(PZXID), double(CTIME), double(MTIME),
    int(VERSION), int(CVERSION), int(AVERSION), int(OWNER_HIGH), int(OWNER_LOW),
  );
  }
}

function beginsWithZookeeper(path: Uint8Array): boolean {
  return ZOOKEEPER_BYTES.every((byte, i) => path[i] === byte);
}

function lastSlash(bytes: Uint8Array, length: number): number {
  let at = length - 1;
  while (bytes[at] !== SLASH) at--;
  return at;
}
