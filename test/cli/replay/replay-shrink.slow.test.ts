/** `vivarium shrink`: the files that it writes, and its errors. */
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, beforeEach, expect, test } from "vitest";
import { replay } from "../../../cli/replay/command.ts";
import { shrinkFailure } from "../../../cli/shrink/command.ts";
import type { ShrinkCommandOptions } from "../../../cli/shrink/command.ts";
import { drawScenario, writeScenario } from "../../../sim/index.ts";
import { Process } from "../../interop/support/processes.ts";
import { runVivarium } from "../../support/launch.ts";
import { until } from "../../support/until.ts";
import { COMMAND } from "../../support/project.ts";
import { fullTest } from "../../support/size.ts";

const directory = mkdtempSync(path.join(tmpdir(), "vivarium-shrink-"));
let out: string;
let err: string;
const terminal = {
  print: (text: string) => void (out += `${text}\n`),
  complain: (text: string) => void (err += text),
};
beforeEach(() => {
  [out, err] = ["", ""];
});
afterAll(() => rmSync(directory, { recursive: true }));

function run(what: string, options: Partial<ShrinkCommandOptions> = {}) {
  return shrinkFailure(what, { mutant: [], seconds: 1, out: directory, ...options }, terminal);
}

test("shrink: prints the failure, and writes it as a failing scenario and as a test", async () => {
  const mutant = ["commit-without-quorum"];
  const found = path.join(directory, "not", "there", "yet");
  // The result is checked below, so the search must end by itself.
  expect(await run("1", { mutant, out: found, seconds: 1000 })).toBe(0);
  expect(out).toMatch(/^q1-seed-1: 3 servers, /);
  expect(out).toMatch(/\nQ1 \(commits need a quorum\) is violated: /);
  expect(out).toMatch(/\n\d+ requests and \d+ faults? became \d and \d, in \d+ runs/);
  expect(readdirSync(found).sort((a, b) => (a < b ? -1 : 1))).toEqual(["q1-seed-1.json", "q1-seed-1.test.ts"]);
  expect(readFileSync(path.join(found, "q1-seed-1.test.ts"), "utf8")).toContain('from "vivarium/sim"');
  const file = path.join(found, "q1-seed-1.json");
  expect(await replay(file, { mutant: [] }, terminal)).toBe(1);
  expect(await replay(file, { mutant: false }, terminal)).toBe(0);
});

fullTest("shrink: any scenario name gives a valid file name; a result that cannot be saved is printed", async () => {
  const mutant = ["commit-without-quorum"];
  const file = path.join(directory, "named.json");
  const name = `my/two leaders, ${"again ".repeat(50)}`;
  writeFileSync(file, writeScenario({ ...drawScenario(1), name }));
  const found = path.join(directory, "named");
  expect(await run(file, { mutant, out: found })).toBe(0);
  const [scenario = ""] = readdirSync(found);
  expect(scenario).toMatch(/^q1-my-two-leaders-again-[a-z-]+\.json$/);
  rmSync(path.join(found, scenario));
  mkdirSync(path.join(found, scenario));
  out = "";
  expect(await run(file, { mutant, out: found })).toBe(2);
  expect(out).toMatch(/\nQ1 \(commits need a quorum\) is violated: .*\n\{\n.* {2}"name": "q1-my\/two leaders/s);
  expect(err).toContain("this scenario cannot be saved: EISDIR");
  expect(readdirSync(found)).toHaveLength(2);
});

test("an unwritable output is a one-line error, not a violation", () => {
  const unwritable = openSync(COMMAND, "r");
  const { status, stderr } = runVivarium(["replay", "two-leaders"], { stdio: ["ignore", unwritable, "pipe"] });
  closeSync(unwritable);
  expect([status, stderr]).toEqual([2, expect.stringMatching(/^vivarium: the output cannot be written: E.*\n$/)]);
});

test("shrink: Ctrl-C ends the search, and prints and saves the best result so far", async () => {
  const found = path.join(directory, "stopped");
  const args = ["shrink", "1", "--mutant", "commit-without-quorum", "--seconds", "1000", "--out", found];
  const shrink = new Process(process.execPath, [COMMAND, ...args]);
  await until("the search has begun", () => existsSync(found));
  shrink.child.kill("SIGINT");
  expect(await shrink.ended).toBe(0);
  expect(shrink.out).toMatch(/\nQ1 \(commits need a quorum\) is violated: .*; the search was cut short, by/s);
  expect(readdirSync(found)).toHaveLength(2);
});

test("shrink: --only refuses unknown fault kinds", () => {
  const { status, stderr } = runVivarium(["shrink", "1", "--only", "crash,parttion"]);
  expect([status, stderr]).toEqual([2, expect.stringContaining('kind "parttion"; there are crash, ')]);
});

test.each([
  ["uncommitted-write-truncated", {}, "all invariants hold in uncommitted-write-truncated: there is no failure"],
  ["none.json", {}, "cannot read none.json"],
  [
    "1",
    { mutant: ["commit-without-quorum"], out: "README.md/found" },
    "--out: README.md/found cannot be used (part of",
  ],
])("shrink: refuses %s %j, with the reason", async (what, options, reason) => {
  expect(await run(what, options)).toBe(2);
  expect(err).toContain(reason);
  expect(out).toBe("");
});
