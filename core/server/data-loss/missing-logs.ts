/**
 * A voter whose marks show that it had logs, and that finds none, may only lack a mount. While its copy may be the best
 * one, `recoverFromBestCopy` continues neither from the part that it can read, nor from another copy.
 */
import type { QuorumView } from "../../quorum/view.ts";
import type { Copy } from "./copies.ts";
import { bestCopy, canLead } from "./copies.ts";

/** The copies whose logs the members wait for. */
export function copiesAwaitingLogs(view: QuorumView, voterCopies: readonly Copy[]): Copy[] {
  const best = bestCopy(view, voterCopies);
  if (best === undefined) return [];
  return voterCopies.filter((copy) => canLead(view, copy) && !copy.isGivenUp && mayBeBestWithLogs(copy, best));
}

function mayBeBestWithLogs({ missingLogs }: Copy, best: Copy): boolean {
  if (missingLogs === undefined) return false;
  const { epoch, reached, areAwaited } = missingLogs;
  if (epoch !== best.epoch) return epoch > best.epoch;
  // After a crash, the logs may go further than the marks show. An intact copy still counts as the best, unless the members
  // have waited before: the operator then mounts the disks in turn, and the first may be that of a member that lagged.
  return reached > best.zxid || !best.isIntact || areAwaited;
}
