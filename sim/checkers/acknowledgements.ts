/**
 * Checks that a learner acknowledges only what is durable (invariant D2). The ACK of a txn follows the txn's fsync. The
 * ACK of NEWLEADER follows the fsync of everything that synchronized the learner, and then of the epoch. The check
 * reads the disk's state, not the server's own reports. Facts are the protocol events that servers report; `a` and `b`
 * are their arguments. `promised` and `adopted` mean that acceptedEpoch and currentEpoch are durable.
 */
import { counterOf, epochOf } from "../../core/base/zxid.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { ROLE_CODES, SYNC_CODES } from "../world/host/facts.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Checker } from "./checker.ts";
import type { Electorate } from "../ensemble/electorate.ts";
import { formatZxid } from "../base/names.ts";
import type { DiskTruth } from "./disk-truth.ts";
import { DefaultMap } from "../base/default-map.ts";

const SUBSCRIBED_EVENTS = ["promised", "logged", "synced", "adopted", "acknowledged", "role", "established"] as const;

interface Server {
  observes: boolean;
  promised: number;
  adopted: number;
  /** The newest logged txn of an earlier epoch. It must be durable before the new epoch is adopted. */
  history: number;
  /** The zxid of the SNAP that must be durable; -1 if there is none. */
  snapshot: number;
  /** The leader's last zxid in the latest DIFF, TRUNC or SNAP. */
  leaderLast: number;
  /** Another synchronization began after the server last started to write currentEpoch. */
  resynced: boolean;
}

export class Acknowledgements implements Checker {
  readonly name = "D2";
  readonly hears: typeof SUBSCRIBED_EVENTS = SUBSCRIBED_EVENTS;
  readonly #report: ReportViolation;
  readonly #disks: DiskTruth;
  readonly #electorate: () => Electorate;
  readonly #servers = new DefaultMap<string, Server>(() => ({
    observes: false,
    promised: -1,
    adopted: -1,
    history: -1,
    snapshot: -1,
    leaderLast: -1,
    resynced: false,
  }));
  /** Epochs whose leader has reached a quorum. */
  readonly #established: Set<number> = new Set();
  premises = 0; // The number of checks made.

  constructor(report: ReportViolation, disks: DiskTruth, electorate: () => Electorate) {
    this.#report = report;
    this.#disks = disks;
    this.#electorate = electorate;
  }

  fact(host: string, name: (typeof SUBSCRIBED_EVENTS)[number], a: number | bigint, b: number): void {
    const value = Number(a);
    const server = this.#servers.of(host);
    switch (name) {
      case "promised":
        server.promised = value;
        return;
      case "logged":
        if (epochOf(value as Zxid) >= server.promised) return;
        // A non-voter may follow an epoch below its promise. That leader's new proposals are not synchronized history.
        if (value <= server.leaderLast || this.#isCounted(host, epochOf(value as Zxid))) server.history = value;
        return;
      case "synced":
        if (value !== SYNC_CODES.diff) server.history = -1;
        server.snapshot = value === SYNC_CODES.snap ? b : -1;
        server.leaderLast = b;
        server.resynced = true;
        return;
      case "role":
        server.observes = value === ROLE_CODES.observing;
        // An incomplete SNAP is discarded: the server keeps its old state, and may lead with it.
        if (value === ROLE_CODES.looking) server.snapshot = -1;
        return;
      case "established":
        this.#established.add(value);
        return;
      case "adopted":
        return this.#onAdopted(host, value);
      case "acknowledged":
        return this.#onAcknowledged(host, value);
      default:
        name satisfies never;
    }
  }

  /** `host` has started to write its currentEpoch file. */
  adopting(host: string): void {
    this.#servers.of(host).resynced = false;
  }

  ended(host: string): void {
    const server = this.#servers.of(host);
    server.history = -1;
    server.snapshot = -1;
  }

  /** A paused server may report the adoption late, after its next synchronization has begun. */
  #onAdopted(host: string, epoch: number): void {
    const server = this.#servers.of(host);
    server.adopted = epoch;
    if (!server.resynced) this.#checkHistoryDurable(host, `adopted epoch ${epoch}`);
  }

  #onAcknowledged(host: string, zxid: number): void {
    this.premises++;
    const { promised, adopted } = this.#servers.of(host);
    const epoch = epochOf(zxid as Zxid);
    const isCounted = this.#isCounted(host, epoch);
    if (isCounted ? epoch !== promised : epoch > promised) {
      this.#report("D2", `${host} acknowledged ${formatZxid(zxid)}, having promised epoch ${promised}`);
    }
    if (isCounted ? epoch !== adopted : epoch > adopted) {
      this.#report("D2", `${host} acknowledged ${formatZxid(zxid)}, having adopted epoch ${adopted}`);
    }
    if (counterOf(zxid as Zxid) === 0)
      return this.#checkHistoryDurable(host, `acknowledged NEWLEADER of epoch ${epoch}`);
    if (this.#disks.holds(host, zxid)) return;
    this.#report("D2", `${host} acknowledged ${formatZxid(zxid)} before it was durable`);
  }

  /**
   * Whether a quorum may count this server's promise or ACK. It never counts a non-voter, which may follow any leader.
   * Nor does it count an observer that is unaware of its new vote, once the leader has a quorum without it.
   */
  #isCounted(host: string, epoch: number): boolean {
    if (this.#servers.of(host).observes && this.#established.has(epoch)) return false;
    return this.#electorate().voters.includes(host);
  }

  #checkHistoryDurable(host: string, did: string): void {
    this.premises++;
    const { history, snapshot } = this.#servers.of(host);
    if (history >= 0 && !this.#disks.holds(host, history)) {
      this.#report("D2", `${host} ${did} before ${formatZxid(history)} was durable`);
    }
    if (snapshot >= 0 && this.#disks.snapshotOf(host) < snapshot) {
      this.#report("D2", `${host} ${did} before snapshot ${formatZxid(snapshot)} was durable`);
    }
  }
}
