// Runs one cell or twin in every build. `searchers` has one for each build, and this build's is the first.
import { firstSeeds, freshSeeds, isSuspect, isWorse } from "./rule.mjs";

/** `verdict` is "ok", "suspect" or "worse". `failures` are those that are not the cell's bug. */
export async function measureCell(searchers, cell, seedCount) {
  const failures = [];
  const countFound = async (seeds) => {
    const found = searchers.map(() => 0);
    for (const [build, searcher] of searchers.entries()) {
      for (const seed of seeds) {
        const { kind, reason } = await searcher.search(cell, seed);
        if (kind === "found") found[build]++;
        if (kind === "failed") failures.push({ build, seed, reason });
      }
    }
    return { found, of: seeds.length };
  };
  const first = await countFound(firstSeeds(seedCount));
  if (!isSuspect(first.found)) return { name: cell.name, verdict: "ok", first, failures };
  const fresh = await countFound(freshSeeds(seedCount));
  return { name: cell.name, verdict: isWorse(fresh.found) ? "worse" : "suspect", first, fresh, failures };
}

/** The searchers that have made a passing search. */
const warmedUp = new WeakSet();

/** `seconds` has the CPU time in each build where the twin passes. The builds take turns to go first, by `turn`. */
export async function measureTwin(searchers, twin, turn) {
  const [seed] = firstSeeds(1);
  const seconds = searchers.map(() => undefined);
  const failures = [];
  for (const offset of searchers.keys()) {
    const build = (turn + offset) % searchers.length;
    const searcher = searchers[build];
    if (!warmedUp.has(searcher)) await searcher.search(twin, seed);
    warmedUp.add(searcher);
    const outcome = await searcher.search(twin, seed);
    if (outcome.kind === "passed") seconds[build] = outcome.seconds;
    else failures.push({ build, seed, reason: outcome.reason });
  }
  return { name: twin.name, seconds, failures };
}
