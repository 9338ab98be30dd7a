import { expect, test } from "vitest";
import { failOver, lightLoad, SHORT, USUAL } from "../../bench/simulator/runs.ts";

test("the simulator benchmark's runs give the same results with and without checkers", () => {
  for (const times of [USUAL, SHORT]) {
    for (const run of [failOver(times), lightLoad(times, 5)]) {
      for (let seed = 1; seed <= 5; seed++) expect(run(seed, true)).toEqual(run(seed, false));
    }
  }
});
