/** Common setups of the simulator's tests. */
import { expect } from "vitest";
import type { Actor, Context, Millis } from "../../core/actor.ts";
import { Peer } from "../../core/server/peer/peer.ts";
import type { EnsembleOptions, Report, RunOptions, Scenario, Simulator } from "../../sim/index.ts";
import { Ensemble, runScenario } from "../../sim/index.ts";
import type { ClientHistory } from "../../sim/workload/history.ts";
import { idle } from "../../core/own-actor.ts";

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

/** Also returns what the hosts logged, and the world as the run left it. */
export function runWithLog(given: Scenario, options: Omit<RunOptions, "attach" | "listeners"> = {}) {
  let world!: Simulator;
  const log: { host: string; message: string; fields: Readonly<Record<string, unknown>> | undefined }[] = [];
  const listeners = [{ onLog: (host, _level, message, fields) => void log.push({ host, message, fields }) }];
  const report = runScenario(given, { ...options, listeners, attach: (attached) => (world = attached) });
  return { ...report, log, world };
}

/** An actor with a deadline at `first` on its clock, and then every `period` ms. */
export function ticking(period: Millis, onTick: (cx: Context) => void, first: Millis = 0): Actor {
  let wakeAt = first;
  const onDeadline = (cx: Context): void => {
    wakeAt = cx.now + period;
    onTick(cx);
  };
  return { ...idle, onDeadline, deadline: () => wakeAt };
}
