/** Which files the guard of outputs lets a command replace, and that every flag which names a file is accounted for. */
import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import { expect, test } from "vitest";
import { HISTORY, junitReportOf, RUN_PAGE } from "../../cli/options/output-kinds.ts";
import { SAVED_SCENARIO } from "../../cli/options/saved-scenario.ts";
import { SUBCOMMANDS } from "../../cli/subcommands.ts";
import { mayReplace } from "../../net/system/output-file.ts";
import { SCENARIOS } from "../../scenarios/catalogue.ts";
import { drawScenario, writeScenario } from "../../sim/index.ts";
import { unrolled } from "../../sim/scenario/unroll.ts";
import { isWrittenTest, writeTest } from "../../sim/shrink/write-test.ts";
import { directoryForFile } from "../support/file-directory.ts";
import { projectFiles, ROOT } from "../support/project.ts";
import { OUTPUTS } from "./outputs.ts";

const directory = directoryForFile("vivarium-guard-");

function isReplaced(text, kind) {
  const file = path.join(directory, "file");
  fs.writeFileSync(file, text);
  return mayReplace(file, kind);
}

/** These are only read, or they name the data directory of a server, whose files the storage layer manages. */
const NO_OUTPUTS = [
  /^(backup|data) \S+ --(auth-file|client-configuration|log-dir)$/,
  /^(backup status|backup restore|data print|check) file$/,
  /^data (history|export) path$/,
  /^(chaos --schedule|chaos --keep|torture --client|explore merge directory|serve --data|data purge snapDir)$/,
];

function pathsOf(command, name) {
  const options = command.options.filter(({ flags }) => /[<[].*(file|dir|folder|path)/i.test(flags));
  const words = command.registeredArguments.map((one) => one.name()).filter((one) => /file|dir|folder|path/i.test(one));
  const own = [...options.map(({ long }) => long), ...words].map((word) => `${name} ${word}`);
  return [...own, ...command.commands.flatMap((one) => pathsOf(one, `${name} ${one.name()}`))];
}

test("every flag or argument that names a file is listed as an input, or has a test of its guard", async () => {
  const paths = [];
  for (const { name, load } of SUBCOMMANDS) {
    const command = new Command(name);
    (await load()).register(command);
    paths.push(...pathsOf(command, name));
  }
  const outputs = paths.filter((one) => !NO_OUTPUTS.some((input) => input.test(one)));
  expect(new Set(outputs)).toEqual(new Set(OUTPUTS.map(([flag]) => flag)));
});

test("a failure that any release saved may be replaced, unless it was edited", () => {
  const files = projectFiles().filter((file) => /^test\/compat\/fixtures\/.*-seed-1(\.shrunk)?\.json$/.test(file));
  expect(files.length).toBeGreaterThan(10);
  for (const file of files) {
    const text = fs.readFileSync(path.join(ROOT, file), "utf8");
    expect(isReplaced(text, SAVED_SCENARIO), file).toBe(true);
    expect(isReplaced(text.replaceAll("\n", "\r\n"), SAVED_SCENARIO), file).toBe(true);
    expect(isReplaced(`${text}// mine\n`, SAVED_SCENARIO), file).toBe(false);
    if (text.includes("scenarioHash"))
      expect(isReplaced(text.replace(/\n\}\n$/, ',\n  "seed": 77\n}\n'), SAVED_SCENARIO), file).toBe(false);
  }
});

test("every saved scenario and written test is recognized, but not a test with another statement", () => {
  const drawn = Array.from({ length: 20 }, (_, seed) => drawScenario(seed));
  for (const [i, scenario] of [...SCENARIOS.map((one) => unrolled(one.scenario)), ...drawn].entries()) {
    expect(isReplaced(writeScenario(scenario), SAVED_SCENARIO), scenario.name).toBe(true);
    const text = writeTest(
      scenario,
      { invariant: "Q1", what: "x" },
      { mutants: ["a", "b"].slice(i % 3), seeds: i % 21 },
    );
    expect(isWrittenTest(text), scenario.name).toBe(true);
    expect(isWrittenTest(text.replace(/\}\);\n$/, "  expect(1).toBe(1);\n});\n"))).toBe(false);
  }
});

test.each([
  [JSON.stringify({ clients: [{ steps: [] }] }, null, 2), SAVED_SCENARIO],
  ['{\n  "name": "app",\n  "version": "1.0.0"\n}\n', SAVED_SCENARIO],
  ['{"model":"zookeeper","pipelined":true}\n{"process":"ann","called":1}\n', HISTORY],
  ["{:process 0, :type :invoke, :f :read, :value nil, :index 0, :time 5}\n", HISTORY],
  ['<!doctype html>\n<html lang="en">\n<title>Vivarium</title>\n', RUN_PAGE],
  ['<?xml version="1.0"?>\n<testsuites>\n  <testsuite name="pytest">', junitReportOf("replay")],
  ["# Notes\n\nA report has a `<testsuite>`.\n", junitReportOf("replay")],
])("a file that only resembles an output is kept: %j", (text, kind) => {
  expect(isReplaced(text, kind)).toBe(false);
  expect(isReplaced("", kind)).toBe(true);
});

test("a huge file is not read whole", () => {
  const file = path.join(directory, "huge");
  fs.writeFileSync(file, "head");
  fs.truncateSync(file, 65 * 1024 * 1024);
  expect(mayReplace(file, { head: /^head\0{1,100000}$/ })).toBe(true);
  expect(mayReplace(file, { head: /^head/, isReplaceable: () => true })).toBe(false);
});
