/** Shrunk runs in which a campaign found a bug of the server, and which depend on the exact order of their faults. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { readScenario, runScenario } from "../../../sim/index.ts";

const run = (name: string) => runScenario(readScenario(readFileSync(new URL(`${name}.json`, import.meta.url), "utf8")));

test("H5: a voter of only the proposed configuration sends the operator to a voter that the others know", () => {
  const { violation, marks } = run("accept-loss-on-a-proposed-voter");
  expect(violation).toBeUndefined();
  expect(marks.has("loss accepted")).toBe(true);
});

test("H6: the initial counter in a snapshot is no committed txn, for which files would be set aside", () => {
  const { violation, marks } = run("initial-counter-in-a-snapshot");
  expect(violation).toBeUndefined();
  expect(marks.has("SNAP")).toBe(true);
});
