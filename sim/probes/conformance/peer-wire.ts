/** Builds and checks election and quorum packets, for tests that act as a server. */
import type { Zxid } from "../../../core/base/zxid.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { PeerState, readNotification } from "../../../core/protocol/election-messages.ts";
import { PacketType, packetName } from "../../../core/protocol/quorum-packets.ts";
import { formatNotification } from "../../wire/packet-log.ts";
import { formatPacket } from "../../wire/quorum-packet-format.ts";
import { PORTS } from "../../wire/tap.ts";
import { nameOf } from "../../base/names.ts";
import { address } from "../../world/world.ts";
import type { ProbeConnection } from "../connection.ts";
import { DELIVERY } from "../connection.ts";
import { expectBytes } from "../expect.ts";
import type { Field } from "../jute.ts";
import { jute, restOf, sized } from "../jute.ts";
import type { Candidate, Testbed } from "./testbed.ts";

export interface Ballot extends Candidate {
  readonly leader: number;
  readonly round: number;
  readonly state?: PeerState;
}

/** A notification without its frame, version and configuration. */
export function ballot({ state = PeerState.looking, leader, zxid, round, epoch }: Ballot): Field {
  return [state, [leader, zxid, round, epoch].map(BigInt)];
}

export function configText(bed: Testbed): string {
  return `${bed.ensemble.members}\nversion=0`;
}

export function sendVote(bed: Testbed, voter: ProbeConnection, vote: Ballot): void {
  voter.sendBytes(sized(ballot(vote), 2, configText(bed)));
}

export function expectVote(bed: Testbed, voter: ProbeConnection, what: string, vote: Ballot): void {
  const expected = jute(ballot(vote), 2, configText(bed), VIVARIUM_MARK);
  // What the sender knows of the members follows VIVARIUM_MARK, and is not compared.
  expectBytes(what, restOf(voter.frame(what)).subarray(0, expected.length), expected, (bytes) => {
    const notification = readNotification(bytes, 0, bytes.length);
    return notification && formatNotification(notification);
  });
}

/** Its protocol versions, with one address and with several. Before 3.5, a greeting was only the sender's id. */
export const GREETING = { oneAddress: -65_536n, addressList: -65_535n } as const;

/** `length` stands for an address of which only the length is sent. */
export function greeting(fields: { version?: bigint; id: bigint } & ({ address: string } | { length: number })): Field {
  return [fields.version ?? GREETING.oneAddress, fields.id, "address" in fields ? fields.address : fields.length];
}

export function greet(bed: Testbed, id: number): ProbeConnection {
  const own = greeting({ id: BigInt(id), address: `${nameOf(id)}:${PORTS.election}` });
  return bed.host.connect(bed.server, "election").sendBytes(jute(own));
}

/** Takes over the port of a stopped server. Connections arrive in `bed.host.accepted`. */
export function listenAs(bed: Testbed, id: number, port: "election" | "quorum"): void {
  bed.host.wait(DELIVERY);
  bed.host.accepted.length = 0;
  bed.ensemble.world.network.listen(address(`${nameOf(id)}:${PORTS[port]}`), bed.host.process, port);
}

export function packet(type: number, zxid: number, data?: Field): Uint8Array {
  return jute(type, BigInt(zxid), data === undefined ? null : sized(data), null);
}

/** Skips pings, unless `expected` is one. */
export function expectPacket(peer: ProbeConnection, expected: Uint8Array): void {
  const wanted = new Reader(expected).int();
  const name = packetName(wanted);
  let type = peer.read(name, 4).int();
  for (let pings = 0; type === PacketType.ping && type !== wanted && pings < 20; pings++) {
    peer.read(name, 16);
    type = peer.read(name, 4).int();
  }
  const head = restOf(peer.read(name, 12)).slice();
  const length = new Reader(head, 8).int();
  // The data, and the length of the list of identities.
  const found = jute(type, head, restOf(peer.read(name, Math.max(0, length) + 4)));
  expectBytes("the next packet", found, expected, decodePacket);
}

function decodePacket(bytes: Uint8Array): string {
  const r = new Reader(bytes);
  const type = r.int();
  return formatPacket(type, Number(r.int64()) as Zxid, r.buffer()).line ?? packetName(type);
}

/** A packet that a probe sends, which may be malformed. */
export function formatSent(bytes: Uint8Array): string {
  const r = new Reader(bytes);
  const [type, zxid, length] = [r.int(), r.int64(), r.int()];
  const fields = restOf(r).toHex();
  const shown = zxid < 0n ? zxid : `${(zxid >> 32n).toString(16)}:${(zxid & 0xffff_ffffn).toString(16)}`;
  return `${packetName(type)} (zxid ${shown}, length ${length}, then ${fields.replace(/.{8}(?=.)/g, "$& ") || "nothing"})`;
}

export const MALFORMED_PACKETS: readonly Uint8Array[] = [
  [0n, -2, null],
  [0n, 2 ** 30],
  [-2n, 0, null],
  [2n ** 53n, 0, null],
  [0n, 0, -2],
  [0n, 0, 2 ** 30],
  [0n, 0, 1, -2, 0],
  [0n, 0, 1, 2 ** 30],
].map((rest) => jute(PacketType.ping, rest));

/** Sent after VIVARIUM_MARK: the learner understands Vivarium's own packet types, and asks for public passwords. */
export const EXTENSIONS: Field = [3, false];
/** Appended to FOLLOWERINFO: the learner is a Vivarium server, and may be sent a TRUNC. */
export const VIVARIUM_MARK: Field = 0x56495641;
