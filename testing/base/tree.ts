/** Reads a server's tree for assertions. */
import { SESSION_NONE } from "../../core/base/ids.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { OPEN_ACL_UNSAFE } from "../../core/protocol/data.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { NO_LISTENER } from "../../core/tree/apply-txn.ts";
import type { DataTree } from "../../core/tree/data-tree.ts";

/** A node in {@link World.tree}. */
export interface NodeSeen {
  /** As UTF-8. */
  readonly data: string | null;
  /** The number of changes to its data. */
  readonly version: number;
  /** The zxid that created it, which tells a re-created node from the original. */
  readonly czxid: Zxid;
  /** The owning session's id if the node is ephemeral, else 0. */
  readonly ephemeralOwner: bigint;
}

const SYSTEM_NODE = "/zookeeper";
const TEXT = new TextDecoder();

/** The subtree at `below`, in order of depth and name. */
export function subtreeOf(tree: DataTree, below: string): ReadonlyMap<string, NodeSeen> {
  const seen = new Map<string, NodeSeen>();
  const waiting = [below];
  for (const path of waiting) {
    const node = tree.find(path);
    if (node < 0 || path === SYSTEM_NODE) continue;
    const data = tree.data(node);
    const { version, czxid, ephemeralOwner } = tree.stat(node);
    if (path !== "/") seen.set(path, { data: data && TEXT.decode(data), version, czxid, ephemeralOwner });
    const names = tree.children(node).sort((a, b) => (a < b ? -1 : 1));
    for (const name of names) waiting.push(path === "/" ? `/${name}` : `${path}/${name}`);
  }
  return seen;
}

/** Whether `path` is `below` or one of its descendants. */
export function isBelow(path: string, below: string): boolean {
  return path === below || path.startsWith(below === "/" ? below : `${below}/`);
}

/** Sets the number of the next sequential node below `path`, by creating and deleting a child. */
export function countFrom(tree: DataTree, path: string, next: number): void {
  const child = `${path}/counted`;
  const header = { clientId: SESSION_NONE, cxid: 0, zxid: tree.lastProcessedZxid, time: 0 } as const;
  const create = { type: OpCode.create, path: child, data: null, acl: OPEN_ACL_UNSAFE, ephemeral: false } as const;
  tree.apply({ ...header, type: create.type }, { ...create, parentCVersion: next }, NO_LISTENER);
  tree.apply({ ...header, type: OpCode.delete }, { type: OpCode.delete, path: child }, NO_LISTENER);
}
