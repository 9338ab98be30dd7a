/**
 * A learner serves no client before it has applied its leader's initial history (I9; TLA+: PrimaryIntegrity;
 * ZOOKEEPER-3023), and receives proposals and commits in order (A3; TLA+: proposalInconsistent, commitInconsistent). A
 * learner reconnects after an out-of-order packet, which would hide the leader's bug, so that refusal is a violation.
 */
import type { Agreement } from "./agreement.ts";
import type { Checker } from "./checker.ts";
import type { RoleName, Refusal } from "../../core/actor.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

export class Following implements Checker {
  readonly name = "I9 A3";
  readonly #report: ReportViolation;
  readonly #agreement: Agreement;
  premises = 0; // The number of checks made.

  constructor(report: ReportViolation, agreement: Agreement) {
    this.#report = report;
    this.#agreement = agreement;
  }

  onRefused(host: string, what: Refusal, detail: string): void {
    // The learner tolerates a gap, because Apache ZooKeeper's leaders skip zxids. Vivarium's must not.
    if (what === "order") this.#report("A3", finding`${{ server: host }} reports "${detail}"`);
  }

  /** After SNAP or TRUNC a learner's last txn is unknown (-1). */
  onRole(host: string, role: RoleName, epoch: number): void {
    if (role !== "following" && role !== "observing") return;
    const initialLastZxid = this.#agreement.tipOf(epoch);
    const last = this.#agreement.lastOf(host);
    if (initialLastZxid === undefined || last < 0 || this.#agreement.isEpochStart(initialLastZxid)) return;
    this.premises++;
    if (last >= initialLastZxid) return;
    this.#report(
      "I9",
      finding`${{ server: host }} serves in epoch ${epoch} with ${{ zxid: last }}; its leader began with ${{ zxid: initialLastZxid }}`,
    );
  }
}
