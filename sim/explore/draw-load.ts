/**
 * Generates a run under load: bursts of large and small writes, with low limits, slow links and slow disks. In half of
 * the runs nothing else happens, and the phase `load` checks that the load costs nothing. In the others, sessions move
 * and faults are placed while writers wait and learners lag.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import { faultAt } from "../faults/records.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { loadDelayOf } from "../scenario/bounds.ts";
import type { ScenarioLimits } from "../scenario/limits.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { clientsOf, scenario, serversOf } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { FAST_DISK } from "../world/disk/disk.ts";
import type { DenseRun } from "./draw-dense.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawSettings } from "./draw-settings.ts";
import type { RequestMix } from "./draw-steps.ts";
import { drawSteps } from "./draw-steps.ts";

/** All servers serve by this time, and the clients have reached theirs. */
const BURSTS_FROM: Millis = 250;
const BURSTS_LAST: Millis = 200;
const TICK: Millis = 100;
const SESSION_TIMEOUT: Millis = 20 * TICK;
const WRITES: RequestMix["acts"] = ["create", "create", "setData", "setData", "setData", "setData", "delete", "multi"];
const OTHERS: RequestMix["acts"] = ["read", "watch", "sync", "sync", "setData", "create"];

/** `isAlone`: nothing happens but load and short delays. */
export function drawLoad(seed: number, options: DrawOptions, standalone: boolean, isAlone: boolean): DenseRun {
  const prng = new Prng(seed).fork("load");
  const voters = standalone ? 1 : (options.servers ?? pick(prng, [3, 3, 3, 5]));
  const observers = !standalone && prng.chance(1, 3) ? 1 : 0;
  const window = 600 + prng.below(1500);
  const reconfigures = !isAlone && !standalone && prng.chance(1, 4);
  const { config, ensemble } = drawSettings(prng.fork("settings"), {
    run: standalone ? "standalone" : "small",
    voters,
    config: {
      tickTime: TICK,
      snapCount: 10 + prng.below(pick(prng, [20, 200])),
      reconfigEnabled: reconfigures,
      ...(prng.chance(1, 3) && { maxTreeBytes: 4000 + prng.below(pick(prng, [4000, 30_000])) }),
      ...options.config,
    },
    ensemble: {
      syncLimit: 6 + prng.below(3),
      learnerQueueBytes: 4000 + prng.below(20_000),
      // An epoch that runs out of zxids ends with an election.
      ...(isAlone && { initialCounter: 0 }),
      ...options.ensemble,
    },
  });
  const base = scenario({
    name: `seed-${seed}`,
    about: `A run under load, ${isAlone ? "with only short delays" : "with faults"}.`,
    seed: prng.next(),
    ...(standalone ? { standalone, voters } : { voters, observers }),
    config,
    ensemble,
    limits: drawLimits(prng.fork("limits"), window, config.preAllocSize ?? 0),
    oneVolume: prng.chance(1, 2),
    network: { window, segmentation: "whole" },
    disk: { ...FAST_DISK, sync: [50, pick(prng, [400, 3000])] },
    calmAt: BURSTS_FROM + 2 * BURSTS_LAST,
    ...(standalone ? isAlone && { phases: ["load"] } : { phases: isAlone ? ["answers", "load"] : ["answers"] }),
  });
  const busy = { ...base, clients: drawClients(prng.fork("clients"), base, isAlone) };
  const delays = drawDelays(prng.fork("delays"), busy);
  const faults = delays.filter(({ fault }) => options.only?.includes(fault.kind) ?? true);
  const { calmAt } = base;
  const pace = isAlone ? { faults: 0, from: calmAt } : { faults: 1 + prng.below(4), from: BURSTS_FROM };
  return { scenario: { ...busy, faults }, pace: { ...pace, until: calmAt } };
}

function drawLimits(prng: Prng, window: number, preAllocSize: number): ScenarioLimits {
  const sometimes = (limits: ScenarioLimits): ScenarioLimits => (prng.chance(1, 2) ? limits : {});
  return {
    writesInFlightBytes: 1 + prng.below(pick(prng, [1000, 4000])),
    largeWriteBytes: 80 + prng.below(400),
    catchUpQueueBytes: window,
    learnerBatchBytes: 32 + prng.below(500),
    committedTxns: 1 + prng.below(pick(prng, [3, 30])),
    // Recovery reads the preallocated zeros of every log, which in tiny pieces would take seconds.
    logChunkBytes: Math.max(200 + prng.below(6000), preAllocSize >> 3),
    ...sometimes({ writeArrivalTime: 1 + prng.below(5) }),
    ...sometimes({ unparsedBytes: 32 + prng.below(3000) }),
    ...sometimes({ heldInputBytes: 32 + prng.below(2000) }),
    ...sometimes({ learnerBacklogBytes: 32 + prng.below(4000) }),
    ...sometimes({ turnWork: 1000 + prng.below(8000) }),
    ...sometimes({ queuedRequestBytes: 2000 + prng.below(8000) }),
  };
}

/** Some writers, and a bystander with small requests throughout. */
function drawClients(prng: Prng, base: Scenario, isAlone: boolean): ClientPlan[] {
  const servers = serversOf(base);
  const bursts = Array.from({ length: 1 + prng.below(2) }, () => BURSTS_FROM + prng.below(BURSTS_LAST));
  const disruptions: RequestMix["acts"] = [
    ...(isAlone || base.standalone === true ? [] : (["reconnect"] as const)),
    ...(base.config.reconfigEnabled === true ? (["reconfig"] as const) : []),
  ];
  const mix: RequestMix = {
    directories: 1,
    names: 2 + prng.below(4),
    modes: ["persistent", "persistentSequential", "ephemeral", "ephemeralSequential"],
    acls: ["open"],
    versions: false,
    acts: [...WRITES, ...WRITES, "sync", "read", ...disruptions],
    dataMax: 40,
    quota: false,
    deep: false,
  };
  const writers = 2 + prng.below(4);
  const largest = pick(prng, [300, 1500, 3000]);
  const enlarged = (step: Step): Step =>
    (step.op === "create" || step.op === "setData") && step.at > 0 && prng.chance(2, 3)
      ? { ...step, data: prng.below(largest) }
      : step;
  return Array.from({ length: writers + 1 }, (_, i) => {
    const isWriter = i < writers;
    const moments = Array.from({ length: isWriter ? Math.ceil(70 / writers) : 15 }, () =>
      isWriter ? pick(prng, bursts) + prng.below(3) : BURSTS_FROM + prng.below(2 * BURSTS_LAST),
    ).sort((a, b) => a - b);
    const steps = isWriter
      ? drawSteps(prng, mix, moments, servers).map(enlarged)
      : drawSteps(prng, { ...mix, acts: OTHERS }, moments, servers);
    const home: Step = { at: 0, op: "reconnect", to: homeOf(base, i) };
    return { sessionTimeout: SESSION_TIMEOUT, pipeline: isWriter ? pick(prng, [4, 30]) : 1, steps: [home, ...steps] };
  });
}

function homeOf(base: Scenario, client: number): string {
  const servers = serversOf(base);
  return servers[(base.seed + client) % servers.length]!;
}

/** One to three delays, which begin with a burst, and share the time that the phase `load` allows. */
function drawDelays(prng: Prng, base: Scenario): ScheduledFault[] {
  const [servers, clients] = [serversOf(base), clientsOf(base)];
  const bursts = base.clients[0]!.steps.flatMap(({ at }) => (at > 0 ? [at] : []));
  const count = 1 + prng.below(3);
  const most = Math.floor(loadDelayOf(base) / count);
  const leader = base.standalone === true ? servers[0]! : "leader";
  return Array.from({ length: count }, () => {
    const [host, lasts] = [
      pick(prng, servers),
      1 + Math.floor(most / 2) + prng.below(Math.max(1, Math.floor(most / 2))),
    ];
    const bytesPerMilli = 20 + prng.below(200);
    const sender = prng.below(clients.length - 1);
    const ofAnyServer: Fault[] = [
      { kind: "slowDisk", host: leader, by: 1 + prng.below(6), lasts: 2 * BURSTS_LAST },
      { kind: "narrow", from: clients[sender]!, to: homeOf(base, sender), bytesPerMilli: 5 + prng.below(50), lasts },
      { kind: "pause", host, lasts },
    ];
    const ofMembers: Fault[] = [
      { kind: "block", from: leader, to: host, lasts },
      { kind: "narrow", from: leader, to: host, bytesPerMilli, lasts },
      { kind: "slow", from: leader, to: host, by: 1 + prng.below(6), lasts: 2 * BURSTS_LAST },
      { kind: "slowDisk", host, by: 1 + prng.below(6), lasts: 2 * BURSTS_LAST },
    ];
    const fault = pick(prng, base.standalone === true ? ofAnyServer : [...ofAnyServer, ...ofMembers]);
    return faultAt(pick(prng, bursts) - prng.below(10), fault);
  });
}
