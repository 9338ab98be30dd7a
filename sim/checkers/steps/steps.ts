/** Takes actions of the specification (sim/spec) on behalf of servers, and reports each guard that does not hold. */
import type { Action } from "../../spec/action.ts";
import type { Finding } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";
import type { InvariantId } from "../../base/invariants.ts";

/** What a server did, as a clause that follows its name, and the variables that help to understand the violation. */
export type Describe = () => readonly [did: Finding | string, variables?: Finding | undefined];

export type ReportStep = (invariant: InvariantId, found: Finding, countsQuorum?: boolean) => void;

/** Violations of these concern one server's disk. After any other, the specification's state has no meaning. */
const SURVIVED: ReadonlySet<string> = new Set(["D2", "D3", "D4", "Z1"]);

export class Steps<State> {
  state: State;
  /** How many steps were checked. */
  premises = 0;
  isOff = false;
  /** Which steps of the run were not checked, for its verdict. */
  unchecked: string | undefined;
  readonly #report: ReportStep;
  #captured: Parameters<ReportStep>[] | undefined;

  constructor(state: State, report: ReportStep) {
    this.state = state;
    this.#report = report;
  }

  /** The effect is applied even if a guard fails, because the violation may be waived. */
  take<Args>(host: string, action: Action<Args, State>, args: NoInfer<Args>, describe: Describe): void {
    this.check(host, action, args, describe);
    if (!this.isOff) action.effect?.(args, this.state);
  }

  check<Args>(host: string, action: Action<Args, State>, args: NoInfer<Args>, describe: Describe): void {
    if (this.isOff) return;
    this.premises++;
    for (const { invariant, rule, holds, countsQuorum } of action.guards) {
      if (holds(args, this.state)) continue;
      const [did, variables] = describe();
      const context = variables === undefined ? "" : finding` (${variables})`;
      this.fail(
        invariant,
        finding`${{ server: host }} ${did}${context}, but the action ${action.name} requires: ${rule}`,
        countsQuorum,
      );
      // Later guards assume the earlier ones.
      if (invariant !== "Z1") return;
    }
  }

  /** Reports a field of a message that no action reads, and that has another value than `rule` gives it. */
  wrongField(host: string, did: Finding, rule: string): void {
    if (!this.isOff) this.fail("Z1", finding`${{ server: host }} ${did}, but the protocol requires: ${rule}`);
  }

  /** Returns the violation instead of reporting it. */
  firstViolationOf(takeSteps: () => void): Parameters<ReportStep> | undefined {
    const captured = (this.#captured = []);
    takeSteps();
    this.#captured = undefined;
    return captured[0];
  }

  fail(invariant: InvariantId, found: Finding, countsQuorum = false): void {
    if (this.#captured !== undefined) return void this.#captured.push([invariant, found, countsQuorum]);
    this.#report(invariant, found, countsQuorum);
    if (!SURVIVED.has(invariant)) this.stopAfter(`a waived violation of ${invariant}`);
  }

  /** The specification does not describe what follows `event`. */
  stopAfter(event: string): void {
    if (!this.isOff) this.unchecked = `the steps after ${event}`;
    this.isOff = true;
  }
}
