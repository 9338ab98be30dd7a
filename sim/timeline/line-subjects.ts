/** What each line of a timeline is about, so that the run page can select that event. */
import type { About, Line } from "./interval.ts";

export type LineSubject = About["subject"] | "violation";

/** Beside the lines, because those are plain data for users. */
const subjects: WeakMap<Line, LineSubject> = new WeakMap();

export function withSubject(line: Line, subject: LineSubject): Line {
  subjects.set(line, subject);
  return line;
}

export function subjectOf(line: Line): LineSubject {
  return subjects.get(line);
}
