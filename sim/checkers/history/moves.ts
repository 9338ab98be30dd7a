/** A leader refuses a write as SESSIONMOVED only after the session's client has asked to resume it somewhere (E3). */
import { nameOf } from "../session-name.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import type { ClientHistory } from "../../workload/history.ts";
import type { Blame } from "../checker.ts";
import { showZxid } from "../checker.ts";
import type { Terms } from "./expiry.ts";
import { isEnded, isSessionRefusal } from "./txns.ts";

export function checkMoves(
  txns: readonly TxnEntry[],
  { resumed }: ClientHistory,
  { proposed }: Terms,
  blame: Blame,
): void {
  for (const entry of txns) {
    const { clientId, zxid } = entry.header;
    const at = proposed.get(zxid);
    if (!isSessionRefusal(entry) || isEnded(entry) || at === undefined) continue;
    if (at < (resumed.get(clientId) ?? Infinity))
      blame(
        "E3",
        `${showZxid(zxid)} refuses session ${nameOf(clientId)} as moved, but it has had only one connection`,
        at,
      );
  }
}
