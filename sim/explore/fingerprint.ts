/** A hash of a few runs, which changes with the build's protocol, generators, planners or latencies. */
import type { Report } from "../run/report.ts";
import { drawDense } from "./draw-dense.ts";
import { drawScenario } from "./draw-scenario.ts";
import { drawSmall } from "./draw-small.ts";
import { SeedSearch } from "./search-seed.ts";

export function computeFingerprint(): string {
  return fingerprintRuns()
    .reduce((sum, { hash }) => BigInt.asUintN(64, sum + BigInt(hash)), 0n)
    .toString(16);
}

/** A small scenario, one that is derived from it, a random one and a dense one. */
export function fingerprintRuns(): readonly Report[] {
  const search = new SeedSearch(drawSmall(11, {}, "restart")!, { from: 0, events: 2500 });
  search.run();
  search.runAlone(drawScenario(20));
  search.runDense(drawDense(5, 0));
  return search.reports;
}
