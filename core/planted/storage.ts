/** The bodies of the planted bugs of core/storage. */
import type { Bugs } from "../mutants.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { Txn } from "../protocol/txns.ts";

/** Returns the txn that is applied in place of the logged one. */
export type TxnRewrite = (txn: Txn) => Txn;

export function plantedReplay(bugs: Bugs): TxnRewrite | undefined {
  if (!bugs.misreplayMulti && !bugs.closeNotReplayed) return undefined;
  return (txn) => {
    if (txn.type === OpCode.multi && bugs.misreplayMulti)
      return { type: txn.type, txns: txn.txns.filter((sub) => sub.type !== OpCode.error) };
    return bugs.closeNotReplayed ? withoutClose(txn) : txn;
  };
}

function withoutClose(txn: Txn): Txn {
  return txn.type === OpCode.closeSession ? { type: OpCode.error, err: 0 } : txn;
}
