/**
 * A test that acts as the leader of server1: it follows Zab up to each phase, then sends a wrong packet or nothing.
 * `VIVARIUM_MARK` and `EXTENSIONS` are this server's additions to FOLLOWERINFO.
 */
import { packZxid } from "../../../core/base/zxid.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { PeerState } from "../../../core/protocol/election-messages.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { PacketType } from "../../../core/protocol/quorum-packets.ts";
import { nameOf } from "../../base/names.ts";
import { pick } from "../../base/random.ts";
import { expectEqual, expectThat } from "../expect.ts";
import { DELIVERY } from "../connection.ts";
import type { Field } from "../jute.ts";
import { OPEN_ACL, jute } from "../jute.ts";
import {
  configText,
  expectPacket,
  EXTENSIONS,
  formatSent,
  greet,
  listenAs,
  MALFORMED_PACKETS,
  packet,
  sendVote,
  VIVARIUM_MARK,
} from "./peer-wire.ts";
import type { Testbed } from "./testbed.ts";
import { INIT_TIME, SYNC_TIME } from "./testbed.ts";

const T = PacketType;

export function probeAsLeader(bed: Testbed): void {
  bed.server = nameOf(1);
  for (const refusals of [1, 9, 10]) lead(bed, 0, 0, refusals);
  for (let phase = 0; phase < 5; phase++) for (let nth = 0; lead(bed, phase, nth, 0);) nth++;
}

/** Sends the `nth` wrong packet of a phase. If there is none, it stays silent and returns false. */
function lead(bed: Testbed, phase: number, nth: number, refusals: number): boolean {
  const { prng, host } = bed;
  const { zxid, epoch } = bed.startAlone({ leaderConnectRetryDelay: 50 });
  const begin = packZxid(epoch, 0);
  listenAs(bed, 2, "quorum");
  sendVote(bed, greet(bed, 2), { leader: 2, zxid, epoch: epoch + prng.below(2), round: 5, state: PeerState.leading });
  bed.expectWithin("its connection to the leader", 0, 0, () => host.accepted.length > 0);
  // A leader may not listen yet, so a learner tries ten times.
  for (let i = 1; i <= refusals; i++) {
    host.accepted.pop()!.close();
    if (i < 10) bed.expectWithin("its next attempt", 50 - DELIVERY, 50, () => host.accepted.length > 0);
  }
  expectEqual("whether it warns that it leaves its role", bed.warned("role").length > 0, refusals === 10);
  const learner = host.accepted.pop();
  if (learner === undefined) return false;
  expectPacket(learner, packet(T.followerInfo, begin, [1n, 0x10000, 0n, VIVARIUM_MARK, EXTENSIONS]));
  const steps: readonly (readonly [Uint8Array, Uint8Array?])[] = [
    [packet(T.leaderInfo, begin, 0x10000), packet(T.ackEpoch, zxid, -1)],
    [packet(T.diff, zxid)],
    [packet(T.newLeader, begin, encodeUtf8(configText(bed))), packet(T.ack, begin)],
    [packet(T.upToDate, -1), packet(T.ack, begin)],
  ];
  for (const [sent, answer] of steps.slice(0, phase)) {
    learner.sendBytes(sent);
    if (answer !== undefined) expectPacket(learner, answer);
  }
  const [sync, revalidate] = [packet(T.sync, 0), packet(T.revalidate, -1, [1n, true])];
  if (phase >= 2) {
    const ignored = [packet(99, 0), packet(0, 0), packet(T.commit, zxid), packet(T.proposal, zxid, 0)];
    learner.sendBytes(jute(ignored, phase === 4 ? [sync, revalidate, steps[3]![0]] : [], packet(T.ping, zxid)));
    if (phase === 4) expectPacket(learner, packet(T.ping, zxid, []));
  }
  learner.expectSilence(`the valid packets of phase ${phase}`);
  const txn = (of: number, type: number, body: Field): Field => [1n, 1, BigInt(of), 0n, type, body];
  const undecodable = [
    0,
    txn(zxid + 2, -1, 0),
    txn(zxid + 1, 999, 0),
    txn(zxid + 1, OpCode.delete, null),
    txn(zxid + 1, OpCode.multi, [1, -1, 9, 0]),
    txn(zxid + 1, OpCode.multi, null),
    txn(zxid + 1, OpCode.createTTL, ["/a", null, OPEN_ACL, 1, 0n]),
  ];
  const wrong = [
    pick(prng, MALFORMED_PACKETS),
    ...steps.filter((_, i) => i !== Math.min(phase, 3)).map(([sent]) => sent),
    ...(phase < 4 ? [sync, revalidate] : [packet(T.revalidate, -1, 1n)]),
    ...(phase === 0
      ? [
          packet(T.leaderInfo, packZxid(epoch - 1, 0), 0x10000),
          packet(T.leaderInfo, begin, 1),
          packet(T.leaderInfo, begin),
          packet(T.ack, begin, 0x10000),
        ]
      : []),
    ...(phase >= 2
      ? [
          packet(T.newLeader, begin + 1),
          packet(T.request, 0),
          packet(T.commit, zxid + 1),
          packet(T.inform, zxid, 0),
          packet(T.informAndActivate, zxid, 2n),
          packet(T.commitAndActivate, zxid, pick<Field>(prng, [2, -2n])),
          ...undecodable.filter((_, i) => i % 3 === phase - 2).map((data) => packet(T.proposal, zxid + 1, data)),
        ]
      : []),
  ];
  const mistake = wrong[nth];
  if (mistake === undefined) {
    const limit = phase < 3 ? INIT_TIME : SYNC_TIME;
    bed.expectClosedWithin(`it leaves a silent leader in phase ${phase}`, limit - DELIVERY, limit, learner);
    return false;
  }
  learner.sendBytes(mistake).expectClosed(`the packet ${formatSent(mistake)} in phase ${phase}`, DELIVERY);
  expectThat("it warns that it leaves its role", bed.warned("role").length > 0);
  return true;
}
