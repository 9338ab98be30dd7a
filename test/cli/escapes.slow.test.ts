/** Text from a user's file, and the name of the file, neither controls the terminal nor begins a line of the output. */
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { testWith } from "../support/features.ts";
import { directoryForFile } from "../support/file-directory.ts";
import { runVivarium } from "../support/launch.ts";
import { ROOT } from "../support/project.ts";
import { readExport } from "../../cli/undo/read.ts";
import { labelOf } from "../../sim/base/invariants.ts";
import { escapeTimeline } from "../../sim/timeline/escape.ts";

const TEXT = "x\x1b[31m\x1b]0;t\x07\x9b2J\u202e\r\nFORGED";
const IN_CONFIG = TEXT.replace("\r\n", "\\r\\n");
const root = directoryForFile("vivarium-escapes-");
const fixture = (name) => JSON.parse(fs.readFileSync(path.join(ROOT, "test/compat/fixtures/0.7.0", name), "utf8"));
const FAILURE = fixture("commit-without-quorum-seed-1.shrunk.json");
const REPORT = fixture("failed-campaign/report.json");
const READ = { process: "ann", called: 1, returned: 2, input: { f: "read" }, output: 1, order: 1 };
const withSteps = (...steps) => ({ phases: [], clients: [{ steps: steps.map((step) => ({ at: 300, ...step })) }] });
const NAMED = { name: TEXT, about: TEXT, ...withSteps({ op: "create", path: `/${TEXT}`, expect: "OK" }) };

/** Writes `content` under `name`, which stands for FILE in the command line. */
function run(line, content, name = "report.json") {
  const cwd = fs.mkdtempSync(path.join(root, "t"));
  if (content !== undefined)
    fs.writeFileSync(path.join(cwd, name), typeof content === "string" ? content : JSON.stringify(content));
  const words = line.split(" ").map((word) => word.replace("FILE", name));
  return runVivarium(words, { cwd, input: "100\n", timeout: 60_000 });
}

function expectEscaped({ stdout, stderr }) {
  const lines = `${stdout}\n${stderr}`.split("\n");
  expect(lines.filter((line) => /[\p{Cc}\u202e]|^\s*FORGED/u.test(line)).map((line) => JSON.stringify(line))).toEqual(
    [],
  );
  expect(stdout + stderr).toContain("FORGED");
}

test.each([
  ["check FILE", "a process", { ...READ, process: TEXT }],
  ["check FILE --claimed", "a key and a value", { ...READ, input: { f: "get", key: TEXT }, output: TEXT }],
  ["check FILE", "a model", `${JSON.stringify({ model: TEXT })}\n${JSON.stringify(READ)}`],
  ["check FILE", "an operation", { ...READ, input: { f: TEXT } }],
  ["replay FILE", "names and paths", NAMED],
  ["replay FILE --step", "names and paths", NAMED],
  ["replay FILE --packets", "names and paths", NAMED],
  ["replay FILE --transcript", "names and paths", NAMED],
  ["replay FILE FILE --verbose", "names and paths", NAMED],
  ["replay FILE --json", "names and paths", NAMED],
  ["replay FILE", "an unknown key", { [TEXT]: 1 }],
  ["replay FILE FILE", "an unknown key", { [TEXT]: 1 }],
  ["replay FILE", "a host", { faults: [{ when: { at: 1 }, fault: { kind: "pause", host: TEXT, lasts: 1 } }] }],
  ["replay FILE", "a recorded failure", { ...FAILURE, failure: { ...FAILURE.failure, hash: TEXT, build: TEXT } }],
  ["shrink FILE", "a name", { name: TEXT, phases: [] }],
  ["shrink FILE --seconds 1", "names and paths", NAMED],
  ["explore merge . --verbose", "a report", { ...REPORT, failures: [{ ...REPORT.failures[0], invariant: TEXT }] }],
  ["explore merge .", "an invalid report", { ...REPORT, marks: { [TEXT]: TEXT } }],
  ["doctor FILE", "a zoo.cfg", `dataDir=report.json/${IN_CONFIG}\nclientPort=0\n${IN_CONFIG}=1`],
  ["doctor FILE --json", "a zoo.cfg", `dataDir=${IN_CONFIG}\nclientPort=0`],
  ["serve FILE", "a zoo.cfg", `dataDir=report.json/${IN_CONFIG}\nclientPort=0\n${IN_CONFIG}=1`],
  ["status FILE", "a zoo.cfg", `dataDir=d\nclientPort=${IN_CONFIG}`],
  ["data verify FILE", "a zoo.cfg", `dataDir=${IN_CONFIG}\nclientPort=0`],
])("%s escapes %s", (line, _what, content) => expectEscaped(run(line, content)));

test("torture escapes the name of an adapter, and its errors", () => {
  const text = JSON.stringify(TEXT);
  const module = `export const adapter = { name: ${text}, recipes: {}, connect() { throw new Error(${text}); } };`;
  expectEscaped(run("torture --client FILE --only 1 --seeds 1 --workers 0", module, "adapter.mjs"));
});

testWith("POSIX signals").each([
  ["check FILE", undefined],
  ["check FILE --html FILE.html", READ],
  ["replay FILE", undefined],
  ["replay FILE two-leaders", "{"],
  ["replay FILE", '{ "phases": [], "phases": [] }'],
  ["replay 1 --save FILE", "mine"],
  ["shrink FILE --seconds 1 --out FILE.d", FAILURE],
  ["explore merge FILE", undefined],
  ["chaos --schedule FILE true", { [TEXT]: 1, faults: [] }],
  ["doctor FILE", undefined],
  ["serve FILE", undefined],
  ["status FILE", "dataDir=d"],
  ["data print FILE", "mine"],
  ["backup status FILE", "mine"],
  ["ensemble --data-dir FILE", "mine"],
  ["torture --client FILE", undefined],
])("%s escapes the name of the file (%#)", (line, content) => expectEscaped(run(line, content, `${TEXT}.json`)));

test("an error in the command line escapes the argument", () => {
  expectEscaped(run("check a -FILE", undefined, TEXT.replace("\n", "")));
});

test("import escapes the paths of an invalid export", async () => {
  const [head] = fs.readFileSync(path.join(ROOT, "test/compat/fixtures/0.7.0/export.jsonl"), "utf8").split("\n");
  const file = path.join(root, "export.jsonl");
  fs.writeFileSync(file, `${head}\n${JSON.stringify({ type: "node", path: `/${TEXT}` })}\n`);
  await expect(readExport(file, 1)).rejects.toThrow(/^\P{Cc}*FORGED\P{Cc}*$/u);
});

test("the explanation of writes that are not linearizable keeps its lines", () => {
  const verdict = [`${labelOf("C1")} is violated: The writes are not linearizable:\n  process client1`];
  expect(escapeTimeline({ lines: [], verdict }).verdict).toEqual(verdict);
});

test("JSON output keeps the values", () => {
  expect(JSON.parse(run("replay FILE --json", NAMED).stdout).scenarios[0].name).toBe(TEXT);
  const converted = run("check FILE --to json", { ...READ, process: TEXT }).stdout;
  expect(JSON.parse(converted.trim().split("\n").at(-1)).process).toBe(TEXT);
});
