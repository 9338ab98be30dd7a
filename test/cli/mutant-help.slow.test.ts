import { expect, test } from "vitest";
import { MUTANTS } from "../../core/mutants.ts";
import { runVivarium } from "../support/launch.ts";

test.each(["explore", "replay", "shrink"])("%s --mutant help describes each planted bug, and exits with 0", (name) => {
  const { status, stdout, stderr } = runVivarium([name, "--mutant", "help"]);
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  const rows = stdout
    .trimEnd()
    .split("\n")
    .map((line) => line.split(/ {2,}/));
  expect(rows).toEqual(MUTANTS.map((mutant) => [mutant.name, mutant.what]));
});
