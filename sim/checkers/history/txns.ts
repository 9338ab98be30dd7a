/** Predicates on transactions, shared by the history checkers. */
import { MOVE_XID } from "../../../core/pipeline/moves.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import type { Millis } from "../../../core/actor.ts";
import type { Micros } from "../../base/time.ts";
import type { Rules } from "../../model/request-model.ts";
import type { ReportViolation } from "../../base/finding.ts";

/** The kinds of check that are counted for coverage. Ids name invariants: C is client consistency, W watches. */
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
export type Count = (invariant: (typeof PREMISES)[number] | "order not found in time", times?: number) => void;

/** Every part of a failed multi is an error; an empty multi has no effect either. */
export function isRefused({ txn }: TxnEntry): boolean {
  return txn.type === OpCode.error || (txn.type === OpCode.multi && txn.txns.every((sub) => sub.type === OpCode.error));
}

/** Refused because of the session's state instead of the tree's. */
export function isSessionRefusal(entry: TxnEntry): boolean {
  return isRefusedWith(entry, Code.SESSIONMOVED) || isEnded(entry);
}
/** The txn that a leader logs when a client resumes its session. It refuses no request. */
export function isMove(entry: TxnEntry): boolean {
  return entry.header.cxid === MOVE_XID && isRefusedWith(entry, Code.SESSIONMOVED);
}
/** Refused because the session is over. */
export function isEnded(entry: TxnEntry): boolean {
  return isRefusedWith(entry, Code.SESSIONEXPIRED);
}

function isRefusedWith({ txn }: TxnEntry, code: number): boolean {
  if (txn.type === OpCode.error) return txn.err === code;
  return txn.type === OpCode.multi && txn.txns.some((sub) => sub.type === OpCode.error && sub.err === code);
}

export interface Restored {
  readonly zxid: number;
  readonly backup: number;
}

export interface HistoryOptions extends Rules {
  /** A fault stepped a wall clock, so node ages are meaningless. */
  readonly clocksJump: boolean;
  /** How long a container may wait for its first child; 0 means forever. */
  readonly neverUsedMax: Millis;
  /** A session may be local to its server until it creates an ephemeral node. */
  readonly localSessions: boolean;
  /** The counter that the first epoch begins from (testingonly.initialZxid). */
  readonly firstCounter: number;
  /** The limit for the reply to a multiRead is low enough to be reached. */
  readonly limitsMultiRead?: boolean;
  /** The first disk fault of a standalone server. From then on it may refuse writes without a txn, and open local sessions. */
  readonly diskFaultAt?: Micros;
  /** The restores among the txns, in order. */
  readonly restored?: readonly Restored[];
  /** The room for the paths that a closeSession lists. */
  readonly closeSessionPathBytes?: number | undefined;
  readonly report: ReportViolation;
}
