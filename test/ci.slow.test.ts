/** The scripts in .ci, with a table of stages that take no time. */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "./support/project.ts";

const VITEST_OUTPUT = [
  ...Array.from({ length: 12 }, (_, i) => ` ✓ |slow| test/${i + 1}.test.ts (2 tests | 1 skipped) ${i + 1}000ms`),
  "      Tests  12 passed | 12 skipped (24)",
].join("\n");

function ci(line: string, { failing = "", lane = "real" } = {}) {
  const root = fs.mkdtempSync(path.join(tmpdir(), "vivarium-ci-test-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  fs.cpSync(path.join(ROOT, ".ci"), path.join(root, ".ci"), { recursive: true });
  fs.writeFileSync(path.join(root, "output"), `${VITEST_OUTPUT}\n`);
  const rows = [
    "install setup one 9 -       true",
    "build   need  -   9 install true",
    "slow    first one 9 build   cat output",
    "explore spare two 9 build   echo seeds $(size 3 20), CI_FULL=${CI_FULL:-0}",
    `chaos ${lane} two 9 build   true`,
  ].map((row) => (row.startsWith(`${failing} `) ? `${row}; echo the reason; exit 3` : row));
  fs.writeFileSync(path.join(root, ".ci/stages"), `STAGES="\n${rows.join("\n")}\n"\n`);
  const { CI_FULL: _, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync("bash", line.split(" "), { cwd: root, env, encoding: "utf8" });
  const stages = stdout.match(/(?<=^=== )\w+(?=: (passed|FAILED))/gm) ?? [];
  return { status, stdout, stderr, stages, last: stdout.trimEnd().split("\n").at(-1) };
}

test.each([
  [".ci/run", "seeds 3, CI_FULL=0"],
  [".ci/full", "seeds 20, CI_FULL=1"],
  [".ci/run --long", "seeds 200, CI_FULL=1"],
])("%s runs every stage, with %s", (line, size) => {
  const { status, stdout, stages, last } = ci(line);
  expect([status, stages, last]).toEqual([0, ["install", "slow", "chaos", "explore"], "15 passed, 0 failed"]);
  expect(stdout).toContain(`\n${size}\n`);
});

test("CI ends with the time of each stage and its ten slowest test files", () => {
  const times = ci(".ci/run").stdout.split("=== The time of each stage")[1]!;
  expect(times.match(/(?<=^ +\d+ +\d+ {2}).+/gm)?.toSorted()).toEqual([
    "chaos",
    "explore",
    "in all",
    "install",
    "slow",
  ]);
  const files = [...times.matchAll(/^ +([\d.]+) +(test\/.*)/gm)].map(([, seconds, file]) => `${seconds} ${file}`);
  expect(files).toEqual([12, 11, 10, 9, 8, 7, 6, 5, 4, 3].map((n) => `${n}.0 test/${n}.test.ts`));
});

test.each(["install", "slow", "explore", "chaos"])(
  "CI fails if the stage %s does, and repeats its output at the end",
  (failing) => {
    const { status, stdout, last } = ci(".ci/run", { failing });
    expect([status, last]).toEqual([1, expect.stringMatching(/^\d+ passed, 1 failed$/)]);
    expect(stdout.split(`=== ${failing} failed:`)[1]).toContain("the reason");
  },
);

test("named stages and parts run once, after what they need", () => {
  expect(ci(".ci/full two chaos").stages).toEqual(["install", "build", "explore", "chaos"]);
  expect(ci(".ci/run two", { failing: "build" })).toMatchObject({ status: 1, stages: ["install", "build"] });
});

test("CI runs and counts a stage in the second lane of low priority", () => {
  expect(ci(".ci/run", { lane: "spare2", failing: "chaos" }).last).toBe("14 passed, 1 failed");
});

test("CI refuses a table with a stage in an unknown lane, which would never run", () => {
  expect(ci(".ci/run", { lane: "raal" })).toMatchObject({ status: 2, stderr: ".ci/stages: unknown lane of chaos\n" });
});

test("the table has every released stage, each in a part, or the parts would not add up to .ci/full", () => {
  const { stderr } = spawnSync("bash", [".ci/full", "list"], { cwd: ROOT, encoding: "utf8" });
  const inParts = stderr.match(/(?<=^ {2})[a-z]+(?= +(tests|peers|campaigns|tools|platforms) )/gm);
  const released = `install test packages slow interop package versions bench failover chaos differential fuzz explore
    seeds damage recipes agreement hashes check api workflow`;
  expect(inParts).toEqual(expect.arrayContaining(released.split(/\s+/)));
  expect(stderr.match(/(?<=^ {2})[a-z]+/gm)!.filter((name) => !inParts!.includes(name))).toEqual(["build"]);
});

test.each(["slwo", "-", "spare"])("CI refuses the name %s before any stage runs, and lists the stages", (name) => {
  const { status, stages, stderr } = ci(`.ci/full slow ${name}`);
  expect([status, stages]).toEqual([2, []]);
  expect(stderr).toMatch(new RegExp(`^There is no stage or part "${name}"[^]*\n +explore +two +echo seeds 20`));
});
