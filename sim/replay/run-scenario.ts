import type { Scenario } from "../scenario/scenario.ts";
import type { Report, RunOptions } from "../run/report.ts";
import { Probes } from "../probes/run-probes.ts";
import { execute } from "../run/execute.ts";

/**
 * Runs a scenario, heals its faults, and checks every invariant. It is synchronous and deterministic. A violation is
 * returned in the report, not thrown. The scenario is not validated: {@link readScenario} does that.
 */
export function runScenario(given: Scenario, options: RunOptions = {}): Report {
  return execute(given, options, (scenario, report) => new Probes(scenario, report));
}
