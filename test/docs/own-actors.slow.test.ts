/** Runs the example in the doc comment of `Simulator`. */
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
