/** What a member concludes while some of the others do not answer. */
import { expect, test } from "vitest";
import { LostPromises } from "../../../../core/server/data-loss/lost-promises.ts";
import { emptied, intact, LAST, NEW } from "../member-bench.ts";
import { situation } from "./situations.ts";

test.each([
  [[2, 3], false],
  [[4, 5, 6], false],
  [[2, 3, 4, 5], true],
])("during a reconfiguration, the witnesses %j cover the lost promises: %s", (witnesses, areCovered) => {
  const promises = new LostPromises(situation({ ids: "1 2 3", proposed: "4 5 6" }, []).view);
  promises.settledAt = 0;
  for (const id of witnesses) promises.onHeard(1, { id, acceptedEpoch: 1, hasAdopted: true });
  expect(promises.areCovered).toBe(areCovered);
});

test("empty voters do not start an empty ensemble when the only observer with data disconnects", () => {
  const bench = emptied("1 2 3 4o")
    .hear(4, intact(LAST, { joined: [] }))
    .meet(NEW, NEW);
  expect(bench.votesFor).toBe(0);
  bench.disconnect(4).pass(120_000);
  expect(bench.meet(NEW, NEW).votesFor).toBe(0);
});
