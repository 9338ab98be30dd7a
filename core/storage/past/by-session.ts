/**
 * What one session has deleted or replaced, each node as it was at that moment. Other sessions may write to a subtree
 * during a recursive command, and the tree before its first txn lacks those writes.
 */
import type { SessionId } from "../../base/ids.ts";
import type { Zxid } from "../../base/zxid.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import type { TxnEntry } from "../../protocol/txns.ts";
import { isSameAcl } from "../../tree/acl-cache.ts";
import { NO_NODE } from "../../tree/data-tree.ts";
import { isAtOrBelow, parentPath, ZOOKEEPER_PATH } from "../../tree/paths.ts";
import type { ChangeTxn } from "./changes.ts";
import { changesIn, isDelete } from "./changes.ts";
import type { Moment, PastFiles, Target } from "./files.ts";
import { compareWith, decode, follows, loggedFrom } from "./files.ts";
import type { ExportedNode } from "./nodes.ts";
import { nodeOf } from "./nodes.ts";
import type { PastTree } from "./replay.ts";

export interface Scope {
  readonly root: string;
  readonly session: SessionId;
  /** Both are inclusive. */
  readonly since?: Target | undefined;
  readonly until?: Target | undefined;
}

/** No import creates a node in /zookeeper, but `setAcl -R /` reaches those too. */
function isInScope(change: ChangeTxn, root: string): boolean {
  return isAtOrBelow(change.path, root) && !(isDelete(change) && isAtOrBelow(change.path, ZOOKEEPER_PATH));
}

/** `mayLackEarlier`: the logs begin, or resume after a gap, later than both the session and `since`. */
export function firstChange(
  files: PastFiles,
  type: typeof OpCode.delete | typeof OpCode.setACL,
  { root, session, since, until }: Scope,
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
    const changes = changesIn(txn).some((change) => change.type === type && isInScope(change, root));
    if (changes && compareWith(logged, since) >= 0) return { zxid, time, mayLackEarlier: !isCovered };
  }
  return undefined;
}

export interface Replaced {
  /** Parents first. */
  readonly nodes: ExportedNode[];
  /** The paths that the session has changed a second time. Their first state is the one that the mistake destroyed. */
  readonly repeated: ReadonlyMap<string, Zxid>;
}

/** False if the logs lack a txn, since that may have been one of the session's. */
function replay(
  files: PastFiles,
  past: PastTree,
  until: Target | undefined,
  visit: (entry: TxnEntry) => void,
): boolean {
  for (const logged of loggedFrom(files, past.zxid + 1)) {
    if (logged.zxid <= past.zxid) continue;
    if (follows(files, past.zxid, logged) === "no") return false;
    if (compareWith(logged, until) > 0) break;
    past.apply(logged, visit);
    if (!past.isExact) return false;
    if (until !== undefined && "zxid" in until && logged.zxid === until.zxid) break;
  }
  return true;
}

const byPath = (a: ExportedNode, b: ExportedNode): number => (a.path < b.path ? -1 : 1);

/** The deleted nodes, with their ancestors up to the root. Replays the logs onto `past`. */
export function deletedBy(
  files: PastFiles,
  past: PastTree,
  { root, session, until }: Scope,
  onNode?: (path: string) => void,
): Replaced | undefined {
  const { tree } = past;
  const own = new Map<string, ExportedNode>();
  const counters = new Map<string, number>();
  const repeated = new Map<string, Zxid>();
  /** With their state, if another session or the server has deleted them afterwards. */
  const ancestors = new Map<string, ExportedNode | undefined>();
  const isComplete = replay(files, past, until, ({ header, txn }) => {
    for (const change of changesIn(txn)) {
      const { path, type } = change;
      const node = isDelete(change) && isInScope(change, root) ? tree.find(path) : NO_NODE;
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
  if (!isComplete) return undefined;
  const nodes = [...own.values()];
  for (const [path, state] of ancestors) if (!own.has(path)) nodes.push(state ?? nodeOf(tree, tree.find(path), path));
  for (const [i, node] of nodes.entries()) {
    const counter = counters.get(node.path) ?? 0;
    if (counter > node.counter!) nodes[i] = { ...node, counter };
  }
  return { nodes: nodes.sort(byPath), repeated };
}

/** The nodes whose ACLs the session has set, without their data. Replays the logs onto `past`. */
export function aclsSetBy(
  files: PastFiles,
  past: PastTree,
  { root, session, until }: Scope,
  onNode?: (path: string) => void,
): Replaced | undefined {
  const { tree } = past;
  const own = new Map<string, ExportedNode>();
  const repeated = new Map<string, Zxid>();
  /** A series of txns with one ACL counts as one command, which has begun at `began`. */
  let [setTo, began]: [ExportedNode["acl"], Zxid] = [[], past.zxid];
  const isComplete = replay(files, past, until, ({ header, txn }) => {
    if (txn.type !== OpCode.setACL || header.clientId !== session || !isInScope(txn, root)) return;
    const { path } = txn;
    const node = tree.find(path);
    if (node === NO_NODE) return;
    if (!isSameAcl(txn.acl, setTo)) [setTo, began] = [txn.acl, header.zxid];
    const [earlier, now] = [own.get(path), nodeOf(tree, node, path)];
    if (earlier === undefined) onNode?.(path);
    // If another session has replaced the node or its ACL in between, that later state is the one to restore.
    const goesOn = earlier !== undefined && earlier.czxid === now.czxid && isSameAcl(earlier.setTo!, now.acl);
    if (goesOn && !repeated.has(path) && !isSameAcl(setTo, now.acl)) repeated.set(path, began);
    own.set(path, { ...(goesOn ? earlier : now), data: null, setTo });
  });
  return isComplete ? { nodes: [...own.values()].sort(byPath), repeated } : undefined;
}
