/** Simulated clients of a deposed leader, in scenario files and in generated runs. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { drawDeposedLeader } from "../../../sim/explore/draw-deposed-leader.ts";
import { readScenario, runScenario } from "../../../sim/index.ts";

const read = (name) => readScenario(readFileSync(new URL(`fixtures/${name}.json`, import.meta.url), "utf8"));
const violationOf = (scenario, ...bugs) => runScenario(scenario, { mutants: new Set(bugs) }).violation;

test.each([
  ["sync-at-deposed-leader", "sync-not-confirmed"],
  ["sync-at-observer-of-deposed-leader", "sync-not-confirmed"],
  ["sync-in-local-session", "sync-not-confirmed"],
  ["sync-with-late-ping-answers", "sync-not-confirmed"],
  ["new-session-at-deposed-leader", "refusal-not-confirmed"],
])("%s passes, and fails with the planted bug %s", (name, bug) => {
  expect(violationOf(read(name))).toBeUndefined();
  expect(violationOf(read(name), bug)).toBeDefined();
});

test.each([
  "sync-before-own-write",
  "sync-needs-no-disk",
  "expired-session-at-learner-of-deposed-leader",
  "resume-with-slow-voters",
  "expiry-during-resume",
])("%s passes", (name) => {
  expect(violationOf(read(name))).toBeUndefined();
});

test("an unconfirmed answer to a learner is a wrong step, even while the leader has no successor (Z1)", () => {
  expect(violationOf(read("sync-before-own-write"), "sync-not-confirmed")?.invariant).toBe("Z1");
});

const GENERATED = Array.from({ length: 40 }, (_, i) => drawDeposedLeader(i + 1, {}));

/** The voter with the highest id is the deposed leader. */
test.each([
  ["its follower", (id, voters) => id < voters],
  ["the deposed leader", (id, voters) => id === voters],
  ["its observer", (id, voters) => id > voters],
])("generated runs reach a stale sync at %s", (_, isMeant) => {
  const isStale = (scenario) => {
    const [writer, , ...readers] = scenario.clients;
    const meant = readers.filter(({ steps }) => isMeant(Number(steps[0].to.at(-1)), scenario.voters));
    const found = meant.length > 0 && violationOf({ ...scenario, clients: [writer, ...meant] }, "sync-not-confirmed");
    return found?.invariant === "C6";
  };
  expect(GENERATED.some(isStale)).toBe(true);
});

test("generated runs reach the refusal of a live session", () => {
  expect(GENERATED.some((scenario) => violationOf(scenario, "refusal-not-confirmed")?.invariant === "E2")).toBe(true);
});
