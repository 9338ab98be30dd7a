/**
 * The worker module of `vivarium shrink`, which minimizes a failing scenario. It runs in a thread so that the main
 * thread can handle Ctrl-C. Mutants are bugs that are planted on purpose.
 */
import type { Mutants } from "../../core/mutants.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import type { Shrunk } from "../../sim/shrink/shrink.ts";
import { shrink } from "../../sim/shrink/shrink.ts";
import { plural } from "../../sim/base/text.ts";

export interface ShrinkTask {
  readonly scenario: Scenario;
  readonly mutants: Mutants;
  /** CPU time, so that a busy machine does not make the result worse. */
  readonly seconds: number;
  /** Shared memory; nonzero ends the search. */
  readonly stop: Int32Array;
}

export function work(
  { scenario, mutants, seconds, stop }: ShrinkTask,
  report: (line: string) => void,
): Shrunk | undefined {
  const began = process.cpuUsage();
  return shrink(scenario, {
    mutants,
    goOn() {
      const { user, system } = process.cpuUsage(began);
      return Atomics.load(stop, 0) === 0 && user + system < seconds * 1_000_000;
    },
    onFound: ({ size }, runs) =>
      report(`${runs} runs: ${plural(size.steps, "request")}, ${plural(size.faults, "fault")}`),
  });
}
