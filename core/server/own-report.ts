/** Describes a member's own data, for the report that it appends to each election message. */
import { packZxid } from "../base/zxid.ts";
import type { Bugs } from "../mutants.ts";
import type { MemberReport } from "../protocol/election-messages.ts";
import { ZXID_NONE } from "../protocol/quorum-packets.ts";
import type { Origin } from "../storage/identity.ts";
import { identityOf, originOf } from "../storage/identity.ts";
import { lastTxnAt, spanOf } from "../storage/lineage.ts";
import { hasData } from "../tree/data-age.ts";
import type { RoleHost } from "../zab/role.ts";
import type { PeerLifecycle } from "./peer-lifecycle.ts";
import type { Repair } from "./repair.ts";

type Host = Pick<RoleHost, "ensemble" | "epochs" | "lineage"> & { readonly repair: Repair };
export type OwnOrigin = Origin & { readonly hasData: boolean };

/**
 * Damaged files count as data if a node or txn in them can be read, or if the server has joined an ensemble of a known lineage.
 * The files' names show that too, when currentEpoch is lost with them.
 */
export function ownOrigin(host: Host, life: PeerLifecycle, bugs: Bugs): OwnOrigin {
  const { tree } = life.recovered;
  const { identity, spans } = host.lineage;
  const since = tree.lastProcessedZxid < 0 ? host.repair.remains?.since : undefined;
  const hasJoined =
    (host.epochs.current > 0 || host.repair.remains !== undefined) && (identity !== undefined || spans.length > 0);
  const isDamaged = tree.lastProcessedZxid < 0 && (hasJoined || since !== undefined);
  const origin = originOf(identity ?? { ...identityOf(tree), ...(since !== undefined && { since }) }, spans);
  return Object.assign(origin, life.rejoin.fork, { hasData: (isDamaged || hasData(tree)) && !bugs.otherHistoryMixed });
}

/** `origin` becomes a part of the report: every election message needs one, and a spread would be slow. */
export function ownReport(host: Host, life: PeerLifecycle, origin: OwnOrigin): MemberReport {
  const { epochs, lineage, repair } = host;
  const { rejoin, loss, recovered, active } = life;
  const last = recovered.tree.lastProcessedZxid;
  const servesTxns = active?.kind === "serving" && lastTxnAt(lineage.spans, last) > 0;
  const standing = {
    lacksHistory: repair.isNeeded || last < 0 || rejoin.awaitsVoters,
    lastZxid: last < 0 ? repair.surviving : last,
    isOther: lineage.isOther,
    recoversUnattended: host.ensemble.recoverFromBestCopy === true,
    acceptsLossAfter: loss.accepted?.zxid ?? ZXID_NONE,
    servedSpanId: (servesTxns && spanOf(lineage.spans, packZxid(epochs.current, 0))?.id) || 0,
    ensemble: Object.assign(origin, {
      hasData: origin.hasData && !repair.countsAsEmpty,
      acceptedId: loss.accepted?.ensemble ?? 0,
    }),
  };
  // A server that has had data and reports epoch 0 has lost its disk, so the others do not count its vote.
  const currentEpoch = Math.max(rejoin.hasAdopted ? epochs.current : 0, repair.countsAsEmpty ? 1 : 0);
  return { acceptedEpoch: epochs.accepted, currentEpoch, joined: rejoin.joined.ids, standing };
}
