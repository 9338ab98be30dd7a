/** `vivarium scenarios`: the catalogue as text and JSON, and its scenarios as files. */
import { readFileSync } from "node:fs";
import { beforeEach, expect, test } from "vitest";
import type { ScenariosOptions } from "../../cli/scenarios.ts";
import { showScenarios } from "../../cli/scenarios.ts";
import { SCENARIOS, findScenario } from "../../scenarios/catalogue.ts";
import { readScenario } from "../../sim/scenario/file.ts";
import { runScenario } from "../../sim/replay/run-scenario.ts";

let out: string;
let err: string;
beforeEach(() => {
  [out, err] = ["", ""];
});

function run(name?: string, options: ScenariosOptions = {}, columns = 80): number {
  const terminal = {
    print: (text: string) => void (out += `${text}\n`),
    complain: (text: string) => void (err += text),
  };
  return showScenarios(name, options, columns, terminal);
}

test("scenarios: lists every scenario under its theme, within the terminal's width", () => {
  expect(run()).toBe(0);
  for (const { scenario } of SCENARIOS) expect(out).toContain(`\n  ${scenario.name} `);
  expect(out).toMatch(/^Leaders and elections\n/);
  expect(Math.max(...out.split("\n").map((line) => line.length))).toBeLessThanOrEqual(82);
});

test("scenarios --json: lists the same scenarios", () => {
  expect(run(undefined, { json: true })).toBe(0);
  const listed = JSON.parse(out) as { readonly name: string }[];
  expect(listed.map(({ name }) => name)).toEqual(SCENARIOS.map(({ scenario }) => scenario.name));
});

test("scenarios NAME: prints that scenario in the scenario file format", () => {
  expect(run("two-leaders")).toBe(0);
  expect(readScenario(out)).toEqual(findScenario("two-leaders")!.scenario);
});

test("scenarios: a misspelled name gets a suggestion and exit code 2", () => {
  expect(run("two-leader")).toBe(2);
  expect(err).toBe('there is no scenario "two-leader"; is it two-leaders?');
  expect(out).toBe("");
});

test("the example file in docs/simulator/scenarios.md runs and passes", () => {
  const page = readFileSync(new URL("../../docs/simulator/scenarios.md", import.meta.url), "utf8");
  const [, file] = /```json\n([^]*?)```/.exec(page)!;
  const { violation, marks } = runScenario(readScenario(file!));
  expect(violation).toBeUndefined();
  expect(marks.has("write without an answer")).toBe(true);
});
