/** Reads from the network the last zxid that each learner reports to its leader, which no protocol event carries. */
import { PacketLog } from "../wire/packet-log.ts";
import type { Tappable, TappedEnd } from "../wire/tap.ts";
import { isInitiator } from "../wire/tap.ts";

/** Calls `onReport` at each ACKEPOCH, with the formatted zxid. Nothing after that packet is decoded. */
export function listenForReportedZxids(network: Tappable, onReport: (learner: string, zxid: string) => void): void {
  const finished = new WeakSet<TappedEnd>(network.standing());
  let sender: TappedEnd;
  const packets = new PacketLog(["quorum"], (from, _to, line) => {
    const zxid = /^ACKEPOCH .*, last (\S+)/.exec(line)?.[1];
    if (zxid === undefined) return;
    finished.add(sender);
    onReport(from, zxid);
  });
  network.overhear((side, to, bytes, start, end) => {
    if (isInitiator(side) && !finished.has(side)) packets.decode((sender = side), to, bytes.subarray(start, end));
  });
}
