/** One run of the campaign: a saved failure with another seed. */
import fs from "node:fs";
import type { Scenario } from "../../../sim/index.ts";
import { readScenario, runScenario } from "../../../sim/index.ts";

export const FOLDER: URL = new URL("../../sim/saved-failures/", import.meta.url);

export interface Task {
  readonly name: string;
  readonly seed: number;
}

export function scenarioOf({ name, seed }: Task): Scenario {
  return { ...readScenario(fs.readFileSync(new URL(`${name}.json`, FOLDER), "utf8")), seed };
}

/** Returns the violation, if there is one. */
export function work(task: Task): string | undefined {
  const { violation } = runScenario(scenarioOf(task));
  return violation && `${violation.invariant}: ${violation.what}`;
}
