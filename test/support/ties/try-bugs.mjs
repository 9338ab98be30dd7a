// Reads the trials of ties.ts from standard input, and prints their results by name.
import { readFileSync } from "node:fs";
import { register } from "node:module";

/** A change of the simulator moves the latencies of a seed, so these are tried after the scenario's own. */
const OTHER_SEEDS = Array.from({ length: 20 }, (_, i) => i + 1);
/** A campaign with the default options has to find such a bug within so many seeds. */
const CAMPAIGN_SEEDS = 50;

const trials = JSON.parse(readFileSync(0, "utf8"));
const edits = trials.flatMap(({ name, bug }) => (bug.edits ?? []).map((edit) => ({ name, ...edit })));
const counts = new Int32Array(new SharedArrayBuffer(4 * edits.length));
register("./switches.mjs", import.meta.url, { data: { edits, counts } });
const { readScenario, runScenario, scenario } = await import("../../../dist/sim/index.js");
const { findScenario, runNamedScenario } = await import("../../../dist/scenarios/catalogue.js");
const { runSafeguard, safeguardOf } = await import("../../../dist/sim/explore/safeguards.js");
const { SeedSearch } = await import("../../../dist/sim/explore/search-seed.js");

function searchFor(name, safeguard) {
  globalThis.plantedBug = name;
  const search = new SeedSearch(scenario({}), { from: 0, events: 0 });
  for (let seed = 1; seed <= CAMPAIGN_SEEDS && !search.hasFailed; seed++)
    if (safeguardOf(seed) === safeguard) runSafeguard(search, seed, undefined);
  globalThis.plantedBug = undefined;
  if (!search.hasFailed) return `${CAMPAIGN_SEEDS} seeds do not find it`;
  const other = runScenario(search.scenario).violation;
  return other === undefined
    ? search.reports.at(-1).violation.invariant
    : `${search.scenario.name} fails without its bug too: ${other.what}`;
}

function resultOf({ name, text, safeguard, bug }) {
  const stale = edits.findIndex((edit, i) => edit.name === name && counts[i] !== 1);
  if (stale >= 0)
    return `its bug must be rewritten: the simulator loads this ${counts[stale]} times from dist/${edits[stale].file}: ${edits[stale].find}`;
  if (safeguard !== undefined) return searchFor(name, safeguard);
  const entry = text === undefined ? findScenario(name) : undefined;
  const given = entry?.scenario ?? readScenario(text);
  const run = (seed, isPlanted) => {
    globalThis.plantedBug = isPlanted ? name : undefined;
    const options = isPlanted && bug.mutant !== undefined ? { mutants: new Set([bug.mutant]) } : {};
    const seeded = { ...given, seed };
    return (entry ? runNamedScenario({ ...entry, scenario: seeded }, options) : runScenario(seeded, options)).violation;
  };
  for (const seed of new Set([given.seed, ...OTHER_SEEDS])) {
    const violation = run(seed, true);
    if (violation === undefined) continue;
    const other = run(seed, false);
    return other === undefined ? violation.invariant : `seed ${seed} fails without its bug too: ${other.what}`;
  }
  return "it passes with its bug, so it no longer tests the fix";
}

console.log(JSON.stringify(Object.fromEntries(trials.map((trial) => [trial.name, resultOf(trial)]))));
