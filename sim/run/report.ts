/** What a run takes besides its scenario, and what it returns. */
import type { Millis } from "../../core/actor.ts";
import type { MutantName } from "../../core/pipeline/state.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import type { Budget } from "../faults/budget.ts";
import type { FactListener } from "../kernel/facts.ts";
import type { Simulator } from "../kernel/simulator.ts";
import type { ProbeStart } from "../probes/run-probes.ts";
import type { ClientHistory } from "../workload/history.ts";
import type { Mark } from "./marks.ts";

export interface Violation {
  /** An id from checkers/invariants.ts. */
  readonly invariant: string;
  readonly what: string;
  /** When it happened, which may have come out later: milliseconds after the world began. */
  readonly at: Millis;
}

export interface RunOptions {
  readonly mutants?: ReadonlySet<MutantName>;
  /** Gets the run before anything happens. `truth`: what is on the servers' disks. */
  readonly attach?: (world: Simulator, history: ClientHistory, truth: DiskTruth) => void;
  readonly listeners?: readonly FactListener[];
  /** Skips the `idle` phase. */
  readonly brief?: boolean;
  /** What need not hold, instead of what the faults may cost at worst. */
  readonly budget?: Budget;
}

export interface Report {
  /** Over every event of the run. */
  readonly hash: number;
  /** The first thing that went wrong. */
  readonly violation: Violation | undefined;
  readonly events: number;
  /** Milliseconds of virtual time. */
  readonly lasted: Millis;
  /** How often each invariant's premise occurred. */
  readonly premises: ReadonlyMap<string, number>;
  /** Branches of the protocol that were seen, and how often. */
  readonly marks: ReadonlyMap<Mark, number>;
  /** What the faults that took effect have waived. */
  readonly waived?: Budget;
  /** The conformance probes that ran. */
  readonly conformance?: readonly ProbeStart[];
}
