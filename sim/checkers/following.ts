/**
 * What a learner makes of its leader. It serves nobody before it has applied all that the leader began with (TLA+:
 * PrimaryIntegrity; ZOOKEEPER-3023). And it is told nothing that makes no sense (TLA+: proposalInconsistent,
 * commitInconsistent): our learners are careful, leave such a leader and come again, which hides the bug unless
 * somebody listens.
 */
import { ROLE_CODES } from "../world/host/facts.ts";
import type { Agreement } from "./agreement.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Checker } from "./checker.ts";
import { formatZxid } from "../base/names.ts";

const HEARS = ["established", "role"] as const;

/** How a learner says that its leader has sent it something out of order. */
const NONSENSE = / has to come$| had not proposed$/;

export class Following implements Checker {
  readonly name = "I9 A3";
  readonly hears: typeof HEARS = HEARS;
  readonly #blame: ReportViolation;
  readonly #agreement: Agreement;
  /** What each epoch's leader began with. */
  readonly #began: Map<number, number> = new Map();
  premises = 0;

  constructor(blame: ReportViolation, agreement: Agreement) {
    this.#blame = blame;
    this.#agreement = agreement;
  }

  fact(host: string, name: (typeof HEARS)[number], a: number | bigint, b: number): void {
    if (name === "established") this.#began.set(Number(a), b);
    else if (name === "role" && (a === ROLE_CODES.following || a === ROLE_CODES.observing)) this.#onServing(host, b);
  }

  log(host: string, _level: string, message: string, fields: Readonly<Record<string, unknown>> | undefined): void {
    // Apache's leaders do that.
    if (message === "the leader skipped zxids") {
      return this.#blame(
        "A3",
        `${host} received ${String(fields?.["zxid"])}, expected ${String(fields?.["expected"])}`,
      );
    }
    if (message !== "leaving the role") return;
    const reason = String(fields?.["reason"]);
    if (NONSENSE.test(reason)) this.#blame("A3", `${host} leaves its leader because ${reason}`);
  }

  /** A role has its epoch from the moment it serves. A tree that came in one piece has no last txn of its own. */
  #onServing(host: string, epoch: number): void {
    const began = this.#began.get(epoch);
    const last = this.#agreement.lastOf(host);
    if (began === undefined || last < 0 || this.#agreement.isNobodys(began)) return;
    this.premises++;
    if (last >= began) return;
    this.#blame(
      "I9",
      `${host} serves in epoch ${epoch} with ${formatZxid(last)}; its leader began with ${formatZxid(began)}`,
    );
  }
}
