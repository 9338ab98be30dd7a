/**
 * Decodes an election message into what it says about its sender. own-report.ts is the encoder. In a message, the zxid
 * -1 stands for "no vote" or "no command", and the epoch 0 for "none yet". The rules read only the names below.
 */
import type { Zxid } from "../../base/zxid.ts";
import { epochOf, packZxid, ZXID_ZERO } from "../../base/zxid.ts";
import type { Vote } from "../../election/vote.ts";
import type { MemberReport, Notification } from "../../protocol/election-messages.ts";
import type { CopyName } from "../loss-request.ts";
import type { Copy, IdentifiedCopy, Provenance } from "./copies.ts";

/** Another member, as its latest election message describes it. */
export type Peer = Ballot & Server;

export type Server = Apache | Vivarium;

/** The sender's part in the election. */
interface Ballot {
  readonly role: (typeof ROLES)[number];
  /** For a candidate while it is looking, and for its leader afterwards. */
  readonly vote: Vote;
  readonly abstains: boolean;
  /** The history that it votes for has had a leader. */
  readonly hasHadLeader: boolean;
  /** It has a txn. Apache's server is judged by its vote. */
  readonly hasTxns: boolean;
  /** It has a txn or an epoch, or votes for a server that has. */
  readonly showsHistory: boolean;
  /** Its active configuration, unparsed. */
  readonly config: string | undefined;
}

interface Basics {
  readonly id: number;
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  readonly copy: Copy;
}

/** Apache's server. It sends only its vote, whose epoch stands in for its own. */
interface Apache extends Basics {
  readonly kind: "apache";
}

/** A server that describes its own data in a report. */
export interface Vivarium extends Basics {
  readonly kind: "vivarium";
  readonly copy: IdentifiedCopy;
  /** It has accepted an epoch. */
  readonly hasPromised: boolean;
  /** It has taken a leader's epoch, or votes after an accepted loss. Otherwise it is new, seeded, or has lost its volume. */
  readonly hasAdopted: boolean;
  /** The voters that it knows to have had data. */
  readonly joined: readonly number[];
  /** It has no later txn than this, and has promised no later epoch. */
  readonly zxidBound: Zxid;
  /** It has `recoverFromBestCopy`. */
  readonly recoversUnattended: boolean;
  /** The copy that the operator has named to it with `accept-loss`. */
  readonly command: CopyName | undefined;
  /** The id of the span (storage/member/lineage.ts) in which it serves a history with txns. */
  readonly servedSpanId: number | undefined;
}

/** In the order of `PeerState`. */
const ROLES = ["looking", "following", "leading", "observing"] as const;

export function decodePeer(id: number, n: Notification): Peer {
  const { leader, zxid, round, peerEpoch, config, report } = n;
  const lastZxid = report?.standing.lastZxid ?? zxid;
  const ballot: Ballot = {
    role: ROLES[n.state],
    vote: { leader, zxid, round, peerEpoch },
    abstains: zxid < 0,
    hasHadLeader: peerEpoch > 0,
    hasTxns: lastZxid > 0,
    // A list of joined voters is no history: an empty voter passes on the incomplete list of an observer.
    showsHistory: Math.max(zxid, peerEpoch, lastZxid, report?.currentEpoch ?? 0) > 0,
    config,
  };
  // The object is completed in place, because V8 makes a slow object of a spread here.
  return Object.assign(decodeServer(id, n), ballot);
}

/** For a message's configuration, which the election handles before the message itself. */
export function decodeProvenance(n: Notification | undefined): Provenance {
  const standing = n?.report?.standing;
  return { isGivenUp: standing?.isGivenUp === true, ensemble: standing?.ensemble };
}

function decodeServer(id: number, n: Notification): Server {
  const { report, peerEpoch } = n;
  if (report !== undefined) return decodeReport(id, report);
  return { kind: "apache", id, acceptedEpoch: peerEpoch, currentEpoch: peerEpoch, copy: copyInVote(id, n) };
}

/** Given its own report, a member sees itself as the others do. */
export function decodeReport(id: number, report: MemberReport): Vivarium {
  const { acceptedEpoch, currentEpoch, joined } = report;
  const { lastZxid, recoversUnattended, acceptsLossAfter, servedSpanId, ensemble } = report.standing;
  return {
    kind: "vivarium",
    id,
    acceptedEpoch,
    currentEpoch,
    copy: copyInReport(id, report),
    hasPromised: acceptedEpoch > 0,
    hasAdopted: currentEpoch > 0,
    joined,
    zxidBound: Math.max(packZxid(acceptedEpoch, 0), lastZxid) as Zxid,
    recoversUnattended,
    command: acceptsLossAfter < 0 ? undefined : { zxid: acceptsLossAfter, ensemble: ensemble.acceptedId },
    servedSpanId: servedSpanId === 0 ? undefined : servedSpanId,
  };
}

function copyInReport(id: number, { currentEpoch, standing }: MemberReport): IdentifiedCopy {
  const { lastZxid, lacksHistory, isGivenUp, ensemble, missingLogs } = standing;
  return {
    id,
    isIntact: !lacksHistory,
    isGivenUp,
    isSeeded: currentEpoch === 0 && lastZxid > 0,
    ensemble,
    epoch: Math.max(epochOf(lastZxid), lacksHistory ? 0 : currentEpoch),
    zxid: lastZxid,
    missingLogs: missingLogs && {
      ...missingLogs,
      epoch: Math.max(currentEpoch, epochOf(lastZxid), epochOf(missingLogs.reached)),
    },
  };
}

/** A vote shows the sender's data only if it is for the sender. */
function copyInVote(id: number, { leader, zxid, peerEpoch }: Notification): Copy {
  const isIntact = zxid >= 0;
  const copy = { ...unknownCopy(id), isIntact };
  return isIntact && leader === id ? { ...copy, epoch: peerEpoch, zxid } : copy;
}

/** The copy of a server that has lost its volume, although it may not know yet. */
export function copyAfterLostVolume(server: Server): Copy {
  return server.kind === "vivarium" ? { ...server.copy, isIntact: false } : unknownCopy(server.id);
}

function unknownCopy(id: number): Copy {
  return { id, isIntact: false, isGivenUp: false, isSeeded: false, ensemble: undefined, epoch: 0, zxid: ZXID_ZERO };
}
