/** Predicates on transactions, shared by the history checkers. */
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";

/** What is judged, by the ids of sim/checkers/invariants.ts where it has one; a silent write is one without an answer. */
export const PREMISES = [
  "data model",
  "C1",
  "search for an order",
  "C2",
  "C4",
  "C6",
  "C7",
  "W5",
  "W7",
  "W10",
  "removal by servers",
  "write without an answer",
] as const;
/** How often the premise of an invariant occurred. */
export type Count = (invariant: (typeof PREMISES)[number] | "order not found in time", times?: number) => void;

/** Every part of a failed multi is an error; an empty multi has no effect either. */
export function isRefused({ txn }: TxnEntry): boolean {
  return txn.type === OpCode.error || (txn.type === OpCode.multi && txn.txns.every((sub) => sub.type === OpCode.error));
}

/** Refused for the session's sake, which the tree cannot explain; a multi is refused part by part. */
export function isSessionRefusal(entry: TxnEntry): boolean {
  return isRefusedWith(entry, Code.SESSIONMOVED) || isEnded(entry);
}
/** Refused because the session is over. */
export function isEnded(entry: TxnEntry): boolean {
  return isRefusedWith(entry, Code.SESSIONEXPIRED);
}

function isRefusedWith({ txn }: TxnEntry, code: number): boolean {
  if (txn.type === OpCode.error) return txn.err === code;
  return txn.type === OpCode.multi && txn.txns.some((sub) => sub.type === OpCode.error && sub.err === code);
}
