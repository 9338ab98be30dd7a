/** Takes the specification's action for each message between servers, at the moment when it is sent. */
import { counterOf } from "../../../core/base/zxid.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import {
  isRoundToken,
  packetName,
  PacketType,
  readActivate,
  readIntData,
  readRequestHead,
} from "../../../core/protocol/quorum-packets.ts";
import { ack, answerSync, forward, sendCommit, sendProposal } from "../../spec/broadcast.ts";
import { ackE, cepoch, newEpoch } from "../../spec/discovery.ts";
import { designate } from "../../spec/election.ts";
import { epochOf } from "../../spec/histories.ts";
import type { Link, LinkAction, Server } from "../../spec/state.ts";
import { ackLd, commitLd, diff, endSnap, newLeader, snap, trunc } from "../../spec/synchronization.ts";
import { QuorumDecoder } from "../../wire/peer-decoders.ts";
import { formatPacket } from "../../wire/quorum-packet-format.ts";
import type { TappedEnd } from "../../wire/tap.ts";
import { isInitiator } from "../../wire/tap.ts";
import { ConfirmationSteps } from "./confirmation-steps.ts";
import { electionSteps } from "./election-steps.ts";
import type { BrokenRule, Packet } from "./link-fields.ts";
import { LinkFields } from "./link-fields.ts";
import type { Connection } from "./obligations.ts";
import { Obligations } from "./obligations.ts";
import type { SessionSteps } from "./session-steps.ts";
import type { ZabSteps } from "./zab-steps.ts";
import { formatLink, formatServer } from "./zab-steps.ts";
import type { Finding, HostAction } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

export class PeerSteps {
  readonly #steps: ZabSteps;
  /** By the leader's end, from the learner's first packet on. */
  readonly #links = new WeakMap<TappedEnd, LinkFields>();
  readonly #sessions: SessionSteps;
  readonly #obligations: Obligations;
  readonly #confirmations: ConfirmationSteps;

  constructor(steps: ZabSteps, sessions: SessionSteps) {
    this.#sessions = sessions;
    sessions.seesLinks = () => !steps.isOff;
    this.#steps = steps;
    this.#obligations = new Obligations(steps);
    this.#confirmations = new ConfirmationSteps(steps);
  }

  get isOff(): boolean {
    return this.#steps.isOff;
  }

  /** The decoder of what `end` sends to the host `to`, if both are servers. */
  decoderOf(end: TappedEnd, to: string): { accept(bytes: Uint8Array): void } | undefined {
    const { servers } = this.#steps.state;
    const [server, other] = [servers.get(end.host.name), servers.get(to)];
    // A probe that acts as a server takes no key.
    if (server === undefined && end.port === "quorum") this.#sessions.keys.hasForeignPeer = true;
    if (server === undefined || other === undefined) return undefined;
    if (end.port === "election") return electionSteps(this.#steps, server, other, isInitiator(end));
    const isLearner = isInitiator(end);
    let fields: LinkFields | undefined;
    let connection: Connection | undefined;
    let sent = 0;
    const packet = (one: Packet): void => {
      if (this.isOff) return;
      if (!isLearner) this.#fromLeader(server, (fields ??= this.#links.get(end))?.link, one);
      else if (fields !== undefined) this.#fromLearner(fields.link, one);
      else {
        const link = this.#onConnected(server, other, one);
        fields = link && new LinkFields(link, this.#steps, this.#sessions);
        if (end.peer !== undefined && fields !== undefined) {
          this.#links.set(end.peer, fields);
          connection = this.#obligations.connect(to, fields.link, end.peer);
        }
      }
      if (one.type === PacketType.ack) connection?.acks.push([one.zxid, sent]);
      const rule = isLearner ? fields?.fromLearner(one) : fields?.fromLeader(one);
      if (rule !== undefined) this.#reportBroken(server, formatSend(to, one), rule);
      if (fields === undefined) return;
      if (isLearner) this.#confirmations.fromLearner(fields.link, one);
      else this.#confirmations.fromLeader(fields.link, one, () => [formatSend(to, one)]);
    };
    const decoder = new QuorumDecoder({ packet });
    return {
      accept(bytes) {
        sent += bytes.length;
        decoder.accept(bytes);
      },
    };
  }

  #reportBroken({ name }: Server, did: Finding, broken: BrokenRule): void {
    if (typeof broken === "string") this.#steps.wrongField(name, did, broken);
    else this.#steps.wrongField(name, finding`${did} (${broken.evidence})`, broken.rule);
  }

  #onConnected(server: Server, leader: Server, { type, zxid }: Packet): Link | undefined {
    const steps = this.#steps;
    const peer = steps.setup.peerOf(server.name)!;
    const { ensemble, view, myId } = peer;
    const isLogless = type === PacketType.observerInfo && !ensemble.observerLogs && !view.isVoter(myId);
    const acceptedEpoch = epochOf(zxid);
    steps.enter(server);
    steps.endInstall(server, peer);
    const did = (): Finding =>
      finding`sends ${{ host: leader.name }} ${packetName(type)} with acceptedEpoch ${acceptedEpoch}`;
    steps.take(server.name, cepoch, { server, leader, acceptedEpoch, isLogless }, () => [did(), formatServer(server)]);
    return server.link;
  }

  #fromLearner(link: Link, packet: Packet): void {
    const { type, zxid, data } = packet;
    const steps = this.#steps;
    const { learner } = link;
    steps.enter(learner);
    const take = <Args>(action: LinkAction<Args>, args: NoInfer<Args> & { link: Link }): void =>
      steps.take(learner.name, action, args, () => [formatSend(link.term.leader, packet), formatServer(learner)]);
    if (type === PacketType.ack) {
      steps.finishInstall(link);
      if (counterOf(zxid) === 0) take(ackLd, { link });
      else take(ack, { link, zxid });
    } else if (type === PacketType.ackEpoch) {
      const sent = readIntData(data)!;
      const currentEpoch = sent < 0 ? undefined : sent;
      const hasNone = zxid < 0 || (zxid === 0 && currentEpoch === undefined);
      const history = hasNone ? undefined : steps.historyOf(zxid);
      // The leader reads the zxid as one of its own history.
      steps.enter(link.term);
      take(ackE, { link, currentEpoch, history });
      if (!hasNone) link.reported = steps.historyOf(zxid);
    } else if (type !== PacketType.ping) {
      take(forward, {
        link,
        isSync: type === PacketType.request && readRequestHead(new Reader(data!)).type === OpCode.sync,
      });
    }
  }

  /** Pings, and the answers about a session or a restore, change no variable. link-fields.ts checks them. */
  #fromLeader(leader: Server, link: Link | undefined, packet: Packet): void {
    const { type, zxid, data } = packet;
    const steps = this.#steps;
    if (link === undefined) return;
    steps.enter(type === PacketType.leaderInfo ? leader : link.term);
    const take = <Args>(action: LinkAction<Args>, args: NoInfer<Args> & { link: Link }): void =>
      steps.take(leader.name, action, args, () => [formatSend(link.learner.name, packet), formatLink(link)]);
    const activates = type === PacketType.commitAndActivate || type === PacketType.informAndActivate;
    if (type === PacketType.diff || type === PacketType.trunc || type === PacketType.snap)
      steps.select(link.term, link.term.epoch);
    switch (type) {
      case PacketType.leaderInfo: {
        const [epoch, last] = [epochOf(zxid), steps.lastTerms.get(leader.name)];
        const isLast = last?.epoch === epoch && leader.term?.acceptedEpoch === leader.acceptedEpoch;
        const term = isLast ? last : (leader.term ?? last!);
        steps.chooseEpoch(leader, term, epoch);
        return take(newEpoch, { link, term, epoch });
      }
      case PacketType.diff:
        return take(diff, { link });
      case PacketType.trunc:
        return take(trunc, { link, zxid: steps.historyOf(zxid) });
      case PacketType.snap:
        return take(snap, { link, zxid: steps.historyOf(zxid) });
      case PacketType.snapEnd:
        return take(endSnap, { link, zxid: steps.historyOf(zxid) });
      case PacketType.newLeader:
        return take(newLeader, { link, epoch: epochOf(zxid) });
      case PacketType.upToDate:
        return take(commitLd, { link });
      case PacketType.proposal:
        steps.onTxn(leader.name, zxid, data!);
        return take(sendProposal, { link, zxid });
      case PacketType.inform:
      case PacketType.informAndActivate:
      case PacketType.commit:
      case PacketType.commitAndActivate:
        if (type === PacketType.inform || type === PacketType.informAndActivate) take(sendProposal, { link, zxid });
        take(sendCommit, { link, zxid, activates });
        return activates
          ? take(designate, { link, successor: steps.nameOf(readActivate(data)!.designated, leader.name), zxid })
          : undefined;
      case PacketType.handOver:
        return take(designate, { link, successor: steps.nameOf(zxid, leader.name) });
      case PacketType.ping:
        // One without a zxid only shows progress during a synchronization. One with a token is not periodic.
        if (zxid < 0 || isRoundToken(zxid)) return undefined;
        // A ping that was held does not show the time.
        return steps.heldPings.of(leader.name).of(link.learner.name).length > 0
          ? undefined
          : this.#obligations.onPing(link.term);
      case PacketType.sync:
        return take(answerSync, { link });
      default:
    }
  }
}

function formatSend(to: string, { type, zxid, data }: Packet): Finding {
  const as = formatPacket(type, zxid, data).line ?? packetName(type);
  const action: HostAction = { kind: "send", to, packet: as };
  // A learner's answer to a ping only repeats the zxid, so it is about no txn.
  const isReport = type === PacketType.ping && data !== null;
  return finding`sends ${{ host: to, action }} ${isReport ? as : { zxid, as }}`;
}
