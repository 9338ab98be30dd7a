/** Deprecated options and members still do what they did; surface.slow.test.ts only checks that names exist. */
import { expect, test } from "vitest";
import { showScenarios } from "../../cli/scenarios.ts";
import { scenarioFrom } from "../../cli/options/scenario-source.ts";
import { findScenario, SCENARIOS, storyNamed } from "../../scenarios/catalogue.ts";
import { FORMER_NAMES } from "../../scenarios/former-names.ts";
import { Peer } from "../../core/index.ts";
import { Ensemble, FAULT_KINDS, readScenario, runScenario, writeScenario } from "../../sim/index.ts";
import { EARLIER_TROUBLE_NAMES } from "../../sim/scenario/troubles.ts";
import { simulate } from "../../testing/index.ts";
import type { World } from "../../testing/index.ts";

test("the deprecated option troubleFor still works as an alias of faultPeriod", async () => {
  const body = (world: World): unknown => world.process("ann", ({ connect }) => connect(), { daemon: true });
  const hashWith = async (options: object): Promise<number> =>
    (await simulate({ runs: 1, faults: [], ...options }, body)).hash;
  const old = await hashWith({ troubleFor: 700 });
  expect(old).toBe(await hashWith({ faultPeriod: 700 }));
  expect(old).not.toBe(await hashWith({}));
});

test("a renamed scenario is still found by its old name, in the catalogue and on the command line", async () => {
  for (const [former, name] of FORMER_NAMES) {
    const entry = SCENARIOS.find(({ scenario }) => scenario.name === name);
    expect(entry, former).toBeDefined();
    expect(findScenario(former)).toBe(entry);
    expect(storyNamed(former)).toBe(entry);
    expect((await scenarioFrom(former, {}, false)).scenario).toBe(entry!.scenario);
    expect(showScenarios(former, {}, 80, { print() {}, complain() {} })).toBe(0);
  }
});

test("the deprecated method world.blame() still reports a violation", async () => {
  const run = simulate({ runs: 1, faults: [] }, ({ blame }) => blame("mine", "it broke"));
  await expect(run).rejects.toMatchObject({ violation: { property: "mine", what: "it broke" } });
});

test.each(Object.entries(EARLIER_TROUBLE_NAMES))("the old fault profile name %s runs as %s", (earlier, name) => {
  const [one, other] = [earlier, name].map((trouble) =>
    readScenario(JSON.stringify({ calmAt: 100, phases: ["service"], trouble })),
  );
  expect(JSON.parse(writeScenario(one!)).trouble).toBe(earlier);
  expect(runScenario(one!).hash).toBe(runScenario(other!).hash);
});

test("the entries of FAULT_KINDS still have the deprecated members tell(), strike() and costs()", () => {
  const row = FAULT_KINDS.find(({ kind }) => kind === "diskFull")!;
  expect(row.tell(row.example)).toBe("server1's disk has room for 2000 more bytes for 500 ms");
  expect(row.costs!(row.example, [])).toEqual(["uptime"]);
  expect(row.strike).toBe(row.inject);
});

test("a server's state still has the names of its planted bugs in the field mutants", () => {
  const mutants = new Set(["sync-is-local"] as const);
  const ensemble = new Ensemble({ seed: 1, servers: 3, boot: (config, seed) => new Peer(config, seed, { mutants }) });
  ensemble.start();
  expect(ensemble.settle(5000)).toBe(true);
  expect((ensemble.host("server1").actor as Peer).state.mutants).toEqual(mutants);
});
