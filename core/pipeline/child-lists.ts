/** The encoded child lists of large nodes, so that many clients can list one cheaply (Java: ResponseCache). */
import type { Zxid } from "../base/zxid.ts";
import { Writer } from "../jute/writer.ts";
import type { Limits } from "../limits.ts";
import type { DataTree, NodeRef } from "../tree/data-tree.ts";
import type { Audit } from "../verify.ts";

/** Valid while all three fields match the node. `count` is needed because pzxid stalls once cversion wraps. */
interface ChildList {
  readonly czxid: Zxid;
  readonly pzxid: Zxid;
  readonly count: number;
  readonly bytes: Uint8Array;
}

export class ChildLists {
  readonly #tree: DataTree;
  readonly #limits: Limits;
  /** The least recently used first. */
  readonly #lists = new Map<NodeRef, ChildList>();
  #bytes = 0;

  constructor(tree: DataTree, limits: Limits) {
    this.#tree = tree;
    this.#limits = limits;
  }

  /** Writes the names of the node's children, from the cache if possible. `share` takes a cached list instead of `w`. */
  write(w: Writer, node: NodeRef, share?: (bytes: Uint8Array) => void): void {
    const tree = this.#tree;
    const count = tree.childCount(node);
    if (count < this.#limits.childListCachedFrom) return tree.writeChildren(w, node);
    const czxid = tree.czxid(node);
    const pzxid = tree.pzxid(node);
    const kept = this.#take(node);
    if (kept?.czxid === czxid && kept.pzxid === pzxid && kept.count === count) {
      this.#limits.crossed?.("childListCachedFrom");
      if (share === undefined) w.raw(kept.bytes);
      else share(kept.bytes);
      return this.#keep(node, kept);
    }
    const start = w.length;
    tree.writeChildren(w, node);
    if (w.length - start > this.#limits.childListsBytes) return;
    this.#keep(node, { czxid, pzxid, count, bytes: w.bytes.slice(start, w.length) });
  }

  #take(node: NodeRef): ChildList | undefined {
    const list = this.#lists.get(node);
    this.#lists.delete(node);
    this.#bytes -= list?.bytes.length ?? 0;
    return list;
  }

  #keep(node: NodeRef, list: ChildList): void {
    this.#lists.set(node, list);
    this.#bytes += list.bytes.length;
    for (const oldest of this.#lists.keys()) {
      if (this.#bytes <= this.#limits.childListsBytes) return;
      this.#limits.crossed?.("childListsBytes");
      this.#take(oldest);
    }
  }

  verify(audit: Audit): void {
    const tree = this.#tree;
    let total = 0;
    for (const [node, { czxid, pzxid, count, bytes }] of this.#lists) {
      total += bytes.length;
      if (!audit.isDeep || tree.usage(node).count === 0) continue;
      if (czxid !== tree.czxid(node) || pzxid !== tree.pzxid(node) || count !== tree.childCount(node)) continue;
      const w = new Writer(bytes.length);
      tree.writeChildren(w, node);
      audit.holds(
        w.length === bytes.length && bytes.every((byte, i) => byte === w.bytes[i]),
        "a valid cached child list has the node's children",
      );
    }
    audit.equal("the bytes of the cached child lists", this.#bytes, total);
    audit.holds(total <= this.#limits.childListsBytes, "the cached child lists keep their limit");
  }
}
