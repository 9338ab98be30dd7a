/** The types of the table of checkers: what a row gets from a run, and what it gives back. */
import type { ServerConfig } from "../../../core/config.ts";
import type { ReportViolation } from "../../base/finding.ts";
import type { Micros } from "../../base/time.ts";
import type { AcceptedLosses } from "../../checkers/accepted-losses.ts";
import type { AgreedModels } from "../../checkers/agreed-models.ts";
import type { Consensus } from "../../checkers/all.ts";
import type { Checker } from "../../checkers/checker.ts";
import type { DeadSessions } from "../../checkers/dead-sessions.ts";
import type { DerivedState, Inspector } from "../../checkers/derived-state.ts";
import type { DiskTruth } from "../../checkers/disk-truth.ts";
import type { Epochs } from "../../checkers/epochs.ts";
import type { Fallbacks } from "../../checkers/fallbacks.ts";
import type { Health } from "../../checkers/health.ts";
import type { Terms } from "../../checkers/history/expiry.ts";
import type { TxnSteps } from "../../checkers/history/progress.ts";
import type { RecoveryCheck } from "../../checkers/recovery-check/recovery-check.ts";
import type { SetAside } from "../../checkers/set-aside.ts";
import type { StandaloneLog } from "../../checkers/standalone-log.ts";
import type { StepChecker } from "../../checkers/steps/step-checker.ts";
import type { Voters } from "../../checkers/voters.ts";
import type { WaiverTracker } from "../../checkers/waivers/tracker.ts";
import type { ServerDatabase, WholeState } from "../../checkers/whole-state.ts";
import type { Ensemble } from "../../ensemble/ensemble.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { Simulator } from "../../faults/simulator.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { Admin } from "../../workload/admin.ts";
import type { ClientHistory } from "../../workload/history.ts";
import type { Disk } from "../../world/disk/disk.ts";
import type { Crossings } from "../crossings.ts";
import type { ProbeRunner } from "../probe-runner.ts";
import type { RunOptions } from "../report.ts";
import type { ResultChecks } from "../results/result-checks.ts";
import type { StandaloneHistory } from "../results/standalone-history.ts";
import type { Verdict } from "../verdict.ts";
import type { Branches } from "./branches.ts";
import type { Server } from "./servers.ts";

export type RunType = "ensemble" | "standalone" | "procedure";

/** The checkers that phases and later rows read. Those of a row that the run skips are absent. */
export interface Checkers extends Consensus {
  readonly results: ResultChecks;
  readonly truth: DiskTruth;
  readonly voters: Voters;
  readonly setAside: SetAside;
  readonly epochs: Epochs;
  readonly terms: Terms;
  readonly health: Health;
  readonly txnSteps: TxnSteps;
  readonly models: AgreedModels;
  readonly log: StandaloneLog;
  readonly served: StandaloneHistory;
  /** Only in a run of an ensemble. */
  readonly steps: StepChecker;
  /** Only in a procedure. */
  readonly branches: Branches;
  readonly losses: AcceptedLosses;
  readonly states: WholeState;
  readonly recoveries: RecoveryCheck<Server>;
  readonly deadSessions: DeadSessions;
  readonly fallbacks: Fallbacks;
  readonly derived: DerivedState;
}

export interface CheckedRun {
  readonly kind: RunType;
  readonly scenario: Scenario;
  readonly options: RunOptions;
  readonly ensemble: Ensemble;
  readonly world: Simulator;
  readonly verdict: Verdict;
  readonly report: ReportViolation;
  readonly history: ClientHistory;
  readonly waivers: WaiverTracker;
  readonly admin: Admin;
  readonly probes: ProbeRunner;
  readonly crossings: Crossings;
  /** While a row is created, it has the checkers of the rows before it. */
  readonly checkers: Checkers;
  /** The latest process of each server. It stays here after it has ended. */
  readonly processes: ReadonlyMap<string, Server>;
  databaseOf(host: string): ServerDatabase | undefined;
  isStandalone(host: string): boolean;
  /** The same text for servers that an operator has configured with the same members. */
  ensembleOf(host: string): string;
  /** The server that `host` knows by `id`. */
  nameOf(id: number, host: string): string;
  /** A process of `host` on `disk`, which is its own or a copy. */
  createServer(config: ServerConfig, seed: number, host: string, disk: Disk): Server;
}

/** One row's part in a run. */
export interface Check {
  readonly checkers?: Partial<Checkers>;
  /** They hear of each event in this order, after those of the earlier rows. */
  readonly observers?: readonly Observer[];
  readonly inspector?: Inspector;
  /** Called whenever the run tests the condition that it waits for. */
  readonly onPoll?: () => void;
  /** The run waits while an idle server has yet to finish what `whenIdle` checks. */
  readonly isBusy?: (healthySince: Micros) => boolean;
  /** Called when the servers are healthy and idle. No fault has affected a disk since `healthySince`. */
  readonly whenIdle?: (healthySince: Micros) => void;
  /** Called after a wrong step, and before probes forge histories. */
  readonly stop?: () => void;
  readonly atEnd?: () => void;
  /** How many checks it has made, by invariant. */
  readonly premises?: () => Readonly<Record<string, number>>;
  /** What it has left out, for the report's `uncheckedSteps`. */
  readonly unchecked?: () => readonly (string | undefined)[];
}

/** The part of checkers that only observe, and count their premises under their names. */
export function observing(...observers: readonly Checker[]): Check {
  return { observers, premises: () => Object.fromEntries(observers.map(({ name, premises }) => [name, premises])) };
}
