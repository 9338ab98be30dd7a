import type { Millis } from "../../core/actor.ts";
import type { MutantName } from "../../core/mutants.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import type { Waivers } from "../faults/waivers.ts";
import type { Simulator } from "../faults/simulator.ts";
import type { ProbeStart } from "./probe-runner.ts";
import type { ClientHistory } from "../workload/history.ts";
import type { Mark } from "./marks.ts";
import type { OptionNames } from "../../core/base/options.ts";
import type { FactListener, Observer } from "../faults/fact-listener.ts";
import type { Subjects } from "../base/finding.ts";
import type { InvariantId } from "../base/invariants.ts";
import type { Account } from "./account.ts";

/** A violated invariant. */
export interface Violation {
  /** Its id in docs/reference/invariants.md, such as `I6`. A failure of another kind has a name instead, such as `determinism`. */
  readonly invariant: InvariantId | (string & {});
  /** What was observed, for people. Its wording may change. */
  readonly what: string;
  /** When it happened, in virtual milliseconds. It may have been detected later. */
  readonly at: Millis;
  /** The hosts, txns, sessions, paths and requests that it is about. Absent in the files of earlier releases. */
  readonly subjects?: Subjects;
}

/** Options of {@link runScenario}. */
export interface RunOptions {
  /** Bugs to plant in the servers. */
  readonly mutants?: ReadonlySet<MutantName>;
  /** Called before the first event, to observe the run. `truth`: what is on the servers' disks. */
  readonly attach?: (world: Simulator, history: ClientHistory, truth: DiskTruth) => void;
  /** Receive every host's protocol events. */
  readonly listeners?: readonly (Observer | FactListener)[];
  /** Skips the final check of an idle ensemble. */
  readonly brief?: boolean;
  /**
   * The guarantees not to check, from the start of the run. Default: those that the scenario's faults, such as a lost
   * disk, can break. What the clients saw before such a fault is then still checked.
   */
  readonly budget?: Waivers;
  /** A fault that is never injected, has no effect or is cut short is a violation, unless the fault is `optional`. */
  readonly requireFaults?: boolean;
  /** @internal Called when the setup of a procedure has ended. */
  readonly onSetupEnd?: () => void;
}

/** The result of {@link runScenario}. */
export interface Report {
  /** A hash of every event. Equal hashes mean identical runs. */
  readonly hash: number;
  /** The first violation; undefined if all invariants held. */
  readonly violation: Violation | undefined;
  /** An earlier step that the specification forbids, or a failed recovery of a copy of a disk. */
  readonly wrongStep?: Violation;
  /** What became of each fault and each step. */
  readonly account: Account;
  /** The number of events. */
  readonly events: number;
  /** Milliseconds of virtual time. */
  readonly lasted: Millis;
  /** How many checks were made, by invariant. */
  readonly premises: ReadonlyMap<string, number>;
  /** The protocol branches that the run reached, and how often. */
  readonly marks: ReadonlyMap<Mark, number>;
  /** The thresholds that the run crossed, and the modes that it was in. Only runs of an ensemble record them. */
  readonly crossed?: readonly string[];
  /** The guarantees that were not checked, because faults that took effect can break them. */
  readonly waived?: Waivers;
  /** The parts of the run that were not checked against the specification, such as clients' results. Absent if there are none. */
  readonly uncheckedSteps?: readonly string[];
  /** The phases that could check nothing, each with the reason. Absent if there are none. */
  readonly skippedPhases?: readonly string[];
  /** The scripted protocol tests that ran. */
  readonly conformance?: readonly ProbeStart[];
}

export const RUN_OPTIONS: OptionNames<RunOptions> = {
  mutants: true,
  attach: true,
  listeners: true,
  brief: true,
  budget: true,
  requireFaults: true,
  onSetupEnd: true,
};
