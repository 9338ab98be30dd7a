/**
 * With the production sample, all members stop, and start with any volumes replaced by empty directories. No member then
 * serves without a write that was acknowledged before the stop, and all serve after a restart with their volumes.
 */
import { expect, test } from "vitest";
import { Prng } from "../../core/base/prng.ts";
import { missingVolumes } from "../../sim/explore/missing-volumes.ts";
import { ProcedureDraft, SAMPLES } from "../../sim/explore/procedure-draft.ts";
import { runScenario, scenario } from "../../sim/index.ts";
import { sample, sized } from "../support/size.ts";

const THREE = ["server1", "server2", "server3"];
const SUBSETS = Array.from({ length: 8 }, (_, bits) => THREE.filter((_name, i) => bits & (1 << i)));
const EVERY_CHOICE = SUBSETS.flatMap((logs) => SUBSETS.map((data) => ({ logs, data })));

function violationOf(seed: number, unmounted, { config, ensemble }) {
  const draft = new ProcedureDraft(new Prng(seed));
  missingVolumes(draft, THREE, unmounted);
  const given = scenario({
    seed,
    oneVolume: false,
    config: { ...config, ...draft.config },
    ensemble: { initLimit: 5, syncLimit: 2, ...ensemble },
    procedure: { kind: "missing-volumes", steps: draft.steps },
  });
  return runScenario(given).violation;
}

test("with the production sample, no choice of missing volumes loses an acknowledged write", () => {
  for (let round = 0; round < sized(1, 10); round++)
    for (const [i, unmounted] of sample([...EVERY_CHOICE.entries()], 3)) {
      const seed = round * EVERY_CHOICE.length + i;
      expect(violationOf(seed, unmounted, SAMPLES.production), JSON.stringify({ seed, unmounted })).toBeUndefined();
    }
});

test.each([
  ["without db.autocreate=false", { logs: THREE, data: THREE }, SAMPLES.defaults],
  [
    "with recoverFromBestCopy",
    { logs: [], data: THREE.slice(1) },
    { ...SAMPLES.production, ensemble: { recoverFromBestCopy: true } },
  ],
])("the property does not hold %s", (_, unmounted, settings) => {
  const seeds = Array.from({ length: 20 }, (_none, seed) => seed);
  expect(seeds.some((seed) => violationOf(seed, unmounted, settings)?.invariant === "H4")).toBe(true);
});
