/** What every checker is: somebody who listens to facts, names what is wrong, and counts what there was to check. */
import type { FactListener } from "../faults/simulator.ts";
import type { FactName } from "../world/host/facts.ts";

export interface Checker extends FactListener {
  /** The invariants it holds servers to. */
  readonly name: string;
  /** It is told of these facts and of no others. */
  readonly hears: readonly FactName[];
  /** How often its premise occurred. A checker that stands at 0 after a campaign has checked nothing. */
  readonly premises: number;
}
