/**
 * A leader logs a "move" for each session that a client resumes: an error txn with the code SESSIONMOVED, which changes
 * nothing. The new connection opens after its commit. So every later leader's history tells a member that an earlier
 * connection of the session is abandoned. See docs/internals/held-connections.md.
 */
import { Code } from "../protocol/codes.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { SubTxn, Txn } from "../protocol/txns.ts";
import type { ServerState } from "./state.ts";

/** No client uses it. Learners match txns to forwarded requests by their xids, and some of those are 0. */
export const MOVE_XID: number = -118;

export function isMove(xid: number, txn: Txn | undefined): boolean {
  return xid === MOVE_XID && txn !== undefined && isSessionMoved(txn);
}

/** Whether `txn` is a move, or refuses a write of a connection that its session has left. */
export function isSessionMoved(txn: Txn | SubTxn): boolean {
  if (txn.type === OpCode.multi) return txn.txns.some(isSessionMoved);
  return txn.type === OpCode.error && txn.err === Code.SESSIONMOVED;
}

export function logsMoves({ bugs, config }: ServerState): boolean {
  return !bugs.electionsDisconnect && config.ensemble?.logsMoves !== false;
}
