/** The READ check for requests that name many nodes: multiRead and setWatches. */
import { checkAcl } from "../auth/acl.ts";
import type { Zxid } from "../base/zxid.ts";
import type { Acl, Id } from "../protocol/data.ts";
import { Perms } from "../protocol/data.ts";
import { CREATES_MAX } from "../tree/counters.ts";
import type { DataTree, NodeRef } from "../tree/data-tree.ts";
import { NO_NODE } from "../tree/data-tree.ts";
import type { WatchedNodes } from "../watch/catch-up.ts";
import type { PathKey } from "../watch/watched-paths.ts";
import type { ServerState } from "./state.ts";

/** For one request. Each ACL is checked once, because a request may name a node with a huge ACL 100,000 times. */
export function readAccessOf({ tree, auth, config }: ServerState, ids: readonly Id[]): (node: NodeRef) => boolean {
  const verdicts = new Map<readonly Acl[], boolean>();
  return (node) => {
    const acl = tree.acl(node);
    let verdict = verdicts.get(acl);
    if (verdict === undefined) verdicts.set(acl, (verdict = checkAcl(auth, acl, Perms.READ, ids, config.skipAcl)));
    return verdict;
  };
}

/** The tree as one setWatches request sees it. */
export class RestoredNodes implements WatchedNodes {
  readonly #tree: DataTree;
  readonly #mayRead: (node: NodeRef) => boolean;

  constructor(state: ServerState, ids: readonly Id[]) {
    this.#tree = state.tree;
    this.#mayRead = readAccessOf(state, ids);
  }

  mzxidOf(path: PathKey): Zxid | undefined {
    const node = this.#find(path);
    return node === NO_NODE ? undefined : this.#tree.mzxid(node);
  }

  pzxidOf(path: PathKey): Zxid | "stalled" | undefined {
    const node = this.#find(path);
    if (node === NO_NODE) return undefined;
    return this.#tree.cversion(node) === CREATES_MAX ? "stalled" : this.#tree.pzxid(node);
  }

  mayRead(path: PathKey): boolean {
    return this.#mayRead(this.#find(path));
  }

  #find(path: PathKey): NodeRef {
    return this.#tree.findBytes(path.bytes, path.length);
  }
}
