/**
 * Decides when the clients' results are checked. A loss of data can replace the history, and waives the check at the end
 * of the run. So the results so far are also checked whenever a new kind of waiver begins, and at the first accepted loss.
 * No later waiver excuses what those checks find.
 */
import type { ServerMark } from "../../../core/actor.ts";
import type { ReportViolation } from "../../base/finding.ts";
import type { Micros } from "../../base/time.ts";
import { mustHold } from "../../checkers/waivers/exceptions.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { Waiver, Waivers } from "../../faults/waivers.ts";
import { isWaived } from "../../faults/waivers.ts";
import type { Verdict } from "../verdict.ts";
import type { CheckedResults, Committed, Workload } from "./check-results.ts";
import { checkResults } from "./check-results.ts";
import { UNCHECKED_RESULTS } from "./unchecked.ts";

interface Setup {
  /** It is read only once the run has begun. */
  readonly workload: () => Workload;
  readonly waivers: Waivers;
  /** The caller has chosen the waivers, and they apply from the start. */
  readonly hasBudget: boolean;
  readonly verdict: Verdict;
  readonly now: () => Micros;
  /** The history up to the newest commit; undefined if it cannot be reconstructed. */
  readonly committed: () => Committed | undefined;
}

export class ResultChecks implements Observer {
  /** The counts of the latest check, which has repeated the earlier ones. */
  premises: ReadonlyMap<string, number> = new Map();
  /** What the checks have left out. */
  readonly unchecked: string[] = [];
  readonly #setup: Setup;
  /** The waivers at the last early check. Undefined if no further one follows. */
  #before: Waivers | undefined;
  #hasAcceptedLoss = false;
  /** The first violation of an early check. It waits for the end, so that it changes no trace. */
  #found: Parameters<ReportViolation> | undefined;

  constructor(setup: Setup) {
    this.#setup = setup;
    this.#before = setup.hasBudget ? undefined : { givesUp: [] };
  }

  /** False once a waiver covers the clients' results. */
  get mustHold(): boolean {
    return mustHold(this.#setup.waivers, "C7");
  }

  /** Call it whenever a waiver may have begun. */
  noteWaivers(): void {
    const before = this.#before;
    if (before === undefined) return;
    // The waiver `uptime` suspends no invariant.
    const isNew = ({ what }: Waiver): boolean => what !== "uptime" && !isWaived(before, what);
    if (this.#setup.waivers.givesUp.some(isNew)) this.#checkEarly(before);
  }

  onMark(_host: string, mark: ServerMark): void {
    if (mark !== "lossAccepted" || this.#hasAcceptedLoss) return;
    this.#hasAcceptedLoss = true;
    if (this.#before !== undefined) this.#checkEarly(this.#before);
  }

  /** The check at the end of the run. */
  checkAll(committed: Committed): CheckedResults {
    const checked = checkResults(this.#setup.workload(), committed, this.#setup.verdict.report);
    this.premises = checked.premises;
    if (checked.hasOldListener) this.unchecked.push(UNCHECKED_RESULTS.ofOldListeners);
    return checked;
  }

  /** Call it in every run that has not failed, and before the conformance probes, which forge requests and histories. */
  conclude(): void {
    const { verdict } = this.#setup;
    const found = this.#found;
    this.#before = undefined;
    if (found !== undefined) verdict.checkUnlessFailed(() => verdict.reportUnexcused(...found));
    if (!this.mustHold) this.unchecked.push(this.#whyWaived());
  }

  #checkEarly(before: Waivers): void {
    this.#before = this.mustHold ? { givesUp: this.#setup.waivers.givesUp } : undefined;
    const committed = this.#setup.committed();
    if (committed === undefined) return;
    const keepFirst: ReportViolation = (invariant, found, when = this.#setup.now()) => {
      if (mustHold(before, invariant)) this.#found ??= [invariant, found, when];
    };
    this.premises = checkResults(this.#setup.workload(), committed, keepFirst).premises;
  }

  #whyWaived(): string {
    if (this.#setup.hasBudget) return UNCHECKED_RESULTS.throughout;
    return isWaived(this.#setup.waivers, "durability")
      ? UNCHECKED_RESULTS.afterLoss
      : UNCHECKED_RESULTS.afterCorruption;
  }
}
