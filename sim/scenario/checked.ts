/** Validates a scenario that a program has built, as if it came from a file. */
import { knownOptions, requireKnownOptions } from "../../core/base/options.ts";
import { warnOnce } from "../../core/base/warnings.ts";
import { plain } from "../base/schema.ts";
import { withFaultsRead } from "../faults/input.ts";
import { readScenario, SCENARIO_FIELDS } from "./file.ts";
import type { Scenario } from "./scenario.ts";
import { ScenarioError } from "./scenario.ts";
import { ENSEMBLE_SETTINGS, SERVER_SETTINGS } from "./settings.ts";
import { unrolled } from "./unroll.ts";

/**
 * Calls `run` with the scenario's repetitions written out. An unknown field is refused, and an invalid value gets a
 * warning. If the scenario cannot run at all, a {@link ScenarioError} names its problems.
 */
export function runChecked<T>(given: Scenario, run: (scenario: Scenario) => T): T {
  requireKnownOptions("scenario", given, SCENARIO_FIELDS);
  const problems = problemsIn(given);
  if (problems === undefined) return run(unrolled(withFaultsRead<Scenario>(given)));
  warnOnce(`The scenario "${given.name}" is invalid, so its run may not test what it says:\n${problems}`);
  try {
    return run(unrolled(withFaultsRead<Scenario>(given)));
  } catch (error) {
    throw error instanceof TypeError ? new ScenarioError(problems, { cause: error }) : error;
  }
}

function problemsIn(given: Scenario): string | undefined {
  // The types allow some fields that a file cannot have.
  const file = {
    ...knownOptions(given, SCENARIO_FIELDS),
    config: without(given.config, SERVER_SETTINGS.namesOnlyInCode),
    ensemble: without(given.ensemble, ENSEMBLE_SETTINGS.namesOnlyInCode),
    network: without(given.network, ["highWater"]),
  };
  try {
    readScenario(JSON.stringify(file, (key, value: unknown) => (key === "fromNow" ? undefined : asJson(key, value))));
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** `JSON.stringify` would drop a function silently. The schema refuses null, and says where. */
function asJson(key: string, value: unknown): unknown {
  return typeof value === "function" || typeof value === "bigint" ? null : plain(key, value);
}

function without(fields: object | undefined, names: readonly string[]): object {
  return Object.fromEntries(Object.entries(fields ?? {}).filter(([name]) => !names.includes(name)));
}
