/**
 * Refuses the writes that would enlarge a tree which nears the limit of its process's memory. It counts the tree's own
 * bytes and those of the pending txns, and not the process's, which stay high long after nodes were deleted. A multi is
 * judged by the sum of its parts. Some small writes may use a reserve, so that locks and an operator's remedies work.
 */
import type { Context, Millis } from "../actor.ts";
import { Deque } from "../base/deque.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import { cite } from "../base/manual.ts";
import type { Zxid } from "../base/zxid.ts";
import { ZXID_ZERO } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import { Code } from "../protocol/codes.ts";
import type { Acl } from "../protocol/data.ts";
import { heapBytesOf, keyOf } from "../tree/acl-cache.ts";
import { NODE_BYTES } from "../tree/data-tree.ts";
import type { Audit } from "../verify.ts";
import type { ServerState } from "./state.ts";

/** Not QUOTAEXCEEDED: clients from before 3.7 do not know that code, and it ends kazoo's connection thread. */
export const TREE_IS_FULL: Code = Code.SYSTEMERROR;
/** The most that a node which uses the reserve counts, with its data, path and new ACL. */
export const RESERVE_NODE_BYTES: number = NODE_BYTES + 4096;
/** The reserve, as a share of each bound. */
const RESERVE_SHARE = 1 / 16;
/** What docs/operate/production.md leaves for the process and its writes in flight. */
const PROCESS_BYTES = 350 * 1024 * 1024;
/** The tree's share of the rest. The blocks that hold the values are up to a quarter larger than those. */
const TREE_SHARE = 0.7;
/** Its share of all memory, if that is too small for the rule above. */
const TREE_SHARE_MIN = 1 / 8;
/** The ACLs' share of the JavaScript heap. */
const ACL_SHARE = 0.4;
/** What a copy of the tree takes beside its estimate, while it is made and encoded. */
const COPY_MARGIN_BYTES = 32 * 1024 * 1024;
/** From this share of a bound, the server's status names it. */
const WARNING_SHARE = 0.95;
/** How often the limits of the process are read. They can change while it runs. */
const READ_INTERVAL: Millis = 1000;
/** A refused client may ask again at once, so at most one line is logged in this time. */
const LOG_INTERVAL: Millis = 10_000;

/** Bytes of the whole tree, and the part of them that its ACLs take of the heap. */
export interface TreeBytes {
  readonly tree: number;
  readonly acls: number;
}

/** Infinity where there is no bound. */
export function treeBoundsOf({ maxTreeBytes, description }: ServerConfig): TreeBytes {
  if (maxTreeBytes === 0) return { tree: Infinity, acls: Infinity };
  const memory = description.memoryLimit?.() ?? Infinity;
  return {
    tree: maxTreeBytes ?? Math.floor(Math.max(TREE_SHARE * (memory - PROCESS_BYTES), TREE_SHARE_MIN * memory)),
    acls: Math.floor(ACL_SHARE * (description.heap?.().limit ?? Infinity)),
  };
}

/** Whether a second copy of the tree would end the process. Memory that deleted nodes have left may count as used. */
export function lacksRoomForCopy({ config, tree }: ServerState): boolean {
  const { used = 0, limit = Infinity } = config.description.memory?.() ?? {};
  return used + tree.memoryBytes + COPY_MARGIN_BYTES > limit && PROCESS_BYTES + 2 * tree.memoryBytes > limit;
}

function remedyFor(kind: keyof TreeBytes, { maxTreeBytes }: ServerConfig): string {
  const forTree = maxTreeBytes === undefined ? "give every member more memory" : "raise maxTreeBytes on every member";
  const more = kind === "tree" ? forTree : "raise --max-old-space-size on every member";
  return `delete nodes, or ${more}; follow ${cite("fullTree")}`;
}

/** For the status of a server whose tree is at or near a bound. */
export function describeFullTree({ config, tree }: ServerState): string | undefined {
  const [sizes, bounds] = [{ tree: tree.memoryBytes, acls: tree.aclBytes }, treeBoundsOf(config)];
  const kind = (["tree", "acls"] as const).find((each) => sizes[each] > WARNING_SHARE * bounds[each]);
  if (kind === undefined) return undefined;
  const size = `${kind === "tree" ? "the tree has" : "the ACLs have"} ${sizes[kind]} bytes`;
  return `${size}, and beyond ${bounds[kind]} this server refuses growth while it leads; ${remedyFor(kind, config)}`;
}

/**
 * What a write may use beyond the bound:
 * - `remedy`: the reserve. It is for a small ACL or a node of a quota.
 * - `lock`: the reserve, and as much again in a tree that is beyond it, as after an upgrade or a restore. It is for a
 *   small ephemeral node or container.
 */
export type Reserve = "none" | "remedy" | "lock";

/** A change of both figures. */
class Growth {
  tree = 0;
  acls = 0;

  add(tree: number, acls: number): void {
    this.tree += tree;
    this.acls += acls;
  }
  clear(): void {
    this.tree = this.acls = 0;
  }
}

export class TreeBound {
  readonly #state: ServerState;
  #bounds: TreeBytes = { tree: Infinity, acls: Infinity };
  #readAt: Millis = -Infinity;
  #loggedAt: Millis = -Infinity;
  /** Of the request that is being prepared: all of its growth, and the part that may use the reserve. */
  readonly #current = new Growth();
  readonly #reserved = new Growth();
  /** The part of that which is for locks. */
  #lockBytes = 0;
  /** The bound at which it was refused. */
  #refusedAt: keyof TreeBytes | undefined;
  /** The prepared txns that change the size, and their sum. */
  readonly #txns = new Deque<TreeBytes & { readonly zxid: Zxid }>();
  readonly #pending = new Growth();
  /** The keys of the ACLs that only pending txns have, with the first of those, in zxid order. */
  readonly #newAcls = new KeyedMap<string, Zxid>();
  /** Those that the current request has added. */
  readonly #currentAcls: string[] = [];
  #zxid: Zxid = ZXID_ZERO;

  constructor(state: ServerState) {
    this.#state = state;
  }

  /** What the current request adds so far. */
  get growth(): number {
    return this.#current.tree;
  }

  /** The request that is prepared next becomes the txn `zxid`. */
  begin(cx: Context, zxid: Zxid): void {
    this.#zxid = zxid;
    if (cx.now < this.#readAt + READ_INTERVAL) return;
    this.#readAt = cx.now;
    this.#bounds = treeBoundsOf(this.#state.config);
  }

  /** The current request gives a node this ACL. Returns what that adds: nodes share equal ACLs. */
  useAcl(acl: readonly Acl[]): number {
    if (this.#state.tree.aclUses(acl) > 0) return 0;
    const key = keyOf(acl);
    if (this.#newAcls.has(key)) return 0;
    this.#newAcls.set(key, this.#zxid);
    this.#currentAcls.push(key);
    return heapBytesOf(acl);
  }

  /** Notes one operation of the current request. Both figures are negative for what it frees. */
  add(nodeBytes: number, aclBytes: number, reserve: Reserve): void {
    this.#current.add(nodeBytes + aclBytes, aclBytes);
    if (reserve === "none" || nodeBytes + aclBytes <= 0) return;
    this.#reserved.add(nodeBytes + aclBytes, aclBytes);
    if (reserve === "lock") this.#lockBytes += nodeBytes + aclBytes;
  }

  /** Whether the tree has room for the current request. */
  admits(): boolean {
    const { tree } = this.#state;
    if (this.#current.tree <= 0 && this.#current.acls <= 0) return true;
    if (!this.#fits("tree", tree.memoryBytes) && !this.#fitsAsLock()) this.#refusedAt = "tree";
    else if (!this.#fits("acls", tree.aclBytes)) this.#refusedAt = "acls";
    return this.#refusedAt === undefined;
  }

  /** The tree does not sum the bytes of its locks, so each counts with the most that it may have. */
  #fitsAsLock(): boolean {
    const { ephemeralCount, containerCount } = this.#state.tree;
    const growth = this.#current.tree;
    const used = (ephemeralCount + containerCount) * RESERVE_NODE_BYTES + Math.max(0, this.#pending.tree);
    return growth <= this.#lockBytes && used + growth <= RESERVE_SHARE * this.#bounds.tree;
  }

  #fits(kind: keyof TreeBytes, applied: number): boolean {
    const growth = this.#current[kind];
    const share = growth <= this.#reserved[kind] ? 1 + RESERVE_SHARE : 1;
    return growth <= 0 || applied + this.#pending[kind] + growth <= share * this.#bounds[kind];
  }

  /** The current request has failed, so it changes nothing. */
  rollback(): void {
    this.#current.clear();
    for (const key of this.#currentAcls) this.#newAcls.delete(key);
  }

  /** The current request has become a txn. */
  end(cx: Context): void {
    const { tree, acls } = this.#current;
    if (tree !== 0 || acls !== 0) {
      this.#txns.push({ zxid: this.#zxid, tree, acls });
      this.#pending.add(tree, acls);
    }
    this.#current.clear();
    this.#reserved.clear();
    this.#lockBytes = 0;
    if (this.#currentAcls.length > 0) this.#currentAcls.length = 0;
    if (this.#refusedAt !== undefined) this.#onRefused(cx, this.#refusedAt);
  }

  #onRefused(cx: Context, kind: keyof TreeBytes): void {
    const { stats, limits, tree, config } = this.#state;
    this.#refusedAt = undefined;
    stats.count("tree_growth_refused_count");
    limits.crossed?.("maxTreeBytes");
    if (cx.now < this.#loggedAt + LOG_INTERVAL) return;
    this.#loggedAt = cx.now;
    cx.facts.log("error", "refused a write that would enlarge the tree beyond its bound", {
      ...(kind === "tree"
        ? { treeBytes: tree.memoryBytes, maxTreeBytes: this.#bounds.tree }
        : { aclBytes: tree.aclBytes, maxAclBytes: this.#bounds.acls }),
      advice: remedyFor(kind, config),
    });
  }

  /** Everything up to `zxid` is in the tree now. */
  applied(zxid: Zxid): void {
    while (this.#txns.length > 0 && this.#txns.peek()!.zxid <= zxid) {
      const { tree, acls } = this.#txns.shift()!;
      this.#pending.add(-tree, -acls);
    }
    if (this.#newAcls.size === 0) return;
    for (const [key, first] of this.#newAcls) {
      if (first > zxid) return;
      this.#newAcls.delete(key);
    }
  }

  /** None of the pending txns will be applied. */
  reset(): void {
    this.applied(Infinity as Zxid);
  }

  /** `lastZxid` is that of the last txn that was prepared. */
  verify(audit: Audit, lastZxid: Zxid): void {
    const txns = this.#txns.toArray();
    audit.holds(
      [...txns.map(({ zxid }) => zxid), ...this.#newAcls.values()].every(
        (zxid) => zxid > this.#state.tree.lastProcessedZxid && zxid <= lastZxid,
      ),
      "pending growth belongs to an outstanding txn",
    );
    for (const kind of ["tree", "acls"] as const) {
      const sum = txns.reduce((bytes, txn) => bytes + txn[kind], 0);
      audit.equal("the pending growth of the tree", this.#pending[kind], sum);
      audit.equal("the growth of a request between two requests", this.#current[kind], 0);
    }
  }
}
