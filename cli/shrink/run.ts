/** Shrinks a scenario with a progress line. Ctrl-C keeps the best result so far; a second Ctrl-C exits. */
import { isEcho } from "../../real/servers/signals.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { SEEDS, sizeOf } from "../../sim/shrink/search.ts";
import type { Shrunk } from "../../sim/shrink/shrink.ts";
import { plural } from "../../sim/base/text.ts";
import { WorkerPool } from "../workers/pool.ts";
import type { ShrinkTask } from "./worker.ts";

const EXIT_INTERRUPTED = 130;

/** Undefined when the scenario does not fail. `prepare` runs first, when Ctrl-C is already handled. */
export async function shrinkInThread(
  task: Omit<ShrinkTask, "stop">,
  prepare?: () => void,
): Promise<Shrunk | undefined> {
  const stop = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const onInterrupt = (): void => {
    const again = !isEcho();
    if (Atomics.exchange(stop, 0, 1) === 0) process.stderr.write("\nkeeping the smallest scenario so far (SIGINT)\n");
    else if (again) process.exit(EXIT_INTERRUPTED);
  };
  const draw = (line: string): void => void (process.stderr.isTTY && process.stderr.write(`\r\x1b[K${line}`));
  const pool = new WorkerPool<ShrinkTask, Shrunk | undefined, string>(new URL("./worker.js", import.meta.url), {
    workers: 1,
  });
  process.on("SIGINT", onInterrupt);
  try {
    prepare?.();
    return await pool.run({ ...task, stop }, draw);
  } finally {
    process.off("SIGINT", onInterrupt);
    pool.close();
    draw("");
  }
}

export function describeShrinking(before: Scenario, { size, runs, seeds, done }: Shrunk): string {
  const was = sizeOf(before);
  const limit = done ? "" : "; the search was cut short, by its time limit or Ctrl-C";
  const fragile = seeds < SEEDS / 4 ? ": it depends on latencies, and may pass after any change" : "";
  return `${plural(was.steps, "request")} and ${plural(was.faults, "fault")} became ${size.steps} and ${size.faults}, in ${runs} runs${limit}.
It fails with ${seeds} of ${SEEDS} other seeds${fragile}.`;
}
