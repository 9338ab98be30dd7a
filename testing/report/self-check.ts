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
      const dispatcherWarning = watchGlobalDispatcher();
      detach = () => {
        const warning = dispatcherWarning();
        if (warning !== undefined) coverage.notes.add(warning);
      };
    },
    detach: () => detach(),
  };
}

/** The slow checks. `isFailure`: also name what is usually harmless, such as a file watcher. */
export function selfCheck(isFailure: boolean = false): RunObserver {
  let stops: (() => void)[] = [];
  return {
    attach({ coverage }, { runtime }) {
      runtime.tracesAllSleeps = true;
      const isOfRun = (process: ProcessActor): boolean => process.belongsTo(runtime);
      const onRealWork = (text: string, isTimer: boolean): void => {
        const advice = isTimer
          ? " Import vivarium/testing/register before the module that keeps the timer function."
          : "";
        if (isTimer || isFailure) coverage.notes.add(`${text}. Virtual time does not wait for it.${advice}`);
      };
      stops = [findRealWork(isOfRun, onRealWork), findSharedPromises(isOfRun, (text) => coverage.notes.add(text))];
    },
    detach() {
      for (const stop of stops) stop();
    },
  };
}
