/**
 * Records which members have been told that others serve. A member with a later epoch waits for the operator only if a
 * serving quorum has reported to it. If a fault ends that quorum first, the member takes part in an ordinary election.
 */
import type { RoleName } from "../../../core/actor.ts";
import { PeerState } from "../../../core/protocol/election-messages.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { Simulator } from "../../faults/simulator.ts";
import { ElectionDecoder } from "../../wire/peer-decoders.ts";
import type { Side } from "../../world/network/endpoint.ts";
import { isInitiator } from "../../wire/tap.ts";

interface Stream {
  readonly decoder: ElectionDecoder;
  /** The bytes that its side has sent. */
  sent: number;
}

/** A notification that has arrived once the peer of `side` has received `end` bytes. */
interface Report {
  readonly side: Side;
  readonly end: number;
}

export class ServingReports implements Observer {
  readonly #streams = new WeakMap<Side, Stream>();
  /** For each member that serves, by receiver: its first report in this role on their newest connection. */
  readonly #reports = new Map<string, Map<string, Report>>();
  readonly #known = new Map<string, ReadonlySet<string>>();

  constructor(world: Simulator) {
    world.hear(this);
    world.network.overhear((side, to, bytes, start, stop) => {
      if (side.port !== "election") return;
      const stream = this.#streams.get(side) ?? this.#open(side, to);
      stream.sent += stop - start;
      stream.decoder.accept(bytes.subarray(start, stop));
    });
  }

  /** The most members that the present process of `host` has known to serve at one time. */
  knownTo(host: string): ReadonlySet<string> {
    this.#noteArrivals();
    return this.#known.get(host) ?? new Set();
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    this.#noteArrivals();
    if (epoch > 0 && role !== "readonly") this.#reports.set(host, new Map());
    else this.#reports.delete(host);
  }

  onExit(host: string): void {
    this.#noteArrivals();
    this.#reports.delete(host);
    this.#known.delete(host);
    for (const reports of this.#reports.values()) reports.delete(host);
  }

  #noteArrivals(): void {
    const senders = new Map<string, Set<string>>();
    for (const [from, reports] of this.#reports) {
      for (const [to, { side, end }] of reports)
        if ((side.peer?.received ?? 0) >= end) senders.set(to, (senders.get(to) ?? new Set<string>()).add(from));
    }
    for (const [to, known] of senders) if (known.size > (this.#known.get(to)?.size ?? 0)) this.#known.set(to, known);
  }

  #open(side: Side, to: string): Stream {
    const onReport = (): void => {
      const reports = this.#reports.get(side.host.name);
      if (reports?.get(to)?.side !== side) reports?.set(to, { side, end: stream.sent });
    };
    const decoder = new ElectionDecoder(
      { notification: (n) => void (n !== undefined && n.state !== PeerState.looking && onReport()) },
      isInitiator(side),
    );
    const stream: Stream = { decoder, sent: 0 };
    this.#streams.set(side, stream);
    return stream;
  }
}
