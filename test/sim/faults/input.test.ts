/** A fault may be written in code as docs/reference/faults.md spells it. */
import { expect, test } from "vitest";
import { FAULT_KINDS } from "../../../sim/faults/table.ts";
import { formatFault, runScenario, scenario } from "../../../sim/index.ts";
import { pair } from "../../support/pair.ts";
import { warningsOf } from "../../support/warnings.ts";

const HOSTS = { server1: "server", server2: "client", server3: "client", client1: "client" };
const CASES = FAULT_KINDS.flatMap(({ kind, example }) => {
  const fault = JSON.parse(JSON.stringify(example), (_key, value) => HOSTS[value] ?? value);
  return ["lasts", "down", "stale"].filter((key) => key in fault).map((key) => [kind, key, fault]);
});
const WAYS = {
  faults: (fault) => pair([{ when: { at: 35 }, fault }]),
  trigger: (fault) => pair([{ when: { host: "server", nth: 3 }, fault }]),
  strike: (fault) => later((world) => world.strike(fault)),
  strikeAfterEvent: (fault) => later((world) => world.strikeAfterEvent(fault)),
};

function later(inject) {
  const both = pair([]);
  both.world.at(35, () => inject(both.world));
  return both;
}

test.each(CASES)('a %s whose %s is "forever" acts as with Infinity', (_kind, key, fault) => {
  const forever = { ...fault, [key]: "forever" };
  const infinite = { ...fault, [key]: Infinity };
  for (const way of Object.values(WAYS)) {
    const hashes = [forever, infinite].map((one) => {
      const { world } = way(one);
      world.run({ until: 400 });
      return world.hash;
    });
    expect(hashes[0]).toBe(hashes[1]);
  }
  expect(formatFault({ when: { at: 1 }, fault: forever })).toBe(formatFault({ when: { at: 1 }, fault: infinite }));
});

test('nothing crosses a partition that lasts "forever"', async () => {
  const { world, log } = WAYS.faults({ kind: "partition", groups: [["server"], ["client"]], lasts: "forever" });
  expect(await warningsOf(() => world.run({ until: 400 }))).toEqual([]);
  expect(log.findLast((line) => line.includes("got"))).toMatch(/^30 /);
});

test('a scenario in code may say "forever"', () => {
  const faultsOf = (down) => [{ when: { at: 300 }, fault: { kind: "crash", host: "server3", down } }];
  const infinite = scenario({ faults: faultsOf(Infinity), phases: [] });
  expect(scenario({ faults: faultsOf("forever"), phases: [] })).toEqual(infinite);
  expect(runScenario({ ...infinite, faults: faultsOf("forever") }).hash).toBe(runScenario(infinite).hash);
});
