/** Finds the sessions whose ACLs an operator may want to undo. */
import type { SessionId } from "../../core/base/ids.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { Change } from "../../core/storage/past/changes.ts";
import type { SessionChanges } from "./deletions.ts";

const SESSIONS_SHOWN = 6;

export class AclChanges {
  readonly #sessions = new Map<SessionId, SessionChanges>();

  get sessions(): number {
    return this.#sessions.size;
  }

  add(change: Change): void {
    const { txn, session } = change;
    if (txn.type !== OpCode.setACL) return;
    const own = this.#sessions.get(session) ?? { session, first: change, last: change, count: 0, top: txn.path };
    this.#sessions.set(session, own);
    own.count++;
    own.last = change;
    if (txn.path.length < own.top.length) own.top = txn.path;
  }

  /** Those with the most changes come first. */
  notable(): SessionChanges[] {
    const ranked = [...this.#sessions.values()].sort((a, b) => b.count - a.count || b.last.zxid - a.last.zxid);
    return ranked.slice(0, SESSIONS_SHOWN);
  }
}
