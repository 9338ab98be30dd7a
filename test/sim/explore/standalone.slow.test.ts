/** A sample of `vivarium explore --standalone`. */
import { expect, test } from "vitest";
import { STORAGE_MUTANTS } from "../../../core/mutants.ts";
import { exploreSeed, scenarioOf } from "../../../sim/explore/explore-seed.ts";
import type { Scenario } from "../../../sim/index.ts";
import { readScenario, runScenario, writeScenario } from "../../../sim/index.ts";

const standalone = true;
const seeds = (length: number) => Array.from({ length }, (_, i) => i + 1);

test("standalone: every acknowledged write is recovered after any crash or power loss", () => {
  const seen = new Set<string>();
  const listeners = [{ fact() {}, log: (_host: string, _level: string, message: string) => void seen.add(message) }];
  // 167: the disk is full until the end. 588: an auth reply overtakes writes. 1052: the disk is full before the first txn.
  for (const seed of [...seeds(60), 167, 588, 1052]) {
    const { violation, premises, marks } = runScenario(scenarioOf(seed, { standalone }), { listeners });
    expect(violation, `seed ${seed}`).toBeUndefined();
    for (const [name, times] of [...premises, ...marks]) if (times > 0) seen.add(name);
  }
  for (const name of ["recoveries", "acknowledgements", "lost", "kept"]) expect(seen).toContain(name);
  for (const name of ["took a snapshot", "session expired", "torn tail recovered"]) expect(seen).toContain(name);
});

test.each(STORAGE_MUTANTS)("the planted storage bug %s is found within 200 seeds", (mutant) => {
  expect(seeds(200).some((seed) => exploreSeed(seed, { standalone, mutant }).violation)).toBe(true);
});

test.each(seeds(3))("seed %i gives the same run when saved to a file and replayed", (seed) => {
  const drawn = scenarioOf(seed, { standalone });
  expect(runScenario(readScenario(writeScenario(drawn))).hash).toBe(runScenario(drawn).hash);
});

test("different seeds give different runs of one scenario", () => {
  const drawn = scenarioOf(1, { standalone });
  expect(new Set(seeds(3).map((seed) => runScenario({ ...drawn, seed }).hash)).size).toBe(3);
});

test("standalone: recovery syncs a killed process's unsynced log entries before it appends more", () => {
  const calm = scenarioOf(1, { standalone });
  for (let appends = 4; appends < 8; appends++) {
    for (let syncs = 1; syncs < 5; syncs++) {
      const kill = { kind: "crash", host: "server1", seed: 1, down: 1 } as const;
      const plan: Scenario = {
        ...calm,
        config: { ...calm.config, snapCount: 1_000_000, purgeInterval: 0 },
        faults: [
          { when: { host: "server1", nth: appends, disk: "append", name: "/log." }, fault: kill },
          { when: { host: "server1", nth: appends + syncs, disk: "sync" }, fault: { ...kill, power: "nothing" } },
        ],
      };
      expect(runScenario({ ...plan, seed: appends }).violation, `${appends} appends, ${syncs} syncs`).toBeUndefined();
    }
  }
});
