/** The time that a line of a timeline covers. All that the line says is true by its end. */
import type { Micros } from "../base/time.ts";

/** Events that are at most this far apart may share a line and its time. */
export const TOGETHER: Micros = 50_000;

export interface Span {
  readonly at: Micros;
  /** The time of the last event. Default: `at`. */
  readonly until?: Micros;
}

export function endOf({ at, until = at }: Span): Micros {
  return until;
}

/** From the first beginning to the last end. `Math.min(...times)` would overflow the stack on a long run. */
export function covering(spans: readonly Span[]): Required<Span> {
  return {
    at: spans.reduce((first, { at }) => Math.min(first, at), Infinity),
    until: spans.reduce((last, span) => Math.max(last, endOf(span)), -Infinity),
  };
}
