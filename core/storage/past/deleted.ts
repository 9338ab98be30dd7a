/**
 * The nodes that one session has deleted, each as it was at that moment. Other sessions may write to a subtree while it
 * is being deleted, and the tree before the first delete lacks those writes.
 */
import type { SessionId } from "../../base/ids.ts";
import type { Zxid } from "../../base/zxid.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import { NO_NODE } from "../../tree/data-tree.ts";
import { isAtOrBelow, parentPath, ZOOKEEPER_PATH } from "../../tree/paths.ts";
import type { ChangeTxn } from "./changes.ts";
import { changesIn, isDelete } from "./changes.ts";
import type { Moment, PastFiles, Target } from "./files.ts";
import { compareWith, decode, follows, loggedFrom } from "./files.ts";
import type { ExportedNode } from "./nodes.ts";
import { nodeOf } from "./nodes.ts";
import type { PastTree } from "./replay.ts";

export interface Deletion {
  readonly root: string;
  readonly session: SessionId;
  /** Both are inclusive. */
  readonly since?: Target | undefined;
  readonly until?: Target | undefined;
}

function isInScope(change: ChangeTxn, root: string): boolean {
  return isDelete(change) && isAtOrBelow(change.path, root) && !isAtOrBelow(change.path, ZOOKEEPER_PATH);
}

/** `mayLackEarlier`: the logs begin, or resume after a gap, later than both the session and `since`. */
export function firstDelete(
  files: PastFiles,
  { root, session, since, until }: Deletion,
): (Moment & { readonly mayLackEarlier: boolean }) | undefined {
  let last: Zxid | undefined;
  let isCovered = false;
  for (const logged of loggedFrom(files, 0)) {
    const { zxid, time } = logged;
    if (last === undefined || follows(files, last, logged) === "no") isCovered = false;
    last = zxid;
    if (compareWith(logged, until) > 0) break;
    if (since !== undefined && compareWith(logged, since) <= 0) isCovered = true;
    const { header, txn } = decode(logged);
    if (header.clientId !== session) continue;
    if (txn.type === OpCode.createSession) isCovered = true;
    const deletes = changesIn(txn).some((change) => change.type === OpCode.delete && isInScope(change, root));
    if (deletes && compareWith(logged, since) >= 0) return { zxid, time, mayLackEarlier: !isCovered };
  }
  return undefined;
}

export interface Deleted {
  /** With their ancestors up to the root, parents first. */
  readonly nodes: ExportedNode[];
  /** The paths that were created and deleted again. Their first state is the one that the mistake destroyed. */
  readonly repeated: ReadonlyMap<string, Zxid>;
}

/** Replays the logs onto `past`. Undefined if they lack a txn, since that may have been a delete. */
export function deletedBy(
  files: PastFiles,
  past: PastTree,
  { root, session, until }: Deletion,
  onNode?: (path: string) => void,
): Deleted | undefined {
  const { tree } = past;
  const own = new Map<string, ExportedNode>();
  const counters = new Map<string, number>();
  const repeated = new Map<string, Zxid>();
  /** With their state, if another session or the server has deleted them afterwards. */
  const ancestors = new Map<string, ExportedNode | undefined>();
  for (const logged of loggedFrom(files, past.zxid + 1)) {
    if (logged.zxid <= past.zxid) continue;
    if (follows(files, past.zxid, logged) === "no") return undefined;
    if (compareWith(logged, until) > 0) break;
    past.apply(logged, ({ header, txn }) => {
      for (const change of changesIn(txn)) {
        const { path, type } = change;
        const node = isInScope(change, root) ? tree.find(path) : NO_NODE;
        if (node === NO_NODE) continue;
        // Each life of a path has given out numbers from 0 on, and the export may have children from any of them.
        if (own.has(path) || ancestors.has(path))
          counters.set(path, Math.max(counters.get(path) ?? 0, tree.cversion(node) >>> 0));
        if (type !== OpCode.delete || header.clientId !== session) {
          if (ancestors.has(path)) ancestors.set(path, ancestors.get(path) ?? nodeOf(tree, node, path));
        } else if (!own.has(path)) {
          onNode?.(path);
          own.set(path, nodeOf(tree, node, path));
          for (let above = path; above !== root && !ancestors.has((above = parentPath(above)));)
            ancestors.set(above, undefined);
        } else if (!repeated.has(path)) repeated.set(path, header.zxid);
      }
    });
    if (!past.isExact) return undefined;
    if (until !== undefined && "zxid" in until && logged.zxid === until.zxid) break;
  }
  const nodes = [...own.values()];
  for (const [path, state] of ancestors) if (!own.has(path)) nodes.push(state ?? nodeOf(tree, tree.find(path), path));
  for (const [i, node] of nodes.entries()) {
    const counter = counters.get(node.path) ?? 0;
    if (counter > node.counter!) nodes[i] = { ...node, counter };
  }
  return { nodes: nodes.sort((a, b) => (a.path < b.path ? -1 : 1)), repeated };
}
