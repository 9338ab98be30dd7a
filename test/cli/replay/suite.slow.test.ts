/** `vivarium replay` with several scenarios, and the last line of one. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { replay } from "../../../cli/replay/command.ts";
import { terminalOf } from "../../../cli/replay/terminal.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-suite-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

const PASSES = { phases: [], calmAt: 600 };
const FAILS = { ...PASSES, clients: [{ steps: [{ at: 100, op: "exists", path: "/<a>", expect: "OK" }] }] };
const withFault = (fault) => ({ ...PASSES, clients: [{}], faults: [{ when: { at: 200 }, fault }] });
const CUT_SHORT = withFault({ kind: "pause", host: "server1", lasts: 30_000 });
const LOSES_DATA = withFault({ kind: "loseDisk", host: "server1", down: 100 });

function folderOf(files) {
  const folder = fs.mkdtempSync(path.join(root, "f"));
  for (const [name, content] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
    fs.writeFileSync(path.join(folder, name), typeof content === "string" ? content : JSON.stringify(content));
  }
  return folder;
}
const fileOf = (content) => path.join(folderOf({ "a.json": content }), "a.json");

async function run(what, options = {}) {
  const [out, err, progress] = [[], [], []];
  const terminal = {
    print: (text) => out.push(text),
    complain: (text) => err.push(text),
    progress: (text) => progress.push(text),
  };
  const code = await replay(what, { mutant: [], ...options }, terminal);
  return { code, out: out.join("\n"), last: out.at(-1)?.trim(), err: err.join("\n"), progress };
}

test("suite: every file runs whatever the others do, and the text, JSON and JUnit agree", async () => {
  const folder = folderOf({ "a.json": "{", "b.json": FAILS, "c/d.json": PASSES, "e.jsonc": LOSES_DATA });
  const junit = path.join(root, "reports", "junit.xml");
  const text = await run(folder, { junit });
  expect(text).toMatchObject({ code: 2, last: "Failed: of 4 scenarios, 2 passed, 1 failed, 1 could not run." });
  expect(text.out).toMatch(/a\.json: Could not run[^]*b\.json: Failed.*\n.*NONODE.*\n.*d\.json: Passed\.\n.*relaxed/);
  expect(fs.readFileSync(junit, "utf8")).toMatch(/tests="4" failures="1" errors="1"[^]*\/&lt;a&gt;/);
  expect(fs.readFileSync(junit, "utf8")).toMatch(/<error [^>]*>Could not run: [^<]+<\/error>/);
  expect(fs.readFileSync(junit, "utf8")).toMatch(
    /d\.json"[^>]*\/>[^]*<system-out>Passed, but some checks were relaxed/,
  );
  expect(JSON.parse((await run(folder, { json: true, junit })).out)).toMatchObject({
    servers: "simulated",
    passed: 2,
    failed: 1,
    errors: 1,
    scenarios: [
      { status: "error" },
      { status: "failed", violation: { invariant: "unexpected result" } },
      { status: "passed", partial: false },
      { status: "passed", partial: true, waivers: [{ excused: expect.any(Array) }] },
    ],
  });
  expect((await run([fileOf(FAILS), fileOf(PASSES)])).code).toBe(1);
});

test("suite: the faults are required of each written scenario, and of each seed of --latencies", async () => {
  const folder = folderOf({ "a.json": PASSES, "b.json": CUT_SHORT });
  const seeds = folderOf({ "a.json": PASSES, "b.json": { ...CUT_SHORT, name: "seed-1" } });
  expect(await run(seeds)).toMatchObject({ code: 0, last: expect.stringContaining("2 scenarios, 1 of them with") });
  expect((await run(seeds, { requireFaults: true })).code).toBe(1);
  expect(await run(folder)).toMatchObject({
    code: 1,
    out: expect.stringContaining("cut short"),
  });
  // The seed decides which one of these cuts has a connection to act on.
  const cuts = [1, 2, 3].map((id) =>
    fileOf(withFault({ kind: "cut", from: "client1", to: `server${id}`, how: "reset" })),
  );
  expect((await run(cuts)).last).toContain("1 passed, 2 failed");
  expect((await run(cuts, { latencies: 20 })).last).toContain("0 passed, 3 failed");
});

test("suite: runs only the modules that are named as scenarios, and names the files that it skips", async () => {
  const { last, err } = await run(
    folderOf({
      "a.scenario.mjs": `export default ${JSON.stringify(PASSES)}`,
      "helper.mjs": "throw 1",
      "report.json": "[]",
    }),
  );
  expect(last).toBe("Passed: 1 scenario.");
  expect(err).toMatch(/helper\.mjs is skipped.*\n.*report\.json is skipped/);
});

test("suite: refuses an empty folder, an option for one run, and a report over a scenario", async () => {
  const file = fileOf(PASSES);
  const refusal = (text) => ({ code: 2, out: "", err: expect.stringContaining(text) });
  expect(await run([file, folderOf({})])).toMatchObject(refusal("has no scenario file"));
  expect(await run([file, "1"], { save: file })).toMatchObject(refusal("--save is for one scenario"));
  expect(await run([file, "apache"], { real: true })).toMatchObject(refusal("write --apache"));
  expect(await run("1", { junit: file })).toMatchObject(refusal("is not a JUnit report"));
  expect(JSON.parse(fs.readFileSync(file, "utf8"))).toEqual(PASSES);
});

test.each([
  [/^Passed\.$/, PASSES],
  [/^Failed: an expectation/, FAILS],
  [/^Passed, but 1 fault did not happen as written/, { ...CUT_SHORT, name: "seed-1" }],
  [/^Failed: 1 fault did not happen as written/, CUT_SHORT],
  [/^Passed, but some checks were relaxed/, LOSES_DATA],
  [/^Failed: a violation of D3 \(/, { ...LOSES_DATA, strict: true }],
])("replay: the last line is the verdict %s", async (verdict, scenario) => {
  expect((await run(fileOf(scenario), { latencies: 1 })).last).toMatch(verdict);
});

test("replay: only --verbose names the waived invariants", async () => {
  expect((await run(fileOf(LOSES_DATA))).out).not.toMatch(/violated|D3/);
  expect((await run(fileOf(LOSES_DATA), { verbose: true })).out).toMatch(/D3 .* was violated and waived/);
});

test("replay: reports progress while it searches a seed, tries latencies and simulates", async () => {
  const { progress } = await run("1", { standalone: true, latencies: 1 });
  expect(progress.join()).toMatch(/searching seed 1 .*run 2.*latencies: 1 of 1.*simulating/);
});

test.each([
  [true, "\r\x1b[Kbusy (3 s so far)\r\x1b[Kdone\n"],
  [false, "busy (3 s so far)\ndone\n"],
])("progress appears after a silence, and a terminal (%s) erases it", (isTTY, expected) => {
  let [written, now] = ["", 0];
  const stream = { isTTY, write: (text) => (written += text) };
  const terminal = terminalOf(stream, stream, () => now);
  for (now of [500, 3000, 3100]) terminal.progress("busy");
  terminal.print("done");
  expect(written).toBe(expected);
});
