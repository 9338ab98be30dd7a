/**
 * Escapes the text that a scenario file has put into a timeline. `formatTimeline` does not, because the timeline of a test
 * keeps the lines and colours of its assertion.
 */
import { escapeControls, escapeLine } from "../../core/base/printable.ts";
import { labelOf } from "../base/invariants.ts";
import type { Violation } from "../run/report.ts";
import type { Line } from "./interval.ts";
import type { Timeline } from "./timeline.ts";

/** The only invariant whose violation takes several lines. The checker has escaped each of them. */
const LINEARIZABILITY = "C1";

export function escapeTimeline(timeline: Omit<Timeline, "report">): Omit<Timeline, "report"> {
  const { lines, causes = [], verdict } = timeline;
  return {
    ...timeline,
    lines: lines.map(escapeText),
    causes: causes.map(escapeText),
    verdict: verdict.map(escapeVerdict),
  };
}

export function escapeText<T extends Pick<Line, "text">>(line: T): T {
  return { ...line, text: escapeLine(line.text) };
}

export function escapeViolation({ invariant, what }: Violation): string {
  return invariant === LINEARIZABILITY ? escapeControls(what) : escapeLine(what);
}

function escapeVerdict(text: string): string {
  return text.startsWith(labelOf(LINEARIZABILITY)) ? escapeControls(text) : escapeLine(text);
}
