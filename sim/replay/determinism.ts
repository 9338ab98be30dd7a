import type { Recording, Trace } from "../world/kernel/trace.ts";
import { isThenable } from "../base/thenable.ts";

/** How many lines before the divergence a report shows. */
const CONTEXT_LINES = 10;

/** The first difference between two runs of one seed. */
export interface Divergence {
  /** The number of the first event that differs. */
  readonly event: number;
  /** Its line in the first run; empty if that run had ended. */
  readonly first: string;
  /** Its line in the second run; empty if that run had ended. */
  readonly second: string;
  /** Up to ten lines before it. */
  readonly before: readonly string[];
}

/** Ends the second run. */
class Diverged extends Error {}

/**
 * Checks determinism: calls `run` twice and returns the first event that differs, if any. `run` must build a simulator,
 * pass its trace to `attach`, and then run it. Throws a TypeError if it is async, or does not call `attach`.
 */
export function findDivergence(run: (attach: (trace: Trace) => void) => void): Divergence | undefined {
  const { lines, hashes } = record(run);
  let [events, second] = [0, ""];
  try {
    run((trace) => {
      trace.record();
      trace.listen((index, hash, line) => {
        if (hash === hashes[index]) return void (events = index + 1);
        [events, second] = [index, line];
        throw new Diverged("the second run diverged from the first");
      });
    });
    if (events === hashes.length) return undefined;
  } catch (error) {
    if (!(error instanceof Diverged)) throw error;
  }
  const before = lines.slice(Math.max(0, events - CONTEXT_LINES), events);
  return { event: events, first: lines[events] ?? "", second, before };
}

function record(run: (attach: (trace: Trace) => void) => unknown): Recording {
  let recording: Recording | undefined;
  const result = run((trace) => (recording = trace.record()));
  if (isThenable(result))
    throw new TypeError("findDivergence: the function must be synchronous, and this one is async");
  if (recording === undefined)
    throw new TypeError(
      "findDivergence: the function did not call attach(simulator.trace), so no event can be compared",
    );
  return recording;
}

/** Formats a divergence as text, with the lines before it. */
export function formatDivergence(divergence: Divergence): string {
  const { event, first, second, before } = divergence;
  return [
    `the same seed gave two runs; they diverge at event ${event}:`,
    ...before.map((line) => `    ${line}`),
    `  1 ${first === "" ? "(ended)" : first}`,
    `  2 ${second === "" ? "(ended)" : second}`,
  ].join("\n");
}
