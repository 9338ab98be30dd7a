/**
 * Checks that the members believe nothing that the server of a `stray` fault says, and give it nothing but their votes
 * (Q4). A caller that gets no LEADERINFO gets no txn or key either, and cannot acknowledge anything.
 */
import { packetName, PacketType } from "../../core/protocol/quorum-packets.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import { STRAY_HOST, STRAY_ROUND, STRAY_ZXID } from "../faults/stray-server.ts";
import type { Fault } from "../faults/table.ts";
import { ElectionDecoder, QuorumDecoder } from "../wire/peer-decoders.ts";
import type { Tappable, TappedEnd } from "../wire/tap.ts";
import { isInitiator } from "../wire/tap.ts";
import type { Checker } from "./checker.ts";

export class Strays implements Checker {
  readonly name = "Q4";
  premises = 0;
  readonly #network: Tappable;
  readonly #report: ReportViolation;
  readonly #decoders = new WeakMap<TappedEnd, ElectionDecoder | QuorumDecoder>();
  #listens = false;

  constructor(network: Tappable, report: ReportViolation) {
    this.#network = network;
    this.#report = report;
  }

  onFault({ kind }: Fault): void {
    if (kind !== "stray" || this.#listens) return;
    this.#listens = true;
    this.#network.overhear((side, to, bytes, start, end) => {
      if (side.host.name === STRAY_HOST) this.premises++;
      if (to !== STRAY_HOST) return;
      if (!this.#decoders.has(side)) this.#decoders.set(side, this.#decoderOf(side));
      this.#decoders.get(side)!.accept(bytes.subarray(start, end));
    });
  }

  onActivated(server: string, version: number): void {
    if (version === STRAY_ZXID) this.#report("Q4", finding`${{ server }} adopts the configuration of a stray server`);
  }

  #decoderOf(side: TappedEnd): ElectionDecoder | QuorumDecoder {
    const server = side.host.name;
    if (side.port === "election") {
      const notification = (n: { readonly round: number } | undefined): void => {
        if (n !== undefined && n.round >= STRAY_ROUND)
          this.#report("Q4", finding`${{ server }} has counted the vote of a stray server`);
      };
      return new ElectionDecoder({ notification }, isInitiator(side));
    }
    return new QuorumDecoder({
      packet: ({ type }) => {
        if (type !== PacketType.notAdmitted)
          this.#report("Q4", finding`${{ server }} sends ${packetName(type)} to a stray server`);
      },
    });
  }
}
