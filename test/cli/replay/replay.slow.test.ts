/** `vivarium replay`: its inputs, output and exit codes. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { afterAll, beforeEach, expect, test } from "vitest";
import { shellQuote } from "../../../core/base/printable.ts";
import { findOrder, readHistory, zookeeper } from "../../../check/index.ts";
import type { History, ZooKeeperInput, ZooKeeperOutput } from "../../../check/index.ts";
import { replay } from "../../../cli/replay/command.ts";
import type { ReplayOptions } from "../../../cli/replay/options.ts";
import { walk } from "../../../cli/replay/steps.ts";
import { runNamedScenario } from "../../../scenarios/catalogue.ts";
import { drawProcedure } from "../../../sim/explore/draw-procedure.ts";
import { drawScenario } from "../../../sim/explore/draw-scenario.ts";
import { readScenario, writeScenario } from "../../../sim/scenario/file.ts";
import { scenario } from "../../../sim/scenario/scenario.ts";

const directory = mkdtempSync(path.join(tmpdir(), "vivarium-replay-"));
const file = path.join(directory, "failure.json");
let out: string;
let err: string;

beforeEach(() => {
  [out, err] = ["", ""];
});
afterAll(() => rmSync(directory, { recursive: true }));

function run(what: string, options: Partial<ReplayOptions> = {}): Promise<number> {
  const terminal = {
    print: (text: string) => void (out += `${text}\n`),
    complain: (text: string) => void (err += text),
  };
  return replay(what, { mutant: [], ...options }, terminal);
}

test("replay: prints the timeline of a built-in scenario, which passes", async () => {
  expect(await run("uncommitted-write-truncated")).toBe(0);
  expect(out).toMatch(/^uncommitted-write-truncated: 3 servers, 2 clients, 1 fault\.\n/);
  expect(out).toContain("All invariants held");
});

test("replay: a written scenario fails if a fault never struck, unless that is optional", async () => {
  const fault = { kind: "crash", host: "leader", down: 100 };
  const faults = [{ at: 500 }, { host: "server1", fact: "adopted", nth: 99 }].map((when) => ({ when, fault }));
  writeFileSync(file, JSON.stringify({ faults }));
  expect(await run(file)).toBe(1);
  expect(out).toMatch(
    /never triggered: as server1 reports "adopted" for the 99th time[^]*"optional": true.*\nFailed: 1 fault did not happen as written\.\n$/,
  );
  const named = () => runNamedScenario({ scenario: readScenario(readFileSync(file, "utf8")), shows: [] }).missing;
  expect(named()).toContain("for the 99th time");
  writeFileSync(file, JSON.stringify({ faults: faults.slice(0, 1) }));
  expect([await run(file, { requireFaults: true }), named()]).toEqual([0, undefined]);
  writeFileSync(file, JSON.stringify({ faults: [faults[0], { ...faults[1], optional: true }] }));
  expect(await run(file)).toBe(0);
});

const RECORD = { build: "", mutants: [], violation: { invariant: "Q1", what: "", at: 1 }, hash: "", scenarioHash: "" };

test.each([
  ["a saved seed", { name: drawScenario(5).name }],
  ["a saved standalone seed", { name: "standalone-seed-5" }],
  ["a shrunk seed", { name: "q1-seed-5" }],
  ["a recorded failure", { failure: RECORD }],
  ["a recorded failure of version 1", { about: "Breaks Q1: a commit lacks a quorum." }],
])("replay: the faults of %s are required only with --require-faults", async (_, fields) => {
  const faults = [{ when: { at: 200 }, fault: { kind: "pause", host: "server1", lasts: 30_000 } }];
  writeFileSync(file, JSON.stringify({ ...fields, phases: [], calmAt: 600, faults }));
  expect(await run(file)).toBe(0);
  expect(out).toMatch(/\nThis run is no test of the whole scenario\. .*\nPassed, but 1 fault .*\n$/);
  expect(await run(file, { requireFaults: true })).toBe(1);
});

test("replay: a planted bug gives exit code 1, and the verdict states the invariant", async () => {
  expect(await run("uncommitted-write-truncated", { mutant: ["diff-when-absent"] })).toBe(1);
  expect(out).toMatch(/\nI6 \(total order\) is violated: .*\nInvariant: /);
});

test("replay: given the saved run of a user's test, says to rerun that test with VIVARIUM_REPLAY", async () => {
  writeFileSync(file, '{\n  "test": "one at a time",\n  "property": "ann fails",\n  "seed": 1,\n  "faults": []\n}\n');
  expect(await run(file)).toBe(2);
  expect(err).toContain(`set VIVARIUM_REPLAY=${shellQuote(file)} and run that test`);
});

test("replay: a seed gives the same run as in explore, and so does its saved file", async () => {
  rmSync(file, { force: true });
  expect(await run("5", { servers: [3, 3], only: ["crash"], save: file, verbose: true })).toBe(0);
  const drawn = drawScenario(5, { servers: 3, only: ["crash"] });
  expect(readScenario(readFileSync(file, "utf8"))).toEqual({ ...drawn, failFast: true });
  const first = out;
  out = "";
  expect(await run(file, { verbose: true })).toBe(0);
  expect(out).toBe(first);
});

test("replay: prints every event or packet on request, filtered by host and time", async () => {
  await run("uncommitted-write-truncated", { packets: true, only: ["server2"], from: 0.4, until: 1 });
  expect(out).toContain("server2 -> server1  LEADERINFO epoch 2");
  expect(out).not.toMatch(/server3 -> server1 /);
  out = "";
  await run("uncommitted-write-truncated", { transcript: true, until: 0.01 });
  expect(out).toMatch(/^ +0 +0\.000000 {2}client1/m);
});

test("replay --history: writes the clients' history for vivarium check or Jepsen's tools", async () => {
  const history = path.join(directory, "history.json");
  await run("uncommitted-write-truncated", { history });
  const recorded = readHistory(readFileSync(history, "utf8"));
  expect(recorded).toMatchObject({ model: "zookeeper", pipelined: true });
  expect(findOrder(recorded as History<ZooKeeperInput, ZooKeeperOutput>, zookeeper).kind).toBe("linearizable");
  const edn = path.join(directory, "history.edn");
  await run("uncommitted-write-truncated", { history: edn });
  expect(readHistory(readFileSync(edn, "utf8")).operations.length).toBe(recorded.operations.length);
});

test.each<[string, Partial<ReplayOptions>, string]>([
  ["uncomitted-write-truncated", {}, "is it uncommitted-write-truncated?"],
  ["1.5", {}, "is not a seed (a whole number), a file or a scenario name (vivarium scenarios lists them)"],
  ["99999999999999999999", {}, "is too large for a seed"],
  ["none.json", {}, "cannot read none.json: ENOENT"],
  ["1", { mutant: ["diff-wen-absent"] }, "unknown planted bug diff-wen-absent; is it diff-when-absent?"],
  ["1", { only: ["crush"] }, '--only: "crush" is neither a host, like server1, nor one of crash'],
  ["two-leaders", { only: ["server9"] }, "--only: there is no server9; there are server1"],
  ["two-leaders", { servers: [5, 5] }, "--servers, --set and fault kinds in --only apply to seeds"],
  ["two-leaders", { only: ["crash"] }, "two-leaders defines its own"],
  ["two-leaders", { slower: 2 }, "--slower is for --real"],
  ["two-leaders", { keep: true }, "--keep is for --real"],
  ["two-leaders", { from: 9, until: 2 }, "--from 9 comes after --until 2"],
  ["two-leaders", { save: "/no/such/place.json" }, "cannot write /no/such/place.json"],
])("replay: refuses %s %j, with the reason", async (what, options, reason) => {
  expect(await run(what, options)).toBe(2);
  expect(err).toContain(reason);
  expect(out).toBe("");
});

test("replay: an error in a scenario file names the file", async () => {
  writeFileSync(file, '{"faults": [{"when": {"at": 5}, "fault": {"kind": "crush"}}]');
  expect(await run(file)).toBe(2);
  expect(err).toContain(`${file}: this is not JSON`);
  writeFileSync(file, '{"faults": [{"when": {"at": 5}, "fault": {"kind": "crush"}}]}');
  expect(await run(file)).toBe(2);
  expect(err).toContain(`${file}: faults.0.fault.kind: expected a kind of fault: crash`);
});

test("replay --step: Enter shows one line, a number N lines, q quits; state changes are shown", async () => {
  const stops = ["one", "two", "three", "four", "five"].map((each, at) => ({ at, text: each }));
  const [input, output] = [new PassThrough(), new PassThrough()];
  input.end("\n2\nwhat\nq\n");
  await walk(stops, (at) => (at < 3 ? ["looking"] : ["leading"]), input, output);
  output.end();
  const shown = (await text(output)).split("\n");
  expect(shown.map((line) => line.trim())).toEqual([
    "one",
    "| looking",
    "two",
    "three",
    "four",
    "| leading",
    "enter: next, a number: so many, q: end",
    "",
  ]);
});

test("replay --save keeps the planted bug of a run that passes, in a file that it may replace", async () => {
  rmSync(file, { force: true });
  for (const _ of [1, 2])
    expect(await run("leader-crashes-before-reply", { mutant: ["diff-when-absent"], save: file })).toBe(0);
  expect(out + err).not.toMatch(/copy|kept/);
  out = "";
  expect([await run(file), out]).toEqual([0, expect.stringContaining("planted bug diff-when-absent")]);
  writeFileSync(file, readFileSync(file, "utf8").replace("diff-when-absent", "no-such-bug"));
  expect([await run(file), err]).toEqual([2, expect.stringContaining("mutants.0")]);
});

test("replay of a saved failure says whether it reproduced, and why the run differs if it does", async () => {
  rmSync(file, { force: true });
  await run("power-loss-at-current-epoch-write", { mutant: ["epoch-before-log"], save: file });
  const saved = readFileSync(file, "utf8");
  const again = async (content: string, options: Partial<ReplayOptions> = {}) => {
    writeFileSync(file, content);
    [out, err] = ["", ""];
    return `${await run(file, options)} ${out}${err}`;
  };
  expect(await again(`// mine\n${saved.replace(/\}\n$/, ", /* end */ }")}`)).toMatch(
    /^1 .*failure reproduced: D2.*is identical/s,
  );
  expect(await again(saved, { mutant: false })).toMatch(
    /^0 .*NOT reproduce.*\): the planted bug is none, recorded with epoch-before-log\.\n.*--latencies/s,
  );
  expect(await again(saved.replace("/kept/too", "/kept/two"))).toContain("): the scenario or its seed was changed.");
  const stale = saved.replace('"hash": "', '"hash": "0');
  expect(await again(stale)).toContain("code has changed");
  expect(await again(stale.replace(/"build": ".*"/, '"build": "0.0.1+a"'))).toContain("recorded with 0.0.1+a");
  expect(await again(saved.replace('"version": 3', '"version": 4'))).toMatch(/^2 .*needs a newer Vivarium/);
  expect(await again(saved, { html: file })).toMatch(/^2 .*is not an HTML page/s);
  expect(readFileSync(file, "utf8")).toBe(saved);
  // The step fails under the seeds with which the client connects to server1.
  const faults = [{ when: { at: 299 }, fault: { kind: "pause", host: "server1", lasts: 2000 } }];
  const clients = [{ steps: [{ at: 300, op: "exists", path: "/", expect: "OK" }] }];
  expect(await again(JSON.stringify({ faults, clients, phases: [] }), { latencies: 30 })).toMatch(
    /^1 .*passes with its own seed 1; this is seed \d/s,
  );
  expect(await again(saved, { latencies: 1 })).toMatch(/^1 (?!.*passes with)/s);
});

test("replay of a version 1 failure file exits with 0, and suggests the missing --mutant flag", async () => {
  writeFileSync(file, '{ "about": "Breaks Q1 with --mutant commit-without-quorum: server2 committed 1:1" }');
  expect(await run(file)).toBe(0);
  expect(out).toMatch(/did NOT reproduce: Q1.*add --mutant commit-without-quorum/s);
});

test("replay reads a scenario file in UTF-16, as PowerShell's redirection writes it", async () => {
  writeFileSync(file, '\uFEFF{ "name": "café" }', "utf16le");
  expect(await run(file)).toBe(0);
  expect(out).toMatch(/^café: /);
});

test("replay accepts a run's HTML page, with its planted bug, and refuses a page without a scenario", async () => {
  const html = path.join(directory, "run.html");
  expect(await run("uncommitted-write-truncated", { mutant: ["diff-when-absent"], html })).toBe(1);
  expect(await run(html)).toBe(1);
  expect(out).toContain("The recorded failure reproduced: I6 (total order).\nThe run is identical to the recorded one");
  const page = readFileSync(html, "utf8");
  writeFileSync(html, page.replace('"experiment":', '"other":'));
  expect(await run(html)).toBe(2);
  expect(err).toContain("this page has no scenario");
  writeFileSync(html, page.slice(0, 1000));
  expect(await run(html)).toBe(2);
  expect(err).toContain("this is not a run page, or it is cut off");
});

test("replay --strict fails on data loss that the faults would excuse, and so does the saved failure", async () => {
  const faults = [{ when: { at: 500 }, fault: { kind: "loseDisk", host: "leader", down: 100 } }];
  writeFileSync(file, JSON.stringify({ faults }));
  expect(await run(file)).toBe(0);
  expect(out).not.toContain("All invariants held");
  expect(await run(file, { strict: true, save: file })).toBe(1);
  expect(await run(file)).toBe(1);
  expect(out).toContain("The recorded failure reproduced");
});

test("the verdict of a procedure, or of a run that loses commits, says that it skips the clients' results", async () => {
  const faults = [{ when: { at: 500 }, fault: { kind: "loseDisk", host: "servers", down: 100 } }];
  const lastLineOf = async (given): Promise<string> => {
    writeFileSync(file, writeScenario(scenario(given)));
    expect(await run(file)).toBe(0);
    return out.trimEnd().split("\n").at(-1);
  };
  expect(await lastLineOf({ faults })).toMatch(
    /^Passed, but .* did not check the clients' results after a loss of data/,
  );
  expect(await lastLineOf(drawProcedure(7))).toMatch(/^Passed, but the run did not check the clients' results, apart/);
  expect(out).not.toContain("All invariants held");
  expect(await lastLineOf({ standalone: true, voters: 1 })).toBe("Passed.");
});

test("replay warns of a duplicate key in a scenario file", async () => {
  writeFileSync(file, '{ "clients": [{ "pipeline": 1 }, { "pipeline": 2 }],\n "clients": [] }');
  expect(await run(file)).toBe(0);
  expect(err).toBe(`${file}: warning: line 2: "clients" is repeated, so its earlier value is ignored`);
});
