/**
 * A learner serves no client before it has applied its leader's initial history (I9; TLA+: PrimaryIntegrity;
 * ZOOKEEPER-3023), and receives proposals and commits in order (A3; TLA+: proposalInconsistent, commitInconsistent). A
 * learner reconnects after an out-of-order packet, which would hide the leader's bug, so this checker reads the field
 * `invalid` of its log lines.
 */
import { ROLE_CODES } from "../world/host/facts.ts";
import type { Agreement } from "./agreement.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Checker } from "./checker.ts";
import { formatZxid } from "../base/names.ts";

const SUBSCRIBED_EVENTS = ["role"] as const;

export class Following implements Checker {
  readonly name = "I9 A3";
  readonly hears: typeof SUBSCRIBED_EVENTS = SUBSCRIBED_EVENTS;
  readonly #report: ReportViolation;
  readonly #agreement: Agreement;
  premises = 0; // The number of checks made.

  constructor(report: ReportViolation, agreement: Agreement) {
    this.#report = report;
    this.#agreement = agreement;
  }

  fact(host: string, _name: "role", role: number | bigint, epoch: number): void {
    if (role === ROLE_CODES.following || role === ROLE_CODES.observing) this.#onServing(host, epoch);
  }

  log(host: string, _level: string, message: string, fields: Readonly<Record<string, unknown>> | undefined): void {
    // The learner tolerates a gap, because Apache ZooKeeper's leaders skip zxids. Vivarium's must not.
    if (fields?.["invalid"] === "order") this.#report("A3", `${host} reports "${message}"`);
  }

  /** A server reports its role with an epoch once it serves. After SNAP or TRUNC its last txn is unknown (-1). */
  #onServing(host: string, epoch: number): void {
    const initialLastZxid = this.#agreement.tipOf(epoch);
    const last = this.#agreement.lastOf(host);
    if (initialLastZxid === undefined || last < 0 || this.#agreement.isEpochStart(initialLastZxid)) return;
    this.premises++;
    if (last >= initialLastZxid) return;
    this.#report(
      "I9",
      `${host} serves in epoch ${epoch} with ${formatZxid(last)}; its leader began with ${formatZxid(initialLastZxid)}`,
    );
  }
}
