/**
 * Checks that epochs never decrease, in the events that a server reports (`fact`) or on its disk, even across crashes
 * (invariant D3): acceptedEpoch ("promised") ≥ currentEpoch ("adopted") ≥ the epoch of the last txn.
 */
import { epochOf } from "../../core/base/zxid.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Checker } from "./checker.ts";
import { formatZxid } from "../base/names.ts";
import type { DiskTruth } from "./disk-truth.ts";
import { DefaultMap } from "../base/default-map.ts";

const SUBSCRIBED_EVENTS = ["promised", "adopted", "logged"] as const;

interface Server {
  promised: number;
  adopted: number;
}

export class MonotonicEpochs implements Checker {
  readonly name = "D3";
  readonly hears: typeof SUBSCRIBED_EVENTS = SUBSCRIBED_EVENTS;
  readonly #report: ReportViolation;
  readonly #disks: DiskTruth;
  readonly #servers = new DefaultMap<string, Server>(() => ({ promised: -1, adopted: -1 }));
  premises = 0; // The number of checks made.

  constructor(report: ReportViolation, disks: DiskTruth) {
    this.#report = report;
    this.#disks = disks;
  }

  fact(host: string, name: (typeof SUBSCRIBED_EVENTS)[number], epochOrZxid: number | bigint): void {
    const value = Number(epochOrZxid);
    switch (name) {
      case "promised":
        return this.#onPromised(host, value);
      case "adopted":
        return this.#onAdopted(host, value);
      case "logged":
        return this.#onLogged(host, value);
      default:
        name satisfies never;
    }
  }

  #onPromised(host: string, epoch: number): void {
    this.premises++;
    const server = this.#servers.of(host);
    if (epoch < server.promised) this.#report("D3", `${host} promised ${epoch} after ${server.promised}`);
    server.promised = Math.max(server.promised, epoch);
    const durable = this.#disks.epochOf(host, "acceptedEpoch");
    if (durable !== epoch)
      this.#report("D3", `${host} promised epoch ${epoch}, but its durable acceptedEpoch is ${durable}`);
  }

  #onAdopted(host: string, epoch: number): void {
    this.premises++;
    const server = this.#servers.of(host);
    if (epoch < server.adopted) this.#report("D3", `${host} adopted ${epoch} after ${server.adopted}`);
    if (epoch > server.promised) this.#report("D3", `${host} adopted ${epoch}, having promised ${server.promised}`);
    server.adopted = Math.max(server.adopted, epoch);
    const durable = this.#disks.epochOf(host, "currentEpoch");
    if (durable !== epoch)
      this.#report("D3", `${host} adopted epoch ${epoch}, but its durable currentEpoch is ${durable}`);
  }

  /** A server logs a txn only from a leader whose epoch it has accepted. */
  #onLogged(host: string, zxid: number): void {
    const { promised } = this.#servers.of(host);
    if (epochOf(zxid as Zxid) > promised) {
      this.#report("D3", `${host} logged ${formatZxid(zxid)}, having promised epoch ${promised}`);
    }
  }
}
