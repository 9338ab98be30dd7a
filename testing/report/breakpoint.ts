/**
 * Stops a repeated run in the debugger just before its violation. A run alternates between events of the simulator and
 * code under test, and the checks of `world.watch` follow each such step.
 */
import inspector from "node:inspector";
import type { Body, RunObserver } from "../run/run.ts";
import type { RunPlan } from "../state/plan.ts";
import { runOnce } from "../run/run.ts";
import type { Violation } from "../base/violation.ts";
import { muted } from "./console-output.ts";

/** Runs `plan` once to find the last step before its violation. Returns an observer that stops the same run there. */
export async function breakpointFor(plan: RunPlan, body: Body): Promise<RunObserver> {
  /** The simulator's number of events at each step without a violation. */
  const steps: number[] = [];
  let violatedAt: number | undefined;
  const counter: RunObserver = {
    attach: (runner, { simulator }) =>
      runner.watch(() => {
        if (runner.violation === undefined) steps.push(simulator.events);
        else violatedAt ??= simulator.events;
      }),
  };
  const { violation, events } = await runOnce(plan, body, muted(), counter);
  // The steps at the violation's own event have already run the code that caused it.
  const lastSafe = steps.findLastIndex((step) => step < (violatedAt ?? events));
  return {
    attach(runner) {
      const { warnings } = runner.coverage;
      if (violation === undefined)
        return warnings.raise("no-break", { reason: "did not stop: the run has no violation" });
      if (inspector.url() === undefined) warnings.raise("no-debugger", {});
      if (lastSafe < 0) return stop(violation);
      let step = 0;
      runner.watch(() => void (step++ === lastSafe && stop(violation)));
    },
  };
}

function stop(violation: Violation): void {
  // The next code under test that runs leads to `violation`. Set breakpoints in that code now, and continue.
  // oxlint-disable-next-line no-debugger
  debugger;
  void violation;
}
