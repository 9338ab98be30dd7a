/** `vivarium check`: its output, streams and exit codes. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { runVivarium } from "../support/launch.ts";
import { COMMAND } from "../support/project.ts";

const place = mkdtempSync(path.join(tmpdir(), "vivarium-check-"));
afterAll(() => rmSync(place, { recursive: true }));

const RIGHT = `{"process": "ann", "called": 1, "returned": 4, "input": {"f": "write", "value": 7}, "order": 1}
{"process": "bob", "called": 2, "returned": 3, "input": {"f": "read"}, "output": 7, "order": 1}
`;
const WRONG = RIGHT.replace(`"output": 7`, `"output": 8`);

/** The exit code, and what was printed on either stream, errors marked with `!`. */
function check(text: string, ...options: readonly string[]): [code: number | null, out: string] {
  const file = path.join(place, "history");
  writeFileSync(file, text);
  const { status, stdout, stderr } = runVivarium(["check", ...options, "history"], { cwd: place });
  return [status, `${stdout}${stderr && `! ${stderr}`}`.trimEnd()];
}

test("check: exits with 0 if linearizable, and otherwise with 1 and an explanation", () => {
  expect(check(RIGHT)).toEqual([0, "linearizable (2 operations, model register)"]);
  expect(check(WRONG)).toEqual([
    1,
    `not linearizable (2 operations, model register)

No order of the operations explains this answer:
  process bob: read → 8 (called at 2, answered at 3)
At the beginning it holds null.
None of these concurrent operations makes it possible:
  process ann: write 7 (called at 1, answered at 4)`,
  ]);
});

test("check: exits with 2 for an invalid file or command line, and names the position", () => {
  expect(check(RIGHT.slice(0, -30))).toEqual([
    2,
    "! vivarium check: history: line 2, column 68: the file ends inside text that began on line 2",
  ]);
  expect(check(RIGHT.replaceAll("read", "raed"))).toEqual([
    2,
    '! vivarium check: history: line 2: a register knows read, write and cas, not "raed"',
  ]);
  expect(check(RIGHT.replace("bob", "ann"))[1]).toMatch(
    /line 2: process ann called at 2, while it waited for an answer that came at 4/,
  );
  expect(check(RIGHT.replaceAll("write", "fly"))[1]).toMatch(
    /no model for line 1, {"f":"fly","value":7}; there are register/,
  );
  expect(check(`{"model": "stack"}\n${RIGHT}`)[1]).toMatch(/no model for stack; there are register/);
  expect(check(`{"model": "constructor"}\n${RIGHT}`)[0]).toBe(2);
  expect(check(RIGHT, "--model", "stack")[1]).toMatch(/'stack' is invalid. Allowed choices are register/);
  expect(check(RIGHT, "--steps", "0")[1]).toMatch(/whole number of at least 1/);
  const missing = runVivarium(["check", "nowhere.edn"], { cwd: place });
  expect([missing.status, missing.stderr]).toEqual([2, expect.stringMatching(/nowhere.edn: cannot be read: ENOENT/)]);
});

test("check: exits with 2 if it would check nothing", () => {
  const pending = `{"process": "ann", "called": 1, "input": {"f": "write", "value": 7}}`;
  expect(check(pending)).toEqual([
    2,
    "! vivarium check: history: no operation in it returned, so there is nothing to check",
  ]);
  expect(check(pending, "--to", "edn")[0]).toBe(0);
  expect(check(WRONG, "--claimed", "--to", "json")).toEqual([2, expect.stringContaining("cannot be used with")]);
});

test("check: exits with 3 if undecided within the step limit", () => {
  const writes = Array.from(
    { length: 24 },
    (_, i) => `{"process": ${i}, "called": 0, "returned": 9, "input": {"f": "write", "value": ${i}}}`,
  );
  const read = `{"process": 99, "called": 0, "returned": 9, "input": {"f": "read"}, "output": 99}`;
  const [code, out] = check([...writes, read].join("\n"), "--steps", "20000");
  expect([code, out]).toEqual([
    3,
    expect.stringMatching(/^undecided after 2\d{4} steps \(25 operations, model register\); --steps allows more$/),
  ]);
});

test("check --claimed: verifies the linearization order recorded in the history", () => {
  expect(check(RIGHT, "--claimed")).toEqual([0, "linearizable (2 operations, model register)"]);
  expect(check(RIGHT.replace(`"order": 1}\n{`, `"order": 2}\n{`), "--claimed")[1]).toMatch(
    /The claimed order has no place for\n {2}process bob: read → 7/,
  );
  expect(check(RIGHT.replace(`, "order": 1`, ""), "--claimed")[1]).toMatch(
    /line 1: it was answered, and the history does not say where it belongs/,
  );
});

test("check --to: converts a history between JSON and EDN, and the output can be checked again", () => {
  const [, edn] = check(RIGHT, "--to", "edn");
  expect(edn.split("\n")[0]).toBe("{:process 0, :type :invoke, :f :write, :value 7, :index 0, :time 1}");
  expect(check(edn)[0]).toBe(0);
  expect(check(edn, "--to", "json")[1].split("\n")[0]).toBe('{"model":"register"}');
  expect(execFileSync(process.execPath, [COMMAND, "check", "-"], { input: edn, encoding: "utf8" })).toMatch(
    /^linearizable/,
  );
});

test("check --to: a violation survives the conversion to the other format", () => {
  const refused = `{"process": 1, "called": 1, "returned": 2, "input": {"f": "write", "value": 1}}
{"process": 1, "called": 3, "returned": 4, "input": {"f": "cas", "value": [1, 2]}, "output": false}`;
  const [, edn] = check(refused, "--to", "edn");
  expect([check(refused)[0], check(edn)[0]]).toEqual([1, 1]);
});

test("check: exits quietly when the reader closes the pipe", () => {
  writeFileSync(path.join(place, "history"), RIGHT);
  const command = `"${process.execPath}" "${COMMAND}" check history --to json; echo "exit code $?" >&2`;
  const { stderr } = spawnSync(`{ ${command}; } | true`, { cwd: place, encoding: "utf8", shell: "sh" });
  expect(stderr).toBe("exit code 0\n");
});

test("check: --initial gives the first state, as JSON or in a file", () => {
  writeFileSync(path.join(place, "state"), "\uFEFF8 // at the start\r\n");
  expect(["8", "@state", "9"].map((initial) => check(WRONG, "--initial", initial)[0])).toEqual([0, 0, 1]);
  for (const initial of ["", "{", "@missing"])
    expect(check(WRONG, "--initial", initial)).toEqual([2, expect.stringContaining("--initial: ")]);
});
