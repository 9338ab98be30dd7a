/** A small part of bench/kit/grid.mjs, with this build and with builds whose kit is altered. */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, test } from "vitest";
import { ROOT } from "../../support/project.ts";

const scratch = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-grid-test-"));
afterAll(() => fs.rmSync(scratch, { recursive: true }));

/** A checkout with the grid, whose `simulate` is the given source. That may call `real`. */
function checkoutWith(name: string, simulate: string): string {
  const checkout = path.join(scratch, name);
  for (const part of ["package.json", "bench/arguments.mjs", "bench/kit", "test/testing/search/production-programs.ts"])
    fs.cpSync(path.join(ROOT, part), path.join(checkout, part), { recursive: true });
  fs.symlinkSync(path.join(ROOT, "node_modules"), path.join(checkout, "node_modules"), "junction");
  const write = (file: string, text: string): void => {
    fs.mkdirSync(path.dirname(path.join(checkout, file)), { recursive: true });
    fs.writeFileSync(path.join(checkout, file), text);
  };
  const original = (file: string): string => JSON.stringify(pathToFileURL(path.join(ROOT, file)).href);
  write("dist/cli/main.js", "");
  for (const file of ["dist/recipes/index.js", "dist/core/client/index.js"])
    write(file, `export * from ${original(file)};`);
  const kit = "dist/testing/index.js";
  write(
    kit,
    `export * from ${original(kit)};
    import { simulate as real } from ${original(kit)};
    export const simulate = ${simulate};`,
  );
  return checkout;
}

/** The output has single spaces in place of its columns. */
function grid(checkout: string, ...args: string[]) {
  const script = path.join(checkout, "bench/kit/grid.mjs");
  const { status, stdout, stderr } = spawnSync(process.execPath, [script, ...args], { cwd: ROOT, encoding: "utf8" });
  return { status, stderr, lines: stdout.split("\n").map((line) => line.trim().replace(/ +/g, " ")) };
}

const withoutFaults = checkoutWith(
  "without-faults",
  "(options, body) => real({ ...options, faults: [], runs: 1 }, body)",
);
const withOtherViolation = checkoutWith(
  "with-other-violation",
  `(options) => real(options, (world) => world.reportViolation("another property", "it is violated"))`,
);

test("this build finds two cells and passes a twin, and each column comes from its own build", () => {
  const only = "^ignored-expiry/default|discarded-part";
  const { status, lines } = grid(ROOT, withoutFaults, "--only", only, "--seeds", "2");
  expect(lines).toContain("ignored-expiry/default/2s 2/2 0/2");
  expect(lines).toContain("discarded-part/tick/4s 2/2 0/2");
  expect(lines).toContain("twins: 1, failing in this build: 0");
  const ratio = /CPU time relative to .*: ([\d.]+) \(/.exec(lines.join("\n"))?.[1];
  expect(Number(ratio)).toBeGreaterThan(2);
  expect(status).toBe(0);
});

test("a build that injects no faults is worse", () => {
  const { status, lines } = grid(withoutFaults, ROOT, "--only", "^discarded-part");
  expect(lines).toContain("discarded-part/tick/4s 0/5 5/5 suspect");
  expect(lines).toContain("fresh seeds 0/20 20/20 WORSE");
  expect(status).toBe(1);
});

test("another violation is reported and not counted, and it fails a twin", () => {
  const { status, lines } = grid(withOtherViolation, withoutFaults, "--only", "discarded-part", "--seeds", "1");
  expect(lines).toContain("discarded-part/tick/4s 0/1 0/1");
  expect(lines).toContain("! this build, seed 1: another property: it is violated");
  expect(lines).toContain("cells: 1, suspect: 0, worse: 0, other failures: 1");
  expect(lines).toContain("fails: twin/discarded-part/tick/4s");
  expect(status).toBe(1);
});

test("a worker that ends stops the grid", () => {
  const exiting = checkoutWith("exiting", `() => (console.error("out of memory"), process.exit(1))`);
  const { status, stderr } = grid(withoutFaults, exiting, "--only", "^discarded-part");
  expect(stderr).toContain("a worker ended in discarded-part/tick/4s, seed 1:\nout of memory");
  expect(status).toBe(2);
});

test.each([
  [[], "usage: "],
  [["docs"], "docs is not a built checkout"],
  [[".", "--runs", "5"], "usage: "],
  [[".", "--only", "("], "--only: Invalid regular expression"],
  [[".", "--only", "nothing"], "--only matches no cell or twin"],
  [[".", "--seeds", "0"], '--seeds must be a whole number, 1 or more, not "0"'],
])("the arguments %j are refused", (args, reason) => {
  const { status, stderr } = grid(ROOT, ...args);
  expect(stderr).toContain(reason);
  expect(status).toBe(2);
});
