/**
 * Generates an incident of production size: ticks of seconds, a real server's election timers, a wide-area network, and
 * outages and stalls of minutes. The other generators' runs end before most of the servers' longer timers fire.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { faultAt, isolate } from "../faults/records.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { PRODUCTION_ELECTION, ticksOf } from "../scenario/production.ts";
import type { ClientPlan, PhaseName, Scenario } from "../scenario/scenario.ts";
import { clientsOf, PHASE_NAMES, scenario, serversOf } from "../scenario/scenario.ts";
import { TROUBLE_NAMES } from "../scenario/troubles.ts";
import { whyNotInLibrary } from "../workload/library/operations.ts";
import { RECIPE_NAMES } from "../workload/recipes.ts";
import { FAST_NETWORK, LINUX_NETWORK } from "../world/network/network.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawDisk } from "./draw-scenario.ts";
import { drawRequestMix, drawSteps } from "./draw-steps.ts";

const MINUTE: Millis = 60_000;
/** By then the servers have a leader, and the clients their sessions. */
const FAULTS_FROM: Millis = 10_000;

interface Period {
  readonly at: Millis;
  readonly lasts: Millis;
}

interface Hosts {
  readonly servers: readonly string[];
  readonly clients: readonly string[];
}

/** Undefined if `only` allows none of the faults of an incident. */
export function drawIncident(
  seed: number,
  options: Pick<DrawOptions, "servers" | "only">,
  standalone: boolean,
): Scenario | undefined {
  const prng = new Prng(seed).fork("incident");
  const voters = standalone ? 1 : (options.servers ?? pick(prng, [3, 3, 5]));
  const observers = !standalone && prng.chance(1, 5) ? 1 : 0;
  const servers = serversOf({ voters, observers });
  const periods = drawPeriods(prng);
  const clients = drawClients(prng.fork("clients"), periods, servers);
  const hosts = { servers, clients: clientsOf({ clients }) };
  const faults = periods.flatMap((period) => drawOutage(prng, period, hosts, options.only));
  if (faults.length === 0) return undefined;
  const latency = pick(prng, [1, 20, 40, 80, 150]) * MICROS_PER_MILLI;
  return scenario({
    name: `seed-${seed}`,
    about: "An incident of production size.",
    seed,
    voters,
    observers,
    config: {
      ...ticksOf(pick(prng, [2000, 2000, 3000])),
      snapCount: pick(prng, [10, 100]),
      extendedTypesEnabled: true,
      ...(prng.chance(1, 6) && { readOnlyModeEnabled: true }),
    },
    network: {
      ...pick(prng, [FAST_NETWORK, LINUX_NETWORK]),
      latency: [latency / pick(prng, [1, 2]), latency],
      segmentation: "whole",
    },
    disk: drawDisk(prng),
    clients,
    faults,
    calmAt: Math.max(...periods.map(({ at, lasts }) => at + lasts)) + pick(prng, [-1, 10_000, 40_000]),
    ...(standalone ? { standalone, phases: ["aftermath"] } : drawEnsembleFields(prng)),
  });
}

function drawEnsembleFields(prng: Prng): Pick<Scenario, "ensemble" | "phases" | "trouble"> {
  const always: readonly PhaseName[] = ["quorum", "service", "answers"];
  return {
    ensemble: {
      ...PRODUCTION_ELECTION,
      emptyStartNeedsAllVoters: true,
      ...(prng.chance(1, 4) && { recoverFromBestCopy: true }),
    },
    phases: PHASE_NAMES.filter((name) => always.includes(name) || (name !== "load" && prng.chance(1, 3))),
    ...(prng.chance(1, 5) && { trouble: pick(prng, TROUBLE_NAMES) }),
  };
}

/** One period of minutes, and up to two shorter ones, which begin during it or during the recovery from it. */
function drawPeriods(prng: Prng): Period[] {
  const first = { at: FAULTS_FROM + prng.below(10_000), lasts: MINUTE + prng.below(pick(prng, [2, 2, 5]) * MINUTE) };
  const others = Array.from({ length: prng.below(3) }, () => ({
    at: first.at + (prng.chance(1, 2) ? prng.below(first.lasts) : first.lasts + prng.below(3000)),
    lasts: 1000 + prng.below(MINUTE),
  }));
  return [first, ...others];
}

function drawOutage(prng: Prng, { at, lasts }: Period, hosts: Hosts, only?: readonly string[]): ScheduledFault[] {
  const { servers, clients } = hosts;
  const server = pick(prng, servers);
  const client = pick(prng, clients);
  const host = servers.length === 1 ? server : pick(prng, [server, "leader", "followers", "servers"]);
  const faults: Fault[] = [
    { kind: "crash", host, seed: 0, down: lasts },
    { kind: "crash", host, seed: 0, down: lasts, power: "nothing" },
    { kind: "pause", host, lasts },
    { kind: "pause", host: client, lasts },
    { kind: "slowDisk", host, by: 500 + prng.below(pick(prng, [3000, 30_000])), lasts },
    { kind: "diskFull", host, room: 0, lasts },
    isolate(client, servers, lasts),
    isolate(server, [...servers, ...clients], lasts, prng.chance(1, 2)),
  ];
  if (servers.length > 1)
    faults.push(
      { kind: "partition", groups: [["leader"], ["followers"]], oneWay: prng.chance(1, 3), lasts },
      { kind: "partition", groups: servers.map((name) => [name]), oneWay: false, lasts },
      { kind: "slow", from: "leader", to: "followers", by: 500 + prng.below(10_000), lasts },
    );
  const allowed = faults.filter(({ kind }) => only?.includes(kind) ?? true);
  return allowed.length === 0 ? [] : [faultAt(at, pick(prng, allowed))];
}

/** Their requests cluster around the starts and the ends of the periods. */
function drawClients(prng: Prng, periods: readonly Period[], servers: readonly string[]): ClientPlan[] {
  const edges = periods.flatMap(({ at, lasts }) => [at, at + lasts]);
  const moment = (): Millis => pick(prng, edges) - 3000 + prng.below(pick(prng, [4000, 30_000]));
  const mix = drawRequestMix(prng, true, false);
  const recipe = prng.chance(1, 5) ? pick(prng, RECIPE_NAMES) : undefined;
  return Array.from({ length: 2 + prng.below(pick(prng, [4, 4, 4, 20])) }, (): ClientPlan => {
    const library = prng.chance(1, 3);
    const plan = {
      sessionTimeout: pick(prng, [10_000, 30_000, 40_000]),
      reconnectDelayMax: pick(prng, [1000, 4000]),
      pipeline: 1 + prng.below(4),
      ...(library && { library, fastFailover: true }),
    };
    if (recipe !== undefined)
      return { ...plan, steps: [], plays: { recipe, times: 2, holds: prng.below(20_000), from: moment() } };
    const times = Array.from({ length: 3 + prng.below(12) }, moment).sort((a, b) => a - b);
    const steps = drawSteps(prng, mix, times, servers);
    return { ...plan, steps: steps.filter((step) => !library || whyNotInLibrary(step) === undefined) };
  });
}
