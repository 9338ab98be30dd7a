import { expect, test } from "vitest";
import { drawScenario, runScenario } from "../../../sim/index.ts";
import { sized } from "../../support/size.ts";

const SEEDS = sized(10, 120);

/** Every packet that a client has received, with its time. The checks of liveness depend on the schedule, so they are off. */
function observe(scenario) {
  let history;
  const { trouble: _trouble, probes: _probes, ...rest } = scenario;
  const { account } = runScenario({ ...rest, phases: [] }, { attach: (_world, clients) => (history = clients) });
  const seen = history.connections.flatMap(({ client, server, heard }) =>
    heard.map(({ at, zxid, type, path, call }) => [client, server, at, zxid, type, path, call?.err, call?.body].join()),
  );
  return { account, seen };
}

test("a fault without an effect can be removed without changing what clients see", { timeout: 900_000 }, () => {
  let removed = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const scenario = drawScenario(seed);
    const { account, seen } = observe(scenario);
    for (const { index, outcome } of account.faults) {
      if (outcome !== "no effect") continue;
      removed++;
      const without = observe({ ...scenario, faults: scenario.faults.toSpliced(index, 1) });
      expect(without.seen, `seed ${seed}, faults.${index}`).toEqual(seen);
    }
  }
  expect(removed).toBeGreaterThan(SEEDS / 4);
});
