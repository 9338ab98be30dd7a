/**
 * Decodes an election message into what it says about its sender. own-report.ts is the encoder. In a message, the zxid
 * -1 stands for "no vote" or "no command", and the epoch 0 for "none yet". The rules read only the names below.
 */
import type { Zxid } from "../../base/zxid.ts";
import { epochOf, packZxid, ZXID_ZERO } from "../../base/zxid.ts";
import type { Vote } from "../../election/vote.ts";
import type { EnsembleReport, MemberReport, Notification, Standing } from "../../protocol/election-messages.ts";
import type { Copy, IdentifiedCopy, Provenance } from "./copies.ts";
import type { OwnReport } from "./own-report.ts";

/** Another member, as its latest election message describes it. */
export type Peer = Ballot & Server;

/** Each kind says more about itself than the one before. */
export type Server = Apache | Vivarium01 | Vivarium02 | Vivarium;

/** The sender's part in the election. */
interface Ballot {
  readonly role: (typeof ROLES)[number];
  /** For a candidate while it is looking, and for its leader afterwards. */
  readonly vote: Vote;
  readonly abstains: boolean;
  /** The history that it votes for has had a leader. */
  readonly hasHadLeader: boolean;
  /** It has a txn. A server that does not describe its data is judged by its vote. */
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

/** Apache's server, or one of Vivarium's first two releases. It sends only its vote, whose epoch stands in for its own. */
interface Apache extends Basics {
  readonly kind: "apache";
}

interface ReportsEpochs extends Basics {
  /** It has accepted an epoch. */
  readonly hasPromised: boolean;
  /** It has taken a leader's epoch, or votes after an accepted loss. Otherwise it is new, seeded, or has lost its volume. */
  readonly hasAdopted: boolean;
  /** The voters that it knows to have had data. */
  readonly joined: readonly number[];
  /** It has no later txn than this, and has promised no later epoch. */
  readonly zxidBound: Zxid;
}

interface Vivarium01 extends ReportsEpochs {
  readonly kind: "vivarium-0.1";
}

interface ReportsData extends ReportsEpochs {
  /** It has `recoverFromBestCopy`. */
  readonly recoversUnattended: boolean;
  readonly command: Command | undefined;
  /** The id of the span (storage/member/lineage.ts) in which it serves a history with txns. */
  readonly servedSpanId: number | undefined;
}

interface Vivarium02 extends ReportsData {
  readonly kind: "vivarium-0.2";
}

/** From 0.3.0 on, a server also says which ensemble its data is of. */
export interface Vivarium extends ReportsData {
  readonly kind: "vivarium";
  readonly copy: IdentifiedCopy;
}

/** The copy that the operator has named to a member with `accept-loss`. 0.2.0 names no ensemble. */
export interface Command {
  readonly zxid: Zxid;
  readonly ensemble: number | undefined;
}

/** In the order of `PeerState`. */
const ROLES = ["looking", "following", "leading", "observing"] as const;

export function decodePeer(id: number, n: Notification): Peer {
  const { leader, zxid, round, peerEpoch, config, report } = n;
  const lastZxid = report?.standing?.lastZxid ?? zxid;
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
  return Object.assign(decodeServer(id, n), ballot);
}

/** For a message's configuration, which the election handles before the message itself. */
export function decodeProvenance(n: Notification | undefined): Provenance {
  const standing = n?.report?.standing;
  return { isGivenUp: standing?.isGivenUp === true, ensemble: standing?.ensemble };
}

/** This member as the others see it. */
export function decodeSelf(id: number, report: OwnReport): Vivarium {
  return decodeVivarium(id, report, report.standing, report.standing.ensemble);
}

/** Whether the server says how far its own data goes. */
export function describesData<S extends Server>(server: S): server is S & (Vivarium02 | Vivarium) {
  return server.kind === "vivarium" || server.kind === "vivarium-0.2";
}

// Objects are completed in place, because V8 makes a slow object of each spread here.

function decodeServer(id: number, n: Notification): Server {
  const { report, peerEpoch } = n;
  if (report === undefined)
    return { kind: "apache", id, acceptedEpoch: peerEpoch, currentEpoch: peerEpoch, copy: copyInVote(id, n) };
  const { standing } = report;
  if (standing === undefined)
    return Object.assign(decodeEpochs(report, copyInVote(id, n)), { kind: "vivarium-0.1" } as const);
  if (standing.ensemble === undefined)
    return Object.assign(decodeData(id, report, standing), { kind: "vivarium-0.2" } as const);
  return decodeVivarium(id, report, standing, standing.ensemble);
}

function decodeVivarium(id: number, report: MemberReport, standing: Standing, ensemble: EnsembleReport): Vivarium {
  const server = decodeData(id, report, standing);
  const copy = Object.assign(server.copy, { ensemble });
  return Object.assign(server, { kind: "vivarium", copy } as const);
}

function decodeData(id: number, report: MemberReport, standing: Standing): ReportsData {
  const { recoversUnattended, acceptsLossAfter, servedSpanId, ensemble } = standing;
  return Object.assign(decodeEpochs(report, copyInReport(id, report, standing)), {
    recoversUnattended,
    command: acceptsLossAfter < 0 ? undefined : { zxid: acceptsLossAfter, ensemble: ensemble?.acceptedId },
    servedSpanId: servedSpanId === 0 ? undefined : servedSpanId,
  });
}

function decodeEpochs({ acceptedEpoch, currentEpoch, joined, standing }: MemberReport, copy: Copy): ReportsEpochs {
  // A server that does not say how far its data goes may have all of its epoch.
  const lastZxid = standing?.lastZxid ?? packZxid(acceptedEpoch + 1, 0) - 1;
  return {
    id: copy.id,
    acceptedEpoch,
    currentEpoch,
    copy,
    hasPromised: acceptedEpoch > 0,
    hasAdopted: currentEpoch > 0,
    joined,
    zxidBound: Math.max(packZxid(acceptedEpoch, 0), lastZxid) as Zxid,
  };
}

function copyInReport(id: number, { currentEpoch }: MemberReport, standing: Standing): Copy {
  const { lastZxid, lacksHistory, isGivenUp, missingLogs } = standing;
  return {
    id,
    isIntact: !lacksHistory,
    isGivenUp,
    isSeeded: currentEpoch === 0 && lastZxid > 0,
    ensemble: undefined,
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
  return describesData(server) ? { ...server.copy, isIntact: false } : unknownCopy(server.id);
}

function unknownCopy(id: number): Copy {
  return { id, isIntact: false, isGivenUp: false, isSeeded: false, ensemble: undefined, epoch: 0, zxid: ZXID_ZERO };
}
