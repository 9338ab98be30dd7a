/** Records every packet of a simulation with the times at which it was sent and read. */
import type { Side } from "../../sim/world/network/endpoint.ts";
import type { OnPacket } from "../../sim/wire/packet-log.ts";
import { PacketLog } from "../../sim/wire/packet-log.ts";
import type { Pipe } from "../../sim/world/network/pipe.ts";
import type { Simulator } from "../../sim/faults/simulator.ts";
import { eventName } from "../../sim/workload/watches.ts";
import type { Item } from "../recording.ts";
import { withFact } from "./facts.ts";

/** The packet log begins each description with the type of the packet, a format on which stored scenarios rely too. */
const SYNC_PACKET = /^(DIFF|TRUNC|SNAP|NEWLEADER)/;

interface Stream {
  readonly sender: Side;
  readonly sent: Item[];
  delivered: number;
}

/** Each stream is decoded at both ends: the nth packet read is the nth packet sent, however TCP segmented it. */
export function recordMessages(world: Simulator, items: Item[]): void {
  const streams = new Map<Pipe, Stream>();
  let stream: Stream;
  const decoder = (onPacket: OnPacket): PacketLog =>
    new PacketLog(["election", "quorum", "client"], onPacket, { pings: true });
  const sending = decoder((lane, to, description) => {
    const label = description
      .replace(/^event (\d) at/, (_, type) => eventName(Number(type)))
      .replace(": done, ", ": OK, ");
    const zxid = /^(?:PROPOSAL|ACK|COMMIT|INFORM)\w* (\w+:\w+)/.exec(description)?.[1];
    const item: Item = {
      kind: /^ping/i.test(description) ? "heartbeat" : "message",
      lane,
      to,
      at: world.now,
      label,
      ...(zxid && { zxid }),
    };
    stream.sent.push(item);
    items.push(withFact(item, SYNC_PACKET.test(description) ? { type: "sync" } : undefined));
  });
  const receiving = decoder(() => {
    const item = stream.sent[stream.delivered++];
    if (item !== undefined) item.end = world.now;
  });
  world.network.overhear((sender, to, bytes, start, end) => {
    stream = streams.get(sender.outgoing) ?? { sender, sent: [], delivered: 0 };
    streams.set(sender.outgoing, stream);
    sending.decode(sender, to || sender.to.split(":")[0]!, bytes.subarray(start, end));
  });
  world.network.onDelivery = (pipe, bytes) => {
    stream = streams.get(pipe)!;
    receiving.decode(stream.sender, "", bytes);
  };
}
