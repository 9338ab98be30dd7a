/** The benchmark's workloads: three servers and a client, steady or failing over, with or without the checkers. */
import type { Millis } from "../../core/actor.ts";
import type { ServerConfig } from "../../core/config.ts";
import { invariant } from "../../core/invariant.ts";
import { Peer } from "../../core/server/peer/peer.ts";
import { StepChecker } from "../../sim/checkers/steps/step-checker.ts";
import { ensembleCheckers } from "../../sim/checkers/all.ts";
import { majorityOf } from "../../sim/ensemble/electorate.ts";
import { Ensemble, FAST_ENSEMBLE } from "../../sim/ensemble/ensemble.ts";
import { SteadyClient } from "./steady-client.ts";
import type { Pace } from "./steady-client.ts";
import type { Finding } from "../../sim/base/finding.ts";

export interface Ran {
  readonly events: number;
  /** Simulated. */
  readonly seconds: number;
}
export type Run = (seed: number, checked: boolean) => Ran;

/** The tick and the timeouts. */
export interface Times {
  readonly config: Pick<ServerConfig, "tickTime" | "minSessionTimeout" | "maxSessionTimeout">;
  readonly session: Millis;
}
/** ZooKeeper's own. */
export const USUAL: Times = {
  config: { tickTime: 2000, minSessionTimeout: 4000, maxSessionTimeout: 40_000 },
  session: 15_000,
};
/** The simulator's own, which campaigns use: more happens in a simulated second. */
export const SHORT: Times = { config: FAST_ENSEMBLE, session: 1000 };

const SERVERS = 3;
/** When the leader's power fails, and how long until a new one has to serve. */
const FAILS_AT: Millis = 5000;
const SERVED_WITHIN: Millis = 24_000;
const FAIL_OVER_LASTS: Millis = 30_000;
/** Ten requests a second, every other one a write. */
const LIGHT: Pace = { every: 100, writeEvery: 2 };
const WRITES: Pace = { every: 500, writeEvery: 1 };

export function lightLoad(times: Times, seconds: number): Run {
  return (seed, checked) => {
    const { ensemble } = begin(seed, checked, times, LIGHT);
    return lasting(ensemble, seconds * 1000);
  };
}

/** The leader's power fails, a new one serves the client, and the old one comes back and follows. */
export function failOver(times: Times): Run {
  return (seed, checked) => {
    const { ensemble, client } = begin(seed, checked, times, WRITES);
    ensemble.world.run({ until: FAILS_AT });
    const first = ensemble.leader();
    invariant(first !== undefined, "a server leads within seconds");
    ensemble.crash(first, "mixed");
    const before = client.served;
    // A request that was in flight when the power failed may still be answered.
    const served = ensemble.until(() => client.served > before + 1 && ensemble.leader() !== undefined, SERVED_WITHIN);
    invariant(served, "a new leader serves the client");
    ensemble.start(first);
    const ran = lasting(ensemble, FAIL_OVER_LASTS);
    invariant(ensemble.serving().length === SERVERS, "the old leader follows the new one");
    return ran;
  };
}

function begin(seed: number, checked: boolean, { config, session }: Times, pace: Pace) {
  const ensemble = new Ensemble({ seed, servers: SERVERS, config, boot: (own, chance) => new Peer(own, chance) });
  if (checked) attachCheckers(ensemble, seed);
  ensemble.start();
  const client = new SteadyClient(ensemble.clientAddresses, seed, session, pace);
  ensemble.world.addHost({ name: "client", boot: () => client }).start();
  return { ensemble, client };
}

function attachCheckers(ensemble: Ensemble, seed: number): void {
  const report = (name: string, { text: what }: Finding): never => {
    throw new Error(`seed ${seed}: ${name}: ${what}`);
  };
  const voters = majorityOf(ensemble.voters);
  const filesOf = (host: string) => ensemble.host(host).disk.files();
  const { observers, truth } = ensembleCheckers(report, filesOf, new Set(ensemble.names), () => voters);
  for (const observer of observers) ensemble.world.hear(observer);
  StepChecker.attach(ensemble, truth, report);
}

function lasting({ world }: Ensemble, until: Millis): Ran {
  world.run({ until });
  return { events: world.events, seconds: until / 1000 };
}
