/** Watches a simulated run for code that bypasses the simulation, such as real timers, and reports it as warnings. */
import type { RunObserver } from "../run/run.ts";
import { watchGlobalDispatcher } from "../runtime/fetch.ts";
import type { FileHistory } from "../runtime/file-history.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import { findRealWork } from "../runtime/real-work.ts";
import { findSharedPromises } from "../runtime/shared-promises.ts";

/** The checks that are cheap enough for every run. */
export function runChecks(fileHistory: FileHistory): RunObserver {
  let detach = (): void => {};
  return {
    attach({ coverage }, { runtime }) {
      runtime.fileHistory = fileHistory;
      const isIgnored = watchGlobalDispatcher();
      detach = () => void (isIgnored() && coverage.warnings.raise("ignored-dispatcher", {}));
    },
    detach: () => detach(),
  };
}

/** The slow checks. `isFailure`: also name what is usually harmless, such as a file watcher. */
export function selfCheck(isFailure: boolean = false): RunObserver {
  let stops: (() => void)[] = [];
  return {
    attach(_runner, { runtime }) {
      runtime.tracesAllSleeps = true;
      const isOfRun = (process: ProcessActor): boolean => process.belongsTo(runtime);
      stops = [findRealWork(isOfRun, isFailure), findSharedPromises(isOfRun)];
    },
    detach: () => stops.forEach((stop) => stop()),
  };
}
