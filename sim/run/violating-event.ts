/** The exact event behind a violation, for its causes. It is kept beside the violation, because reports store those. */
import type { Finding, HostAction } from "../base/finding.ts";
import type { Micros } from "../base/time.ts";
import type { Violation } from "./report.ts";

export interface ViolatingEvent {
  readonly at: Micros;
  /** Undefined if the checker knows only the time. */
  readonly action: HostAction | undefined;
}

const events = new WeakMap<Violation, ViolatingEvent>();

export function withViolatingEvent(violation: Violation, { action }: Finding, at: Micros): Violation {
  events.set(violation, { at, action });
  return violation;
}

/** Undefined unless a checker of a simulated scenario has reported the violation, and knows its event. */
export function violatingEventOf(violation: Violation): ViolatingEvent | undefined {
  return events.get(violation);
}
