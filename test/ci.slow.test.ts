/** The scripts in .ci, with a table of stages that take no time. */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { ROOT } from "./support/project.ts";

const VITEST_OUTPUT = [
  ...Array.from({ length: 12 }, (_, i) => ` ✓ |slow| test/${i + 1}.test.ts (2 tests | 1 skipped) ${i + 1}000ms`),
  "      Tests  12 passed | 12 skipped (24)",
].join("\n");

function ci(line: string, { failing = "", lane = "real", overlap = false } = {}) {
  const root = fs.mkdtempSync(path.join(tmpdir(), "vivarium-ci-test-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  fs.cpSync(path.join(ROOT, ".ci"), path.join(root, ".ci"), { recursive: true });
  fs.writeFileSync(path.join(root, "output"), `${VITEST_OUTPUT}\n`);
  const rows = [
    "install  tests -   setup 9 -        mkdir node_modules",
    "packages peers -   setup 9 -        true",
    "build    -     -   setup 9 install  true",
    "slow-1   tests one real  9 install  cat output",
    `explore  other two spare 9 build    ${overlap ? "until [ -e begun ]; do sleep 0.05; done; " : ""}echo seeds $(size 3 20), CI_FULL=\${CI_FULL:-0}, priority \\$(nice)`,
    `chaos    other two ${lane} 9 packages touch begun`,
    "slow-2   tests end real  9 build    cat output output",
  ].map((row) => (row.startsWith(`${failing} `) ? `${row}; echo the reason; exit 3` : row));
  fs.writeFileSync(path.join(root, ".ci/stages"), `STAGES="\n${rows.join("\n")}\n"\n`);
  const { CI_FULL: _, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync("bash", line.split(" "), { cwd: root, env, encoding: "utf8" });
  const stages = stdout.match(/(?<=^=== )[\w-]+(?=: (passed|FAILED))/gm) ?? [];
  return { status, stdout, stderr, stages, last: stdout.trimEnd().split("\n").at(-1) };
}

test.each([
  [".ci/run", "seeds 3, CI_FULL=0"],
  [".ci/full", "seeds 20, CI_FULL=1"],
  [".ci/run --long", "seeds 200, CI_FULL=1"],
])("%s runs every stage, with %s", (line, size) => {
  const { status, stdout, stages, last } = ci(line);
  expect(stages.slice(0, 2).toSorted()).toEqual(["install", "packages"]);
  expect(stages.slice(2)).toEqual(["slow-1", "build", "chaos", "explore", "slow-2"]);
  // `slow-2` has two summaries of 12 tests.
  expect([status, last]).toEqual([0, "41 passed, 0 failed"]);
  expect(stdout).toContain(`\n${size}, priority`);
});

test("a spare stage runs beside the real stages of its part, at the lowest priority", () => {
  const { status, stdout } = ci(".ci/run two", { overlap: true });
  expect([status, stdout]).toEqual([0, expect.stringContaining(", priority 19\n")]);
});

test("CI ends with the time of each stage, of its ten slowest test files, and of each part", () => {
  const [times, parts] = ci(".ci/run one two")
    .stdout.split(/=== The (?:time of each stage|seconds of each part)/)
    .slice(1);
  const stages = ["build", "chaos", "explore", "in all", "install", "packages", "slow-1"];
  expect(times.match(/(?<=^ +\d+ +\d+ {2}).+/gm)?.toSorted()).toEqual(stages);
  expect(parts.match(/(?<=^ +\d+ {2}).+/gm)).toEqual(["one", "two"]);
  const files = [...times.matchAll(/^ +([\d.]+) +(test\/.*)/gm)].map(([, seconds, file]) => `${seconds} ${file}`);
  expect(files).toEqual([12, 11, 10, 9, 8, 7, 6, 5, 4, 3].map((n) => `${n}.0 test/${n}.test.ts`));
});

test.each(["install", "packages", "build", "slow-1", "explore", "chaos"])(
  "CI fails if the stage %s does, and repeats its output at the end",
  (failing) => {
    const { status, stdout, last } = ci(".ci/run", { failing });
    expect([status, last]).toEqual([1, expect.stringMatching(/^\d+ passed, 1 failed$/)]);
    expect(stdout.split(`=== ${failing} failed:`)[1]).toContain("the reason");
  },
);

test("named parts, stages and topics run once, after what they need", () => {
  expect(ci(".ci/full two chaos").stages).toEqual(["install", "build", "packages", "chaos", "explore"]);
  expect(ci(".ci/run other two").stages).toEqual(["install", "build", "explore", "packages", "chaos"]);
  expect(ci(".ci/run slow").stages).toEqual(["install", "slow-1", "build", "slow-2"]);
  expect(ci(".ci/run two", { failing: "build" })).toMatchObject({ status: 1, stages: ["install", "build"] });
});

test("CI runs and counts each of several spare stages, and goes on after a failure", () => {
  expect(ci(".ci/run", { lane: "spare", failing: "chaos" }).last).toBe("40 passed, 1 failed");
});

test.each([".ci/run", ".ci/run one two end"])(
  "%s waits for an early stage, shows it and counts its failure",
  (line) => {
    const { stages, last } = ci(line, { lane: "early", failing: "chaos" });
    expect([stages.slice(-3), last]).toEqual([["explore", "chaos", "slow-2"], "40 passed, 1 failed"]);
  },
);

test.each(["raal", "setup"])("CI refuses a table with a stage of a part in the lane %s", (lane) => {
  expect(ci(".ci/run", { lane })).toMatchObject({ status: 2, stderr: ".ci/stages: wrong lane or no part for chaos\n" });
});

/** The name, topic and part of each stage in the real table. */
function tableOf(script: string): string[][] {
  const env = { ...process.env, CI_FULL: "0" };
  const { stderr } = spawnSync("bash", [script, "list"], { cwd: ROOT, env, encoding: "utf8" });
  return stderr.match(/(?<=^ {2})[a-z].*/gm)!.map((row) => row.split(/ +/, 3));
}

test("the table has every released name of a stage or a part", () => {
  const names = tableOf(".ci/full").flatMap(([name, topic]) => [name.replace(/-\d$/, ""), topic]);
  const released = `install test packages slow simulated interop package versions bench failover chaos differential fuzz explore
    seeds damage recipes agreement hashes check api workflow tests peers campaigns tools platforms`;
  expect(names).toEqual(expect.arrayContaining(released.split(/\s+/)));
});

test.each([
  [".ci/run", false],
  [".ci/full", true],
])("the workflow has a job for each part of %s, and only the setup is in no part", (script, full) => {
  const { matrix } = parse(fs.readFileSync(path.join(ROOT, ".github/workflows/ci.yml"), "utf8")).jobs.ci.strategy;
  const jobs = matrix.part.filter((part) => !matrix.exclude.some((job) => job.part === part && job.full === full));
  const table = tableOf(script);
  expect([...new Set(table.map(([, , part]) => part))]).toEqual(["-", ...jobs]);
  expect(table.filter(([, , part]) => part === "-").map(([name]) => name)).toEqual(["install", "packages", "build"]);
});

test.each(["slwo", "-", "spare"])("CI refuses the name %s before any stage runs, and lists the stages", (name) => {
  const { status, stages, stderr } = ci(`.ci/full slow ${name}`);
  expect([status, stages]).toEqual([2, []]);
  expect(stderr).toMatch(new RegExp(`^There is no stage or part "${name}"[^]*\n +explore +other +two +echo seeds 20`));
});
