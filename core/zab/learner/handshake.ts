/**
 * A learner's handshake with its leader: FOLLOWERINFO, LEADERINFO and ACKEPOCH (Java: Learner.registerWithLeader).
 * ACKEPOCH is a promise to follow no earlier epoch, so acceptedEpoch is durable before it is sent.
 */
import type { Address, Context } from "../../actor.ts";
import { ZXID_ZERO, epochOf, packZxid } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import { EXIT_DATA_DIRECTORY } from "../../exit-codes.ts";
import { Writer } from "../../jute/writer.ts";
import { readVerdict } from "../../protocol/admission-messages.ts";
import {
  PROTOCOL_VERSION,
  PacketType,
  readIntData,
  writeAckEpoch,
  writeLearnerInfo,
  writePacket,
} from "../../protocol/quorum-packets.ts";
import { isRemoval } from "../../storage/lost-files/assessment.ts";
import type { RoleHost } from "../role.ts";
import { invariant } from "../../invariant.ts";

const NO_HISTORY = ZXID_ZERO;
/** The currentEpoch in an ACKEPOCH if this epoch was already accepted. The leader does not count that ACKEPOCH. */
const ALREADY_PROMISED = -1;

export function introduce(out: Writer, host: RoleHost, isObserver: boolean, key: Address | undefined): void {
  const info = new Writer(24);
  writeLearnerInfo(info, {
    serverId: host.myId,
    protocolVersion: PROTOCOL_VERSION,
    // A leader refuses a newer configuration, but that of a history which is given up goes with it.
    configVersion: host.lineage.isGivenUp ? ZXID_ZERO : host.view.current.version,
    isVivarium: true,
    takesExtensions: true,
    takesLineage: true,
    passwords: host.passwords.ownObstacle === undefined ? "secret" : "public",
    key,
  });
  const type = isObserver ? PacketType.observerInfo : PacketType.followerInfo;
  writePacket(out, type, packZxid(host.epochs.accepted, 0), info.bytes, 0, info.length);
}

/** The last zxid of the log, all of which is applied by now (ZOOKEEPER-2845 and 4712), or -1 if the data is damaged. */
function reportedZxid({ repair, state }: RoleHost): Zxid {
  return repair.reportedZxid ?? state.tree.lastProcessedZxid;
}

/** ACKEPOCH, for a promise that was just made. */
export function writePromise(out: Writer, host: RoleHost, leaderTakesPasswords: boolean): void {
  const passwords = leaderTakesPasswords ? host.passwords.offer : "";
  writeAckEpoch(out, reportedZxid(host), host.repair.countsAsEmpty ? 0 : host.epochs.current, passwords);
}

export type EpochAnswer = { readonly refused: string } | "answered" | "promising";

/**
 * Answers LEADERINFO. "promising": acceptedEpoch is being written, and `promised` is called when it is durable (the
 * role may be over by then). "answered": the epoch was already accepted, and ACKEPOCH has been written to `out`. A
 * server that needs a snapshot reports an empty history. It may do so only in an ACKEPOCH that is not counted, or a
 * leader could be established without txns that this server has acknowledged.
 */
export function answerEpoch(
  cx: Context,
  host: RoleHost,
  out: Writer,
  zxid: Zxid,
  data: Uint8Array | null,
  promised: () => void,
): EpochAnswer {
  const version = readIntData(data);
  if (version !== PROTOCOL_VERSION)
    return { refused: `the leader speaks version ${version ?? "none"} of the protocol` };
  const { epochs } = host;
  const epoch = epochOf(zxid);
  const { accepted } = epochs;
  // A non-voter may follow an earlier epoch, because no quorum relies on its promise.
  if (epoch < accepted && host.view.isVoter(host.myId)) {
    return { refused: `the leader's epoch ${epoch} is over: this server has accepted epoch ${accepted}` };
  }
  // A server with damaged data may have lost the reconfig that made it a voter. It acknowledged nothing after its
  // currentEpoch, so it refuses any earlier leader, unless its history has diverged anyway (`isGivenUp`).
  if (epoch < epochs.current && host.repair.isNeeded && !host.lineage.isGivenUp && host.config.reconfigEnabled) {
    return { refused: `the leader's epoch ${epoch} is too old to repair a history of epoch ${epochs.current}` };
  }
  if (epoch <= accepted) {
    const answer = host.state.bugs.epochReused ? epochs.current : ALREADY_PROMISED;
    writeAckEpoch(out, host.repair.needsSnapshot ? NO_HISTORY : reportedZxid(host), answer);
    return "answered";
  }
  epochs.setAccepted(cx, epoch, (then, ok) => {
    if (!ok) return onEpochFailed(then, host);
    promised();
  });
  return "promising";
}

/** Makes currentEpoch durable before the ACK of NEWLEADER. A server without a vote may already have a later one. */
export function adoptEpoch(cx: Context, host: RoleHost, epoch: number, then: (cx: Context) => void): void {
  invariant(host.epochs.accepted >= epoch, "a learner adopts only an epoch that it has accepted");
  if (host.epochs.current >= epoch) return then(cx);
  host.epochs.setCurrent(cx, epoch, (later, ok) => {
    if (!ok) return onEpochFailed(later, host);
    then(later);
  });
}

function onEpochFailed(cx: Context, host: RoleHost): void {
  const { diskError, writeFailure } = host.epochs;
  if (isRemoval(diskError, host.config)) host.leave(cx, writeFailure);
  else cx.halt(EXIT_DATA_DIRECTORY, writeFailure);
}

/** NOTADMITTED has the frame of a verdict, which begins with its length. */
export function noteDenial(cx: Context, host: RoleHost, leader: number, data: Uint8Array | null): void {
  const { cause, address } = (data && readVerdict(data, 4, data.length)) ?? {};
  if (cause !== undefined) host.admission.record.onDeniedBy(cx, leader, { cause, address });
}
