/** Shrinks a scenario with a progress line. Ctrl-C keeps the best result so far; a second Ctrl-C exits. */
import { isEcho } from "../../real/servers/signals.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { SEEDS, sizeOf } from "../../sim/shrink/search.ts";
import type { Shrunk } from "../../sim/shrink/shrink.ts";
import { plural } from "../../sim/base/text.ts";
import { UsageError } from "../options/usage.ts";
import { WorkerPool } from "../workers/pool.ts";
import type { Found, ShrinkTask } from "./worker.ts";
import { programFile } from "../../real/program.ts";

const EXIT_INTERRUPTED = 130;

/** If a trial run hung or ended its worker, `error` says so, and the scenario was not tried with other seeds. */
export type Smallest = Found & Pick<Shrunk, "done"> & { readonly seeds?: number; readonly error?: string };

/**
 * Undefined when the scenario does not fail. `prepare` runs first, when Ctrl-C is already handled. Throws a
 * {@link UsageError} if a run does not finish before anything smaller is found.
 */
export async function shrinkInWorker(
  task: ShrinkTask,
  hangSeconds: number,
  prepare?: () => void,
): Promise<Smallest | undefined> {
  const pool = new WorkerPool<ShrinkTask, Smallest | undefined, Found>(programFile("cli/shrink/worker"), {
    workers: 1,
    hangSeconds: Math.max(hangSeconds, task.seconds),
  });
  let isStopping = false;
  const onInterrupt = (): void => {
    const again = !isEcho();
    if (!isStopping) process.stderr.write("\nkeeping the smallest scenario so far (SIGINT)\n");
    else if (again) process.exit(EXIT_INTERRUPTED);
    isStopping = true;
    pool.stop();
  };
  const draw = (line: string): void => void (process.stderr.isTTY && process.stderr.write(`\r\x1b[K${line}`));
  let best: Found | undefined;
  const onFound = (found: Found): void => {
    best = found;
    draw(`${found.runs} runs: ${plural(found.size.steps, "request")}, ${plural(found.size.faults, "fault")}`);
  };
  process.on("SIGINT", onInterrupt);
  try {
    prepare?.();
    return await pool.run(task, onFound).catch(({ message }: Error) => {
      if (best === undefined) throw new UsageError(`shrinking did not finish: ${message}`);
      return { ...best, done: false, error: message };
    });
  } finally {
    process.off("SIGINT", onInterrupt);
    pool.close();
    draw("");
  }
}

export function describeShrinking(before: Scenario, { size, runs, seeds, done, error }: Smallest): string {
  const was = sizeOf(before);
  const change = `${plural(was.steps, "request")} and ${plural(was.faults, "fault")} became ${size.steps} and ${size.faults}, in ${runs} runs`;
  if (seeds === undefined) return `${change}.\nShrinking did not finish: ${error}.`;
  const limit = done ? "" : "; the search was cut short, by its time limit or Ctrl-C";
  const fragile = seeds < SEEDS / 4 ? ": it depends on latencies, and may pass after any change" : "";
  return `${change}${limit}.\nIt fails with ${seeds} of ${SEEDS} other seeds${fragile}.`;
}
