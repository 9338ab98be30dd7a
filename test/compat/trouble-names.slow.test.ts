/** Stored scenario files may have an earlier name of a fault profile in the field `trouble`. */
import { expect, test } from "vitest";
import { readScenario, runScenario, writeScenario } from "../../sim/index.ts";
import { EARLIER_TROUBLE_NAMES } from "../../sim/scenario/troubles.ts";

test.each(Object.entries(EARLIER_TROUBLE_NAMES))("the old fault profile name %s runs as %s", (earlier, name) => {
  const [one, other] = [earlier, name].map((trouble) =>
    readScenario(JSON.stringify({ calmAt: 100, phases: ["service"], trouble })),
  );
  expect(JSON.parse(writeScenario(one!)).trouble).toBe(earlier);
  expect(runScenario(one!).hash).toBe(runScenario(other!).hash);
});
