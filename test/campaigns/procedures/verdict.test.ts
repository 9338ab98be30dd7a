import { expect, test } from "vitest";
import { classify, verdictOf } from "./verdict.ts";

const ALL = { early: 5, late: 5 };
const EARLY = { early: 5 };

test.each([
  ["all", [ALL, ALL], []],
  ["waits", [ALL, undefined], []],
  ["waits", [undefined, undefined], [ALL]],
  ["apart", [undefined, EARLY], [ALL]],
  ["kept", [EARLY, EARLY], [{ late: 5 }]],
  ["destroyed", [EARLY, EARLY], [{ late: 4 }]],
  ["destroyed", [undefined, undefined], [EARLY]],
  ["split", [ALL, EARLY], [ALL]],
])("procedures: the outcome is %s for the trees %j and the files %j", (outcome, trees, files) => {
  expect(classify(ALL, trees, files)).toBe(outcome);
});

function result(text) {
  const [started, elected, decided] = text.split(", ");
  return { started, elected, decided };
}

test.each([
  ["all, all", ["all, all"], false, "ok"],
  ["kept, kept", ["apart, all"], false, "WORSE"],
  ["all, kept", ["all, all"], true, "WORSE"],
  ["kept, kept", ["exits, exits"], false, "ok"],
  ["kept, kept", ["exits, all"], false, "WORSE"],
  ["exits, exits", ["exits, exits"], false, "WORSE"],
  ["destroyed, destroyed", ["split, split"], false, "WORSE"],
  ["waits, waits, all", ["all, all"], true, "ok: lost data"],
  ["waits, waits, all", ["all, all"], false, "WORSE"],
  ["waits, waits, waits", ["all, all"], true, "WORSE"],
  ["waits, waits, kept", ["all, all"], true, "WORSE"],
  ["waits, waits, no command", ["all, all"], true, "WORSE"],
  ["apart, apart, all", ["apart, all"], false, "ok: later epoch"],
  ["apart, apart, no reason", ["apart, all"], false, "WORSE"],
  ["apart, apart, all", ["all, all"], true, "WORSE"],
  ["apart, apart, all", ["all, all", "apart, all"], false, "ok: later epoch"],
  ["all, all", [], false, "WORSE"],
])(
  "procedures: ours with %j against Apache's %j, where a quorum lost data: %s, is %s",
  (ours, apache, lost, verdict) => {
    expect(verdictOf(result(ours), apache.map(result), lost)).toBe(verdict);
  },
);
