/** Decodes a member's own files and tree into what the table needs to know, as peers.ts does for the other members. */
import type { Zxid } from "../../base/zxid.ts";
import type { Bugs } from "../../mutants.ts";
import type { CommitRecord } from "../../storage/member/commit-record.ts";
import { hasJoined, reportedIdentity } from "../../storage/member/evidence.ts";
import { hasData } from "../../tree/data-age.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { RoleHost } from "../../zab/role.ts";
import type { Repair } from "../repair.ts";
import type { OwnData } from "./own-state.ts";

type Host = Pick<RoleHost, "epochs" | "lineage" | "view"> & { readonly repair: Repair; readonly commits: CommitRecord };

/** A member's history as the storage numbers it: the epoch 0 is none, and the `lastZxid` -1 means that nothing is loaded. */
interface StoredHistory {
  readonly currentEpoch: number;
  readonly seededEpoch: number | undefined;
  readonly lastZxid: Zxid;
  /** The last txn that can be read of a history that is not loaded. */
  readonly surviving: Zxid;
}

type History = Pick<OwnData, "currentEpoch" | "hasEpoch" | "hasAdopted" | "isSeeded" | "isLoaded" | "lastZxid">;

export function decodeHistory({ currentEpoch, seededEpoch, lastZxid, surviving }: StoredHistory): History {
  const isLoaded = lastZxid >= 0;
  return {
    currentEpoch,
    hasEpoch: currentEpoch > 0,
    hasAdopted: isAdopted(currentEpoch, seededEpoch),
    isSeeded: seededEpoch !== undefined,
    isLoaded,
    lastZxid: isLoaded ? lastZxid : surviving,
  };
}

/** Whether a leader has given the member its epoch. One derived from seeded data is no proof. */
export function isAdopted(currentEpoch: number, seededEpoch: number | undefined): boolean {
  return currentEpoch > 0 && currentEpoch !== seededEpoch;
}

/** Damaged files count as data if a node or txn in them can be read, or if the server has joined an ensemble. */
export function readOwnData(
  { commits, epochs, lineage, repair, view }: Host,
  tree: DataTree,
  joined: readonly number[],
  bugs: Bugs,
): OwnData {
  const { identity, loss, spans, isGivenUp, seededEpoch, salvagedTo } = lineage;
  const { accepted: acceptedEpoch, current: currentEpoch } = epochs;
  const { surviving } = repair;
  const history = decodeHistory({ currentEpoch, seededEpoch, lastZxid: tree.lastProcessedZxid, surviving });
  const readableSince = history.isLoaded ? undefined : repair.remains?.since;
  const hasNeverServed = history.hasAdopted && view.isVoter(view.myId) && !joined.includes(view.myId);
  const signs = { hasHistory: history.hasEpoch || repair.remains !== undefined, hasNeverServed };
  const isDamaged = !history.isLoaded && (hasJoined(lineage, signs) || readableSince !== undefined);
  const { id, beganEmpty, since } = reportedIdentity(identity, tree, readableSince);
  const origin = {
    id,
    beganEmpty,
    since,
    spanIds: spans.map((span) => span.id),
    hasData: (isDamaged || hasData(tree)) && !bugs.otherHistoryMixed,
  };
  const openChoice = lineage.openChoice && lineage.isStored ? lineage.openChoice : undefined;
  const reached = history.isLoaded ? undefined : repair.absentLogs?.reached;
  const missingLogs = reached === undefined ? undefined : { reached, areAwaited: lineage.areLogsAwaited };
  return Object.assign(history, {
    missingLogs,
    salvagedTo,
    acceptedEpoch,
    origin,
    spans,
    identity,
    loss,
    served: commits.served,
    joined,
    isGivenUp,
    openChoice,
  });
}
