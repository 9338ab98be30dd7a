/** Runs a scenario's probes (P1). The servers are healthy by then, so each request has exactly one correct outcome. */
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { Blame } from "../checkers/checker.ts";
import type { Ensemble } from "../run/ensemble.ts";
import { FAST_ENSEMBLE } from "../run/ensemble.ts";
import { pick } from "../faults/fault-kind.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { acls, auditLog, logins } from "./access.ts";
import type { ProbeContext } from "./probe.ts";
import { flood, malformed, resume, silence } from "./sessions.ts";
import { words } from "./words.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import type { ConformanceName } from "./conformance/table.ts";
import { CONFORMANCE, CONFORMANCE_NAMES, conformanceFits, isConformance } from "./conformance/table.ts";
import { Testbed } from "./conformance/testbed.ts";
import type { ProbeConnection } from "./connection.ts";
import { ProbeFailure } from "./expect.ts";
import { ProbeHost } from "./host.ts";
import { modeOf } from "./probe.ts";
import type { Micros } from "../kernel/events.ts";

export const CLIENT_PROBE_NAMES = [
  "resume",
  "silence",
  "malformed",
  "flood",
  "acls",
  "logins",
  "audit",
  "words",
] as const;
type ClientProbeName = (typeof CLIENT_PROBE_NAMES)[number];
export type ProbeName = ClientProbeName | ConformanceName;
export const PROBE_NAMES: readonly ProbeName[] = [...CLIENT_PROBE_NAMES, ...CONFORMANCE_NAMES];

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
const REFUSING_SETTINGS = [
  "maxCnxns",
  "maxClientCnxns",
  "juteMaxBuffer",
  "largeRequestMaxBytes",
  "throttledOpWaitTime",
  "sessionlessCnxnTimeout",
] as const;

/** False if a healthy server may refuse a correct client, or an epoch may run out of zxids. */
export function allowsProbes({ config, ensemble, connectionTokens }: Scenario): boolean {
  return (
    connectionTokens === undefined &&
    !ensemble.initialCounter &&
    REFUSING_SETTINGS.every((name) => config[name] === undefined)
  );
}

export interface ProbeStart {
  readonly name: ProbeName;
  readonly at: Micros;
}

export class Probes {
  /** The servers' audit events. */
  readonly audit: string[] = [];
  /** Set once a conformance probe controls the servers: the invariants that its own misbehaviour breaks. */
  provoked: readonly string[] | undefined;
  /** How many have run. */
  count = 0;
  readonly conformance: ProbeStart[] = [];
  readonly #scenario: Scenario;
  readonly #blame: Blame;
  #host: ProbeHost | undefined;

  constructor(scenario: Scenario, blame: Blame) {
    this.#scenario = scenario;
    this.#blame = blame;
  }

  /** Beside the scenario's clients, with the scenario's settings. */
  runClients({ world, names, roles }: Ensemble): void {
    const scenario = this.#scenario;
    if (scenario.probes === undefined) return;
    const host = (this.#host = new ProbeHost(world));
    const config = { ...DEFAULT_SERVER_CONFIG, ...FAST_ENSEMBLE, ...scenario.config };
    for (const [i, name] of scenario.probes.entries()) {
      if (isConformance(name)) continue;
      const prng = world.fork(`probe ${name}`);
      const server = pick(prng, names);
      const resumesAt = scenario.ensemble.localSessionsEnabled === true ? [server] : names;
      const connect = (): ProbeConnection => host.connect(server);
      const context = {
        host,
        prng,
        config,
        mode: modeOf(roles.of(server)),
        resumesAt,
        audit: this.audit,
        path: `/probe${i}`,
        connect,
      };
      if (!this.#passes(name, { server }, () => PROBES[name](context))) return;
    }
  }

  /** Last in a run: these end the scenario's clients, and restart the servers. */
  runConformance(ensemble: Ensemble, truth: DiskTruth): void {
    const scenario = this.#scenario;
    const names = (scenario.probes ?? []).filter(isConformance).filter((name) => conformanceFits(name, scenario));
    // A restart would expose damage that the probes do not expect.
    if (names.length === 0 || ensemble.names.some((name) => truth.mayBeDamaged(name))) return;
    const bed = new Testbed(scenario, ensemble, this.#host!, truth, this.audit);
    for (const name of names) {
      const { run, provokes = [] } = CONFORMANCE[name];
      this.provoked = provokes;
      this.conformance.push({ name, at: ensemble.world.now });
      const passes = this.#passes(name, bed, () => {
        bed.reset(name);
        run(bed);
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
      this.#blame("P1", `${subject.server} fails the probe "${name}": ${error.message}`);
      return false;
    }
  }
}
