/**
 * The worker module of `vivarium shrink`, which minimizes a failing scenario. It runs in a process of its own, so
 * that the command can handle Ctrl-C and a run that hangs. Mutants are bugs that are planted on purpose.
 */
import type { Mutants } from "../../core/mutants.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import type { Shrunk } from "../../sim/shrink/shrink.ts";
import { shrink } from "../../sim/shrink/shrink.ts";

export interface ShrinkTask {
  readonly scenario: Scenario;
  readonly mutants: Mutants;
  /** CPU time, so that a busy machine does not make the result worse. */
  readonly seconds: number;
}

/** The smallest failing scenario so far. */
export type Found = Omit<Shrunk, "seeds" | "done">;

export function work(
  { scenario, mutants, seconds }: ShrinkTask,
  report: (found?: Found) => void,
  isStopping: () => boolean,
): Shrunk | undefined {
  const began = process.cpuUsage();
  return shrink(scenario, {
    mutants,
    goOn() {
      const { user, system } = process.cpuUsage(began);
      return !isStopping() && user + system < seconds * 1_000_000;
    },
    onRun: report,
    onFound: (failure, runs) => report({ ...failure, runs }),
  });
}
