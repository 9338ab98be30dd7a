/** A checker receives the protocol events (facts) that servers report, reports violations and counts its checks. */
import type { FactListener } from "../faults/simulator.ts";
import type { FactName } from "../world/host/facts.ts";

export interface Checker extends FactListener {
  /** The ids of the invariants that it checks. */
  readonly name: string;
  /** The only facts that it receives. */
  readonly hears: readonly FactName[];
  /** How many checks it made. If this is 0 after many runs, they never exercised the checker. */
  readonly premises: number;
}
