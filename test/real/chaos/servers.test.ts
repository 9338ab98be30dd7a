/** The servers' settings under `vivarium chaos`. */
import { expect, test } from "vitest";
import { DEFAULTS } from "../../../real/chaos/schedule.ts";
import { scenarioOf, serverSetupOf } from "../../../real/chaos/servers.ts";
import { electionLimitOf } from "../../../real/chaos/wait.ts";
import { RealEnsemble } from "../../../real/ensemble.ts";

test.each([
  { target: "vivarium", sessionTimeout: 2000, tickTime: 200, syncLimit: undefined },
  { target: "apache", sessionTimeout: 2000, tickTime: 200, syncLimit: 25 },
  { apache: true, sessionTimeout: 2000, tickTime: 500, syncLimit: 10 },
  { apache: true, sessionTimeout: 20_000, tickTime: 2000, syncLimit: 25 },
])("chaos derives the tick and syncLimit from the session timeout: %j", ({ tickTime, syncLimit, ...settings }) => {
  const { config, ensemble } = scenarioOf({ ...DEFAULTS, ...settings });
  expect([config.tickTime, ensemble.syncLimit]).toEqual([tickTime, syncLimit]);
});

test.each([2000, 20_000, 60_000])(
  "with sessions of %i ms, chaos outlasts a split election, which is short",
  (sessionTimeout) => {
    const scenario = scenarioOf({ ...DEFAULTS, target: "apache", sessionTimeout });
    const { config, ensemble } = scenario;
    expect(ensemble.initLimit * config.tickTime).toBeLessThan(20_000 + config.tickTime);
    const timeouts = (ensemble.initLimit + ensemble.syncLimit) * config.tickTime;
    expect(electionLimitOf(new RealEnsemble(scenario, () => {}))).toBeGreaterThan(timeouts);
  },
);

test("--set overrides Apache's limits", () => {
  const set = ["syncLimit=3", "zookeeper.syncLimit=7", "initLimit=9"];
  expect(scenarioOf(DEFAULTS, set).ensemble).toMatchObject({ syncLimit: 7, initLimit: 9 });
});

test.each([
  ["maxWatchesPerConnection=5", "only Vivarium's servers have this key"],
  ["zookeeper.4lw.commands.whitelist=ruok", "four-letter words"],
  ["localSessionsEnabled=true", "the end of a local session"],
  ["tickTime=100", "follows from --session-timeout"],
])("chaos --apache refuses --set %s", (line, reason) => {
  const workload = { command: [], with: [], keep: [], set: [line] };
  expect(() => serverSetupOf(workload, { ...DEFAULTS, apache: true })).toThrow(reason);
});
