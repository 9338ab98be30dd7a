/**
 * A branch is the specification's state for one history, in a run that has several. Branches share the servers and the
 * election. Each has its own epochs, configurations, sessions and txns, so two of them may use the same zxid.
 */
import { Reader } from "../../../core/jute/reader.ts";
import { readTxnEntry } from "../../../core/protocol/txns.ts";
import { TreeModel } from "../../model/tree-model.ts";
import { previous } from "../../spec/histories.ts";
import type { Sessions } from "../../spec/sessions.ts";
import type { State, Zxid } from "../../spec/state.ts";

export interface Branch extends State {
  readonly sessions: Sessions;
  /** Each txn as a log has it. */
  readonly txns: Map<Zxid, Uint8Array>;
}

/** A branch that begins with the epochs, configurations and txns of `from`, and knows no session. */
export function fork(from: State & Partial<Branch>): Branch {
  const { epochs, configs, txns } = from;
  return { ...from, epochs: new Map(epochs), configs: [...configs], sessions: new Map(), txns: new Map(txns) };
}

/** The tree and the sessions after `history`; undefined if one of its txns is unknown. */
export function modelOf(branch: Branch, history: Zxid): TreeModel | undefined {
  const txns: Uint8Array[] = [];
  for (let at = history; at > 0; at = previous(branch, at)) {
    if (!branch.txns.has(at)) return undefined;
    txns.push(branch.txns.get(at)!);
  }
  const model = new TreeModel();
  return txns.reverse().some((txn) => model.apply(readTxnEntry(new Reader(txn))!)) ? undefined : model;
}
