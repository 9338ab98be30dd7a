/** The lines of a run page's lists lead to the items that they tell of. */
import { expect, test } from "vitest";
import { SCENARIOS } from "../../scenarios/catalogue.ts";
import { firstSelection, indexIn, selectionOf } from "../../viewer/page/selection.ts";
import { recordScenario } from "../../viewer/record/scenario.ts";
import { sample } from "../support/size.ts";

const FAILURES = SCENARIOS.filter(({ mutant }) => mutant !== undefined);

test.each(sample(FAILURES, 12))(
  "$scenario.name: each cause and each line is selected alone",
  ({ scenario, mutant }) => {
    const { recording } = recordScenario(scenario, new Set([mutant]));
    const { items, timeline } = recording;
    const causes = items.filter(({ cause }) => cause === "step");
    for (const list of [causes, timeline])
      for (const [index, entry] of list.entries()) expect(indexIn(list, selectionOf(entry, recording))).toBe(index);
    const ids = items.flatMap(({ id }) => id ?? []);
    expect(new Set(ids).size).toBe(ids.length);
    // The diagram has no item for these: a heal, a txn that is only proposed, or a time limit that runs out.
    const unlinked = timeline.filter(
      ({ item, text }) => item === undefined && !/healed|proposes|^violation/.test(text),
    );
    expect(unlinked).toEqual([]);
    const last = timeline.find(({ text }) => text.startsWith("violation of"));
    if (last !== undefined) expect(selectionOf(last, recording)).toMatchObject(firstSelection(recording));
  },
);

test("each client that an incident affected has a line, which selects an event of that client", () => {
  const { scenario } = SCENARIOS.find((entry) => entry.scenario.name === "data-center-outage");
  const { recording } = recordScenario(scenario, new Set());
  expect(recording.affected.map(({ length }) => length)).toEqual([0, 0, 50, 20, 34, 34]);
  for (const line of recording.affected[3])
    expect(selectionOf(line, recording).item).toMatchObject({ at: line.at, label: expect.stringContaining("expires") });
  for (const line of recording.affected.flat()) {
    const { lane, label } = selectionOf(line, recording).item;
    expect(`${lane} ${label}`).toMatch(new RegExp(`${/client\d+/.exec(line.text)[0]}\\b`));
  }
});
