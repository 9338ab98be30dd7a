/** Ordinary, correct tests that pass on 0.6.0 still pass with the default options. Never edit them: fix the kit instead. */
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { fullTest, sized } from "../support/size.ts";
import { userProject } from "../support/user-project.ts";

const FOLDER = path.join(import.meta.dirname, "fixtures/user-tests");
const ALL = fs.readdirSync(FOLDER).filter((name) => name.endsWith(".test.mjs"));
const FEW = ["timed-fallback-to-default", "timed-leader-within-30-seconds", "timed-lease-outlives-its-job"].map(
  (name) => `${name}.test.mjs`,
);
const { write, node } = userProject();

function outputOf(file, code) {
  write("user.test.mjs", fs.readFileSync(path.join(FOLDER, file), "utf8"));
  return node("node_modules/vitest/vitest.mjs run user.test.mjs --testTimeout 0", code);
}

test.each(sized(FEW, ALL))("%s passes", (name) => expect(outputOf(name, 0)).toContain("1 passed"));

// It passes on 0.6.0 too, but the kit cannot tell it from code that uses up its retries and never recovers.
fullTest("a job that abandons its work without an error fails its final check, and the report has the remedy", () => {
  expect(outputOf("abandons-its-work/timed-lease-valid-for-a-minute.test.mjs", 1)).toContain("With faultPeriod: 3000");
});
