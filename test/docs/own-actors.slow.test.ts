/** Runs the example in the doc comment of `Simulator`, and the test of examples/primary-backup. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../support/project.ts";
import { blocksOf } from "./blocks.ts";

test("the example of Simulator prints what its comment says", () => {
  const source = readFileSync(join(ROOT, "sim/faults/simulator.ts"), "utf8");
  const [{ text }] = blocksOf(source.replace(/^ \* ?/gm, ""));
  const output = execFileSync(process.execPath, ["--input-type=module"], { cwd: ROOT, input: text, encoding: "utf8" });
  expect(output.trimEnd()).toBe(text.split("// ").at(-1));
});

test("the primary and backup lose a write only without the sync", () => {
  const file = join(ROOT, "examples/primary-backup/simulated.test.js");
  expect(execFileSync(process.execPath, ["--test-reporter=tap", file], { encoding: "utf8" })).toMatch(
    /No order of the operations[^]*backup loses power[^]*pass 2/,
  );
});
