import type { Scenario } from "../scenario/scenario.ts";
import type { Report, RunOptions } from "../run/report.ts";
import { Probes } from "../probes/run-probes.ts";
import { execute } from "../run/execute.ts";

/** api/functions.ts describes it. */
export function runScenario(given: Scenario, options: RunOptions = {}): Report {
  return execute(given, options, (scenario, report) => new Probes(scenario, report));
}
