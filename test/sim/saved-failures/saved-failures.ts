/** Reads and runs the shrunk runs in this folder. */
import { readFileSync } from "node:fs";
import { expect } from "vitest";
import type { Scenario } from "../../../sim/index.ts";
import { readScenario, runScenario } from "../../../sim/index.ts";
import type { Tie } from "../../support/ties/ties.ts";

export const textOf = (name: string): string => readFileSync(new URL(`${name}.json`, import.meta.url), "utf8");

export function expectToPass(name: string, { reaches }: Tie, changes: Partial<Scenario> = {}): void {
  const { violation, marks } = runScenario({ ...readScenario(textOf(name)), ...changes });
  expect(violation).toBeUndefined();
  if (reaches !== undefined) expect([...marks.keys()]).toContain(reaches);
}
