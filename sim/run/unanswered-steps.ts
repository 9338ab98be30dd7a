/**
 * Checks the steps that have no result when a run stops waiting for its clients. A client checks a step only when the
 * step ends, and a waiver may excuse that it never does.
 */
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf } from "../scenario/scenario.ts";
import { EXPECTED_RESULT, hasExpectation, unmetWithoutResult } from "../workload/expect.ts";
import type { ClientHistory } from "../workload/history.ts";
import type { Step } from "../workload/steps.ts";

interface OpenStep {
  readonly client: string;
  readonly step: Step;
  /** All steps of that client. */
  readonly steps: readonly Step[];
}

/** The steps with an expectation that have not ended, in order of time. */
export function openStepsOf(scenario: Scenario, { checkedSteps }: ClientHistory): OpenStep[] {
  const names = clientsOf(scenario);
  return scenario.clients
    .flatMap(({ steps }, i) => steps.filter(hasExpectation).map((step) => ({ client: names[i]!, step, steps })))
    .filter(({ client, step }) => !checkedSteps.of(client).has(step))
    .sort((a, b) => a.step.at - b.step.at);
}

/** Reports the first open step that needs a reply. */
export function checkOpenSteps(scenario: Scenario, history: ClientHistory, report: ReportViolation): void {
  for (const { client, step, steps } of openStepsOf(scenario, history)) {
    const wasSent = (): boolean => history.calls.some((call) => call.client === client && call.request === step);
    const unmet = unmetWithoutResult(step, { steps }, wasSent);
    if (unmet !== undefined) return report(EXPECTED_RESULT, finding`${{ host: client }} ${unmet}`);
  }
}
