/** `vivarium scenarios`: the catalogue as people and programs read it, and files that `vivarium replay` takes. */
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

test("every story is listed under its theme, in lines that fit", () => {
  expect(run()).toBe(0);
  for (const { scenario } of SCENARIOS) expect(out).toContain(`\n  ${scenario.name} `);
  expect(out).toMatch(/^Leaders and elections\n/);
  expect(Math.max(...out.split("\n").map((line) => line.length))).toBeLessThanOrEqual(82);
});

test("programs get the same as JSON", () => {
  expect(run(undefined, { json: true })).toBe(0);
  const listed = JSON.parse(out) as { readonly name: string }[];
  expect(listed.map(({ name }) => name)).toEqual(SCENARIOS.map(({ scenario }) => scenario.name));
});

test("a name gives the scenario's file", () => {
  expect(run("two-leaders")).toBe(0);
  expect(readScenario(out)).toEqual(findScenario("two-leaders")!.scenario);
});

test("a wrong name gives the right one, and exit code 2", () => {
  expect(run("two-leader")).toBe(2);
  expect(err).toBe('there is no scenario "two-leader"; is it two-leaders?');
  expect(out).toBe("");
});

test("the file that the catalogue's page shows can be lived through", () => {
  const page = readFileSync(new URL("../../docs/scenarios.md", import.meta.url), "utf8");
  const [, file] = /```json\n([^]*?)```/.exec(page)!;
  const { violation, marks } = runScenario(readScenario(file!));
  expect(violation).toBeUndefined();
  expect(marks.has("write without an answer")).toBe(true);
});
