/**
 * Runs a scenario's probes: scripted tests of healthy servers, where each request has exactly one correct outcome
 * (invariant P1). Client probes run beside other clients; conformance probes get the servers to themselves.
 */
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { Ensemble } from "../ensemble/ensemble.ts";
import { FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import { pick } from "../base/random.ts";
import { isTooSlowForProbes } from "../scenario/bounds.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { acls, auditLog, logins } from "./access.ts";
import type { ProbeContext } from "./probe.ts";
import { flood, malformed, resume, silence } from "./sessions.ts";
import { words } from "./four-letter-words.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import { CONFORMANCE, conformanceFits } from "./conformance/table.ts";
import { isConformance } from "../scenario/probe-names.ts";
import { Testbed } from "./conformance/testbed.ts";
import type { ProbeConnection } from "./connection.ts";
import { ProbeFailure } from "./expect.ts";
import { ProbeHost } from "./host.ts";
import { modeOf } from "./probe.ts";
import type { ClientProbeName, ProbeName } from "../scenario/probe-names.ts";
import type { ProbeRunner, ProbeStart } from "../run/probe-runner.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { InvariantId } from "../base/invariants.ts";

const PROBES: Readonly<Record<ClientProbeName, (context: ProbeContext) => void>> = {
  resume,
  silence,
  malformed,
  flood,
  acls,
  logins,
  audit: auditLog,
  words,
};
export class Probes implements ProbeRunner {
  readonly audit: string[] = [];
  provoked: readonly InvariantId[] | undefined;
  count = 0;
  readonly conformance: ProbeStart[] = [];
  readonly #scenario: Scenario;
  readonly #report: ReportViolation;
  #host: ProbeHost | undefined;

  constructor(scenario: Scenario, report: ReportViolation) {
    this.#scenario = scenario;
    this.#report = report;
  }

  runClients(ensemble: Ensemble, listed: readonly string[]): void {
    const { world, roles } = ensemble;
    const scenario = this.#scenario;
    if (scenario.probes === undefined) return;
    const host = (this.#host = new ProbeHost(world));
    const config = { ...DEFAULT_SERVER_CONFIG, ...FAST_ENSEMBLE, ...scenario.config };
    const names = serversForClients(scenario, ensemble, listed);
    for (const [i, name] of scenario.probes.entries()) {
      if (isConformance(name) || isTooSlowForProbes(scenario)) continue;
      const prng = world.fork(`probe ${name}`);
      const server = pick(prng, names);
      const resumesAt = scenario.ensemble.localSessionsEnabled === true ? [server] : names;
      const connect = (): ProbeConnection => host.connect(server);
      const [mode, path] = [modeOf(roles.of(server)), `/probe${i}`];
      const context = { host, prng, config, mode, resumesAt, audit: this.audit, path, connect };
      if (!this.#passes(name, { server }, () => PROBES[name](context))) return;
    }
  }

  runConformance(ensemble: Ensemble, truth: DiskTruth): void {
    const scenario = this.#scenario;
    const names = (scenario.probes ?? []).filter(isConformance).filter((name) => conformanceFits(name, scenario));
    // A restart would expose damage that the probes do not expect.
    if (names.length === 0 || ensemble.names.some((name) => truth.mayBeDamaged(name))) return;
    const bed = new Testbed(scenario, ensemble, this.#host!, truth, this.audit);
    for (const name of names) {
      const { parts, provokes = [] } = CONFORMANCE[name];
      this.provoked = provokes;
      this.conformance.push({ name, at: ensemble.world.now });
      bed.prng = ensemble.world.fork(`probe ${name}`);
      const passes = this.#passes(name, bed, () => {
        for (const part of parts) {
          bed.reset();
          part(bed);
        }
      });
      if (!passes) return;
    }
  }

  #passes(name: ProbeName, subject: { readonly server: string }, run: () => void): boolean {
    this.count++;
    try {
      run();
      return true;
    } catch (error) {
      if (!(error instanceof ProbeFailure)) throw error;
      this.#report("P1", finding`${{ server: subject.server }} fails the probe "${name}": ${error.message}`);
      return false;
    }
  }
}

/** A learner takes the place of a leader that serves no clients, so that a seed's other choices stay the same. */
function serversForClients(scenario: Scenario, ensemble: Ensemble, names: readonly string[]): readonly string[] {
  if (scenario.ensemble.leaderServes !== false) return names;
  const leader = ensemble.leader();
  const learner = names.find((name) => name !== leader);
  return names.map((name) => (name === leader ? (learner ?? name) : name));
}
