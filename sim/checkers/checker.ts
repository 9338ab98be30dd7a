import type { Observer } from "../faults/fact-listener.ts";

/** A checker observes a run, reports violations and counts its checks. */
export interface Checker extends Observer {
  /** The ids of the invariants that it checks. */
  readonly name: string;
  /** How many checks it made. If this is 0 after many runs, they never exercised the checker. */
  readonly premises: number;
}
