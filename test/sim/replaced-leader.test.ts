import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { OwnHistory } from "../../core/zab/learner/own-history.ts";
import { readScenario } from "../../sim/index.ts";
import { returning, violationWith } from "../support/planted-bugs.ts";

test("an observer with an interrupted DIFF of a later epoch waits before it follows a replaced leader", () => {
  const given = readScenario(readFileSync(new URL("replaced-leader.json", import.meta.url), "utf8"));
  expect(violationWith(returning(OwnHistory, "whyDoubted", undefined), given)).toMatchObject({ invariant: "H6" });
});
