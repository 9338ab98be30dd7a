import { expect, test } from "vitest";
import { levelsOf } from "./levels.ts";

const STEADY = { openFiles: 25, removedButOpen: 0, diskKiB: 2000, residentKiB: 90_000 };
const growing = (name, added) =>
  levelsOf(Array.from({ length: 30 }, (_, round) => ({ ...STEADY, [name]: STEADY[name] + added(round) })))
    .filter(({ isLevel }) => !isLevel)
    .map((level) => level.name);

test.each([
  ["openFiles", (round) => round],
  ["removedButOpen", () => 1],
  ["diskKiB", (round) => 200 * round],
  ["residentKiB", (round) => 1500 * round],
])("the soak finds a leak of %s", (name, added) => expect(growing(name, added)).toEqual([name]));

test("growth during the warm-up is no leak", () => {
  expect(growing("residentKiB", (round) => 5000 * Math.min(round, 10))).toEqual([]);
});
