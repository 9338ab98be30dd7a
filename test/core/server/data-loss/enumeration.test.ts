/** The enumeration sees the harm that a row prevents. enumeration.slow.test.ts runs the other combinations. */
import { expect, onTestFinished, test } from "vitest";
import { RULES } from "../../../../core/server/data-loss/table.ts";
import { sectionOf } from "../../../docs/pages.ts";
import { check, UNDETECTED } from "./enumeration.ts";

test.each([
  ["lostVolume", { voters: ["current", "empty", "empty"] }, "no command ends the wait"],
  [
    "otherHistory",
    { voters: ["seeded older", "other in a later epoch", "seeded older"], observer: "current", at: 3 },
    "gives up the write of epoch 3, while the operator has to choose",
  ],
  ["seededAhead", { voters: ["seeded current", "older", "older"] }, "leads without the write of epoch 3"],
  ["otherSideChosen", { voters: ["current", "current", "other in the same epoch"] }, "no command ends the wait"],
  [
    "commitMissing",
    { voters: ["older in the same epoch", "older in the same epoch", "current"] },
    "gives up the write of epoch 3",
  ],
  ["lossAccepted", { voters: ["current", "empty", "empty"] }, "no command ends the wait"],
])("the enumeration finds a violation only without the row %s", (name, volumes, violation) => {
  const run = () => check({ ...volumes, starts: "in turn", hasClients: true }, new Set());
  run();
  const row = { ...RULES[name] };
  onTestFinished(() => void Object.assign(RULES[name], row));
  delete RULES[name].onMessage;
  delete RULES[name].onCheck;
  delete RULES[name].onLeader;
  expect(run).toThrow(violation);
});

test("the manual lists the cases that the members cannot detect, and no others", () => {
  const section = sectionOf("undetectedLosses").text;
  expect(Array.from(section.matchAll(/^- \*\*(.*?)\.\*\*/gm), ([, title]) => title)).toEqual(Object.keys(UNDETECTED));
});
