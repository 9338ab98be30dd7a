import { hasGivenUp, isOwed } from "../faults/budget.ts";
import { checkSpins } from "../checkers/spins.ts";
import { withTripwires } from "../kernel/tripwires.ts";
import { runProcedure } from "../procedures/run-procedure.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { DEFAULT_CLIENT } from "../scenario/scenario.ts";
import { EnsembleRun } from "./ensemble-run.ts";
import { failLeader } from "./phases/faulty-leader.ts";
import { stayHealthy } from "./phases/healthy.ts";
import { converge, recover } from "./phases/recovery.ts";
import { notifyWatchers, pauseLearner, serveClients } from "./phases/service.ts";
import { judge } from "./phases/verdict.ts";
import type { Report, RunOptions } from "./report.ts";
import { runStandalone } from "./standalone.ts";

export type { Report, RunOptions, Violation } from "./report.ts";

/**
 * Runs a scenario, heals its faults, and checks every invariant. It is synchronous and deterministic. A violation is
 * returned in the report, not thrown. The scenario is not validated: {@link readScenario} does that.
 */
export function runScenario(given: Scenario, options: RunOptions = {}): Report {
  // The liveness checks need a client.
  const scenario = given.clients.length > 0 ? given : { ...given, clients: [DEFAULT_CLIENT] };
  // Once for the whole run, not for each of its many waits.
  return withTripwires(() => {
    if (scenario.procedure !== undefined) return runProcedure(given, options);
    if (scenario.standalone === true) return runStandalone(scenario, options);
    const run = new EnsembleRun(scenario, options);
    runPhases(run);
    return run.report();
  });
}

/** After a violation, time stands still and the remaining phases do nothing. */
function runPhases(run: EnsembleRun): void {
  run.runTo(run.scenario.calmAt);
  if (run.isOver) return;
  recover(run);
  // Clients that have seen lost writes are never served again, and histories need not converge.
  if (!isOwed(run.waivers, "L1")) return;
  if (run.has("service")) serveClients(run);
  if (run.has("watches")) notifyWatchers(run);
  if (run.has("pausedLearner")) pauseLearner(run);
  stayHealthy(run);
  failLeader(run);
  converge(run);
  // The last restarts may have exposed a corrupt file.
  if (isOwed(run.waivers, "L1")) judge(run);
  run.states.isOff = true;
  if (!run.isOver && !hasGivenUp(run.waivers, "memory")) run.probes.runConformance(run.ensemble, run.checkers.truth);
  checkSpins(run.ensemble, run.blame);
}
