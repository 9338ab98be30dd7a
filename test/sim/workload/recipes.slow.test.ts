/** Clients that run recipes finish them, also when a server crashes. */
import { expect, test } from "vitest";
import { scenario } from "../../../sim/index.ts";
import { RECIPE_NAMES } from "../../../sim/workload/recipes.ts";
import { crashAt } from "../../../sim/faults/records.ts";
import { runWithHistory } from "../../support/simulated.ts";

test.each(RECIPE_NAMES)("recipe %s: every client completes its rounds despite a leader crash", (recipe) => {
  const plan = scenario({
    clients: [1, 2, 3].map(() => ({ pipeline: 1, plays: { recipe, times: 4, holds: 50, from: 400 } })),
    faults: [crashAt(700, "server3", { seed: 1, down: 500 })],
  });
  const { history, violation } = runWithHistory(plan);
  expect(violation).toBeUndefined();
  const turn = recipe === "config" ? "setData" : "delete";
  const turns = history.calls.filter(
    ({ request, err, answered }) => request.op === turn && err === 0 && answered < Infinity,
  );
  expect(turns.length).toBeGreaterThanOrEqual(12);
});
