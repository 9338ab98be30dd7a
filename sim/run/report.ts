import type { Millis } from "../../core/actor.ts";
import type { MutantName } from "../../core/pipeline/state.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import type { Waivers } from "../faults/waivers.ts";
import type { FactListener, Simulator } from "../faults/simulator.ts";
import type { ProbeStart } from "./probe-runner.ts";
import type { ClientHistory } from "../workload/history.ts";
import type { Mark } from "./marks.ts";

/** A violated invariant. */
export interface Violation {
  /** Its id in docs/invariants.md, such as `I6`. */
  readonly invariant: string;
  /** What was observed. */
  readonly what: string;
  /** When it happened, in virtual milliseconds. It may have been detected later. */
  readonly at: Millis;
}

/** Options of {@link runScenario}. */
export interface RunOptions {
  /** Bugs to plant in the servers. */
  readonly mutants?: ReadonlySet<MutantName>;
  /** Called before the first event, to observe the run. `truth`: what is on the servers' disks. */
  readonly attach?: (world: Simulator, history: ClientHistory, truth: DiskTruth) => void;
  /** Receive every host's protocol events. */
  readonly listeners?: readonly FactListener[];
  /** Skips the `idle` phase. */
  readonly brief?: boolean;
  /** The guarantees to waive. Default: those that the scenario's faults can break. */
  readonly budget?: Waivers;
}

/** The result of {@link runScenario}. */
export interface Report {
  /** A hash of every event. Equal hashes mean identical runs. */
  readonly hash: number;
  /** The first violation; undefined if all invariants held. */
  readonly violation: Violation | undefined;
  /** The number of events. */
  readonly events: number;
  /** Milliseconds of virtual time. */
  readonly lasted: Millis;
  /** How many checks were made, by invariant. */
  readonly premises: ReadonlyMap<string, number>;
  /** The protocol branches that the run reached, and how often. */
  readonly marks: ReadonlyMap<Mark, number>;
  /** What the faults that took effect have waived. */
  readonly waived?: Waivers;
  /** The conformance probes that ran. */
  readonly conformance?: readonly ProbeStart[];
}
