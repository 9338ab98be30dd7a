/** Common setups of the simulator's tests. */
import { expect } from "vitest";
import { Peer } from "../../core/server/peer.ts";
import type { EnsembleOptions, Report, RunOptions, Scenario } from "../../sim/index.ts";
import { Ensemble, runScenario } from "../../sim/index.ts";
import type { ClientHistory } from "../../sim/workload/history.ts";

/** Servers that are not started yet: by default three, with seed 1. */
export function newEnsemble(options: Partial<EnsembleOptions> = {}): Ensemble {
  return new Ensemble({ seed: 1, servers: 3, boot: (config, seed) => new Peer(config, seed), ...options });
}

/** Servers that have started, and all follow one leader after at most `within` ms. */
export function settledEnsemble(options: Partial<EnsembleOptions> = {}, within = 10_000): Ensemble {
  const ensemble = newEnsemble(options);
  ensemble.start();
  expect(ensemble.settle(within)).toBe(true);
  return ensemble;
}

export function runWithHistory(given: Scenario, options: RunOptions = {}): Report & { history: ClientHistory } {
  let history!: ClientHistory;
  const report = runScenario(given, { ...options, attach: (_, clients) => (history = clients) });
  return { ...report, history };
}
