/** The interface of probes (scripted tests of healthy servers). It is passed in, so that a run need not load them. */
import type { DiskTruth } from "../checkers/disk-truth.ts";
import type { Ensemble } from "../ensemble/ensemble.ts";
import type { Micros } from "../base/time.ts";
import type { ProbeName } from "../scenario/probe-names.ts";
import type { ReportViolation } from "../base/finding.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { invariant } from "../../core/invariant.ts";
import type { InvariantId } from "../base/invariants.ts";

export interface ProbeStart {
  readonly name: ProbeName;
  readonly at: Micros;
}

export interface ProbeRunner {
  readonly audit: string[];
  /** Set once a conformance probe controls the servers: the invariants that its own misbehaviour breaks. */
  readonly provoked: readonly InvariantId[] | undefined;
  readonly count: number;
  readonly conformance: readonly ProbeStart[];
  /** Runs the client probes beside the scenario's clients, with the scenario's settings. */
  runClients(ensemble: Ensemble, servers: readonly string[]): void;
  /** Must be last in a run: conformance probes end the scenario's clients and restart the servers. */
  runConformance(ensemble: Ensemble, truth: DiskTruth): void;
}

export type CreateProbes = (scenario: Scenario, report: ReportViolation) => ProbeRunner;

export const noProbes: CreateProbes = ({ probes = [] }) => {
  invariant(probes.length === 0, "a scenario with probes is run with runScenario");
  return { audit: [], provoked: undefined, count: 0, conformance: [], runClients() {}, runConformance() {} };
};
