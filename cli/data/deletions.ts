/**
 * Finds the sessions whose deletes an operator may want to undo. Ordinary traffic deletes many small subtrees under the
 * same parent, as a queue's consumers do. A mistake removes one subtree, in a place where little else is removed.
 */
import type { SessionId } from "../../core/base/ids.ts";
import { parentOf } from "../../core/client/paths.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { Change } from "../../core/storage/past/changes.ts";
import type { Moment } from "../../core/storage/past/files.ts";
import { isAtOrBelow, ZOOKEEPER_PATH } from "../../core/tree/paths.ts";

export interface SessionChanges {
  readonly session: SessionId;
  readonly first: Moment;
  last: Moment;
  count: number;
  /** The root of the most unusual subtree that the session has changed. */
  top: string;
}

/** The subtrees that one session has removed under one parent. */
interface Removed {
  subtrees: number;
  nodes: number;
  largest: { readonly path: string; readonly nodes: number };
}

/** So many sessions are shown for their unusual deletes, and so many for the number of their deletes. */
const SESSIONS_SHOWN = 3;

export class Deletions {
  readonly #sessions = new Map<SessionId, SessionChanges & { readonly byParent: Map<string, Removed> }>();

  get sessions(): number {
    return this.#sessions.size;
  }

  /** Ignores ephemeral nodes, such as those of locks, and quotas, because no import brings them back. */
  add(change: Change): void {
    const { txn, session, deletesEphemeral } = change;
    if (txn.type !== OpCode.delete || deletesEphemeral || isAtOrBelow(txn.path, ZOOKEEPER_PATH)) return;
    const { path } = txn;
    if (!this.#sessions.has(session))
      this.#sessions.set(session, { session, first: change, last: change, count: 0, top: path, byParent: new Map() });
    const deletes = this.#sessions.get(session)!;
    deletes.count++;
    deletes.last = change;

    // What the session has removed below this node is a part of this node's subtree.
    const nodes = 1 + (deletes.byParent.get(path)?.nodes ?? 0);
    deletes.byParent.delete(path);
    const parent = parentOf(path) ?? "/";
    const removed = deletes.byParent.get(parent) ?? { subtrees: 0, nodes: 0, largest: { path, nodes } };
    removed.subtrees++;
    removed.nodes += nodes;
    if (nodes > removed.largest.nodes) removed.largest = { path, nodes };
    deletes.byParent.set(parent, removed);
  }

  /** The most unusual come first. Those with the most deletes follow, since a `deleteall` can fail before its root. */
  notable(): SessionChanges[] {
    const subtreesUnder = new Map<string, number>();
    for (const { byParent } of this.#sessions.values())
      for (const [parent, { subtrees }] of byParent)
        subtreesUnder.set(parent, (subtreesUnder.get(parent) ?? 0) + subtrees);
    const ranked = Array.from(this.#sessions.values(), ({ byParent, ...deletes }) => {
      let weight = 0;
      for (const [parent, { largest }] of byParent) {
        const each = largest.nodes / subtreesUnder.get(parent)!;
        if (each > weight) [weight, deletes.top] = [each, largest.path];
      }
      return { ...deletes, weight };
    });
    const best = (key: "weight" | "count"): SessionChanges[] =>
      ranked.toSorted((a, b) => b[key] - a[key] || b.last.zxid - a.last.zxid).slice(0, SESSIONS_SHOWN);
    return [...new Set([...best("weight"), ...best("count")])];
  }
}
