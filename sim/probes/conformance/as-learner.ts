/**
 * A test that acts as a non-voting learner, and checks how the leader synchronizes it, what it forwards, and when it
 * drops it. `VIVARIUM_MARK` says that the learner accepts TRUNC.
 */
import type { Zxid } from "../../../core/base/zxid.ts";
import { epochOf, packZxid } from "../../../core/base/zxid.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { PacketType } from "../../../core/protocol/quorum-packets.ts";
import { pick } from "../../base/random.ts";
import type { ProbeConnection } from "../connection.ts";
import { DELIVERY } from "../connection.ts";
import { expectBetween, expectEqual } from "../expect.ts";
import type { Field } from "../jute.ts";
import { jute } from "../jute.ts";
import { MALFORMED_PACKETS, VIVARIUM_MARK, configText, expectPacket, formatSent, packet } from "./peer-wire.ts";
import type { Testbed } from "./testbed.ts";
import { SETTLING, SYNC_TIME, TICK } from "./testbed.ts";

const T = PacketType;
const ID = 77n;
/** Txns that the leader keeps in memory. */
const KEPT = 4;

export function probeAsLearner(bed: Testbed): void {
  // A factor of 0 allows any length of log, a tiny one none.
  for (const snapshotSizeFactor of [0, 1e6, 1e-6, -1])
    learn(bed, { snapshotSizeFactor, forceSnapshotSync: snapshotSizeFactor === 1e6 && bed.prng.chance(1, 2) });
}

function learn(bed: Testbed, settings: { snapshotSizeFactor: number; forceSnapshotSync: boolean }): void {
  const { prng } = bed;
  bed.restart({ sizes: { batchBytes: 300, queueBytes: 2 ** 20, snapshotNodes: 9, committedTxns: KEPT } }, settings);
  bed.server = bed.leader;
  bed.host.connect(bed.followers[0]!, "quorum").expectClosed("a connection to a follower's quorum port", DELIVERY);
  const client = bed.session();
  const write = (): number => {
    client.call({ op: "setData", path: "/" });
    bed.host.wait(SETTLING / 2);
    return client.zxid;
  };
  for (let i = 0; i < 2 * KEPT; i++) write();
  const begin = packZxid(epochOf(client.zxid as Zxid), 0);
  const open = (first: Uint8Array): ProbeConnection => bed.host.connect(bed.server, "quorum").sendBytes(first);
  const info = (data: Field, zxid: number = begin): Uint8Array => packet(T.followerInfo, zxid, data);
  const valid = [ID, 0x10000, 0n];
  const leaderId = BigInt(bed.ensemble.names.indexOf(bed.server) + 1);
  for (const wrong of [
    packet(T.ack, begin, valid),
    packet(T.followerInfo, begin),
    info([ID, 0x10000]),
    info([-2n, 0x10000, 0n]),
    info([ID, 1, 0n]),
    info([leaderId, 0x10000, 0n]),
    info([ID, 0x10000, 1n]),
    info(valid, -1),
    info(valid, packZxid(2_000_000, 0)),
  ])
    open(wrong).expectClosed(`the first packet ${formatSent(wrong)}`, DELIVERY);
  const introduce = (first: Uint8Array): ProbeConnection => {
    const learner = open(first);
    expectPacket(learner, packet(T.leaderInfo, begin, 0x10000));
    return learner;
  };
  const replaced = introduce(info(valid));
  for (const wrong of [packet(T.ack, begin, -1), packet(T.ackEpoch, begin)])
    introduce(info(valid)).sendBytes(wrong).expectClosed("a wrong ACKEPOCH", DELIVERY);
  replaced.expectClosed("another connection with its id", 0);

  for (const behind of bed.shuffled([0, 1, KEPT, KEPT + 1, KEPT + 3, -1, -1, Infinity])) {
    const [observes, mayTruncate, last] = [prng.chance(1, 2), prng.chance(1, 2), write()];
    bed.word("srst");
    const learner = introduce(
      packet(observes ? T.observerInfo : T.followerInfo, begin, [
        valid,
        mayTruncate ? VIVARIUM_MARK : pick<Field>(prng, [0, []]),
      ]),
    );
    learner.sendBytes(packet(T.ackEpoch, Math.max(0, last - behind), -1));
    const isOutOfReach = behind === Infinity || (behind > KEPT && ![0, 1e6].includes(settings.snapshotSizeFactor));
    const snaps = settings.forceSnapshotSync || isOutOfReach || (behind < 0 && !mayTruncate);
    expectPacket(learner, packet(snaps ? T.snap : behind < 0 ? T.trunc : T.diff, last));
    bed.expectMetrics({
      snap_count: Number(snaps),
      diff_count: Number(!snaps),
      learners: bed.ensemble.names.length,
      synced_non_voting_followers: 0,
    });
    if (snaps) continue;
    const expectTxn = (zxid: number, isInformed: boolean): void => {
      expectPacket(learner, packet(isInformed ? T.inform : T.proposal, zxid, bed.truth.payloads.get(zxid)));
      if (!isInformed) expectPacket(learner, packet(T.commit, zxid));
    };
    for (let zxid = last - behind + 1; zxid <= last; zxid++) expectTxn(zxid, false);
    expectPacket(learner, packet(T.newLeader, begin, encodeUtf8(configText(bed))));
    // Only the acknowledgement of this epoch's NEWLEADER counts.
    learner.sendBytes(packet(T.ack, 0));
    expectTxn(write(), observes);
    expectPacket(learner.sendBytes(jute(packet(T.ack, begin), packet(T.ack, client.zxid))), packet(T.upToDate, -1));
    bed.expectMetrics({
      synced_non_voting_followers: Number(!observes),
      synced_observers: bed.ensemble.names.length - bed.ensemble.voters.length + Number(observes),
    });
    expectPacket(learner.sendBytes(packet(T.revalidate, -1, [1n, 1000])), packet(T.revalidate, -1, [1n, false]));
    expectPacket(learner.sendBytes(packet(T.request, -1, [1n, 1, OpCode.sync])), packet(T.sync, 0));
    misbehave(bed, learner, write);
  }
}

function misbehave(bed: Testbed, learner: ProbeConnection, write: () => number): void {
  const isClosed = (): boolean => learner.state === "closed";
  const how = pick(bed.prng, ["silence", "no acknowledgements", "a wrong packet", "a wrong packet"]);
  if (how === "silence") {
    bed.expectClosedWithin("it drops a silent learner", SYNC_TIME, SYNC_TIME + TICK / 2, learner);
    return expectBetween("pings within syncLimit", learner.unread / packet(T.ping, 0).length, 5, 7);
  }
  if (how === "no acknowledgements") {
    write();
    for (let tick = 0; tick < 5; tick++) {
      if (tick === 2) expectEqual("whether it drops a slow learner early", isClosed(), false);
      learner.sendBytes(packet(T.ping, 0, []));
      bed.host.wait(TICK);
    }
    // An observer acknowledges with the zxid of the ping that it answers.
    return expectEqual("whether it drops a learner that acknowledges nothing", isClosed(), true);
  }
  const mistake = pick(bed.prng, [
    pick(bed.prng, MALFORMED_PACKETS),
    packet(T.commit, 0),
    packet(T.ping, 0),
    packet(T.ping, 0, 1n),
    packet(T.revalidate, -1, 1n),
    packet(T.request, -1),
    packet(T.request, -1, 1n),
    packet(T.request, -1, [1n, 0, OpCode.createSession]),
    packet(T.request, -1, [1n, 0, OpCode.createSession, -1]),
  ]);
  learner.sendBytes(mistake);
  bed.expectClosedWithin(`it drops a learner after ${formatSent(mistake)}`, 0, 0, learner);
}
