/**
 * Everything about one life of an ensemble, drawn up front from its seed. Swarm: most kinds of fault are off in most
 * scenarios, and most knobs stand at their defaults, so that a failure has few suspects. What happens, happens around a
 * few moments; between them time is cheap.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";
import type { ClockProfile } from "../host/clock.ts";
import { STEADY_CLOCK } from "../host/clock.ts";
import type { DiskProfile } from "../disk/disk.ts";
import { FAST_DISK } from "../disk/disk.ts";
import { isForgetful } from "../faults/budget.ts";
import { pick } from "../faults/fault-kind.ts";
import type { Stage } from "../faults/fault-kind.ts";
import { drawFaults } from "../faults/schedule.ts";
import type { NetworkProfile } from "../network/network.ts";
import { FAST_NETWORK } from "../network/network.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { clientsOf, serversOf } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { mayOwn } from "../workload/last-steps.ts";
import { RECIPE_NAMES } from "../workload/recipes.ts";
import { drawSteps, drawTaste } from "./draw-steps.ts";
import type { Settings } from "./settings.ts";
import { withFeatures } from "./draw-features.ts";

/** Options of {@link drawScenario}. */
export interface DrawOptions extends Settings {
  /** The number of voters. Default: 3 or 5, by seed. */
  readonly servers?: number;
  /** The kinds of fault to draw from. Default: all. */
  readonly only?: readonly string[];
}

/** Ticks in a run: short ones make more happen, long ones are what people have. */
const TICKS: readonly Millis[] = [100, 200, 200, 500, 500, 1000];

/** Generates a random scenario. The same seed and options give the same one. */
export function drawScenario(seed: number, options: DrawOptions = {}): Scenario {
  const dice = new Prng(seed).fork("scenario");
  const rarely = (of: number): boolean => dice.chance(1, of);
  const voters = options.servers ?? pick(dice, [3, 3, 3, 3, 5]);
  const observers = rarely(5) ? 1 : 0;
  const calmAt = 4000 + dice.below(rarely(3) ? 22_000 : 10_000);
  const moments = drawMoments(dice, calmAt);
  const moment = (from: Prng): Millis => near(from, moments, calmAt);
  const config = drawConfig(dice.fork("config"), pick(dice, TICKS), options.config);
  const { tickTime: tick = 0 } = config;
  const ensemble = { ...drawEnsembleConfig(dice.fork("ensemble"), config), ...options.ensemble };
  const clients = drawClients(dice.fork("clients"), { ...config, ...ensemble }, moment, voters + observers);
  const shape = { voters, observers, clients };
  const servers = serversOf(shape);
  const stage: Stage = { servers, voters: servers.slice(0, voters), clients: clientsOf(shape), moment };
  const faults = drawFaults(dice.fork("faults"), stage, options.only).filter(
    (one, _, drawn) =>
      (!("at" in one.when) || one.when.at < calmAt) &&
      // Whose vote it is that a twin gives, nobody can tell who goes by the names of machines. And a server that forgets may
      // be all that is left of a quorum, when others were voted out.
      (config.reconfigEnabled !== true || (one.fault.kind !== "twin" && !isForgetful(one, drawn))),
  );
  // Drawn last and apart: other seeds live as they did before there were any.
  const onlookers = dice.fork("onlookers");
  if (onlookers.chance(1, 6) && servers.length > 1 && (options.only?.includes("partition") ?? true)) {
    const late = pick(onlookers, servers);
    const others = servers.filter((name) => name !== late);
    const at = 1000 + onlookers.below(calmAt - 1000);
    const lasts = (8 + onlookers.below(20)) * tick;
    clients.push(...drawOnlookers(onlookers, tick, calmAt, { late, at }, others));
    faults.push({ when: { at }, fault: { kind: "partition", groups: [[late], others], oneWay: false, lasts } });
  }
  if (config.readOnlyModeEnabled === true) {
    const readers = dice.fork("readers");
    for (const [i, client] of clients.entries()) if (readers.chance(1, 2)) clients[i] = { ...client, readOnly: true };
  }
  // Two machines that run with one id give the same sessions, unless their clocks differ.
  const clocksDiffer = rarely(3) || faults.some(({ fault }) => fault.kind === "twin");
  return withFeatures({
    name: `seed-${seed}`,
    about: "",
    seed,
    ...shape,
    config,
    ensemble,
    oneVolume: rarely(2),
    network: drawNetwork(dice.fork("network")),
    disk: drawDisk(dice.fork("disk")),
    clocks: clocksDiffer ? servers.map(() => drawClock(dice)) : [],
    faults,
    calmAt,
  });
}

/** Around which things happen. */
function drawMoments(dice: Prng, calmAt: Millis): Millis[] {
  return Array.from({ length: 1 + dice.below(4) }, () => 300 + dice.below(calmAt - 800));
}

function near(dice: Prng, moments: readonly Millis[], calmAt: Millis): Millis {
  if (dice.chance(1, 8)) return dice.below(calmAt);
  const spread = dice.chance(1, 2) ? 100 : 1500;
  return Math.min(calmAt - 1, pick(dice, moments) + dice.below(spread));
}

function drawClients(
  dice: Prng,
  settings: Partial<ServerConfig & EnsembleConfig>,
  moment: (dice: Prng) => Millis,
  servers: number,
): ClientPlan[] {
  const { tickTime: tick = 0, extendedTypesEnabled = false, reconfigEnabled = false } = settings;
  const count = 1 + dice.below(4);
  const timeout = (): Millis => 3 * tick + dice.below(17 * tick);
  // Every recipe has ephemerals.
  if (dice.chance(1, 10) && mayOwn(settings)) {
    const recipe = pick(dice, RECIPE_NAMES);
    return Array.from({ length: count }, () => ({
      sessionTimeout: timeout(),
      pipeline: 1,
      steps: [],
      plays: { recipe, times: 1 + dice.below(8), holds: dice.below(600), from: moment(dice) },
    }));
  }
  const taste = drawTaste(dice, extendedTypesEnabled, reconfigEnabled);
  const names = serversOf({ voters: servers, observers: 0 });
  return Array.from({ length: count }, () => {
    const steps = 5 + dice.below(dice.chance(1, 4) ? 80 : 25);
    const moments = Array.from({ length: steps }, () => moment(dice)).sort((a, b) => a - b);
    return {
      sessionTimeout: timeout(),
      pipeline: 1 + dice.below(dice.chance(1, 3) ? 10 : 3),
      steps: drawSteps(dice, taste, moments, names),
    };
  });
}

/** One writes all the time and two look, one of them at a server that will be left behind: it must not go on for long. */
function drawOnlookers(
  dice: Prng,
  tick: Millis,
  calmAt: Millis,
  { late, at: leftAt }: { readonly late: string; readonly at: Millis },
  others: readonly string[],
): ClientPlan[] {
  const path = "/news";
  const plan = (op: "setData" | "getData", to: string): ClientPlan => {
    const steps: Step[] = [{ at: 0, op: "create", path }];
    for (let at = 200; at < calmAt; at += 50 + dice.below(100)) steps.push({ at, op, path });
    // Whoever went elsewhere before is back in time.
    const goes = steps.findIndex(({ at }) => at >= leftAt - 400);
    steps.splice(goes, 0, { at: steps[goes]!.at, op: "reconnect", to });
    return { sessionTimeout: 20 * tick, pipeline: 2, steps };
  };
  return [plan("setData", pick(dice, others)), plan("getData", late), plan("getData", pick(dice, others))];
}

export function drawConfig(dice: Prng, drawnTick: Millis, fixed: Partial<ServerConfig> = {}): Partial<ServerConfig> {
  const rarely = (of: number): boolean => dice.chance(1, of);
  const { tickTime = drawnTick, reconfigEnabled } = fixed;
  return {
    tickTime,
    minSessionTimeout: 2 * tickTime,
    maxSessionTimeout: 20 * tickTime,
    snapCount: rarely(3) ? 2 + dice.below(20) : 20 + dice.below(200),
    preAllocSize: rarely(2) ? 0 : 1024 << dice.below(6),
    purgeInterval: rarely(3) ? 200 + dice.below(5000) : 0,
    ...(rarely(4) && { txnLogSizeLimit: 500 + dice.below(3000) }),
    ...(rarely(6) && { flushDelay: 1 + dice.below(4) }),
    ...(rarely(4) && { maxBatchSize: 1 + dice.below(4) }),
    ...(rarely(6) && { globalOutstandingLimit: 1 + dice.below(4) }),
    ...(rarely(4) && { serializeLastProcessedZxid: false }),
    ...(rarely(8) && { digestEnabled: false }),
    ...(rarely(8) && { closeSessionTxnEnabled: false }),
    ...(rarely(6) && { extendedTypesEnabled: true }),
    ...(rarely(2) && { enforceQuota: true }),
    ...(rarely(8) && { readOnlyModeEnabled: true }),
    // Only a superuser may change who belongs to an ensemble.
    ...((rarely(8) || reconfigEnabled === true) && { reconfigEnabled: true, skipAcl: true }),
    containerCheckInterval: 300 + dice.below(3000),
    // One after the other, so that a client may come first.
    ...(rarely(3) && { containerMaxPerMinute: 60 + dice.below(1000) }),
    ...fixed,
  };
}

export function drawEnsembleConfig(dice: Prng, { reconfigEnabled }: Partial<ServerConfig>): Partial<EnsembleConfig> {
  const rarely = (of: number): boolean => dice.chance(1, of);
  return {
    initLimit: 4 + dice.below(8),
    syncLimit: 2 + dice.below(4),
    ...(rarely(2) && { finalizeWait: rarely(4) ? 200 : 5 + dice.below(40) }),
    ...(rarely(12) && { forceSnapshotSync: true }),
    ...(rarely(8) && { localSessionsEnabled: true, localSessionsUpgradingEnabled: true }),
    // The last zxids of an epoch, which is then over (ZOOKEEPER-1277).
    ...(rarely(25) && { initialCounter: 0xffff_ffff - 2 - dice.below(40) }),
    ...(rarely(2) && { snapshotSizeFactor: rarely(2) ? -1 : 10 }),
    ...(rarely(4) && { observerLogs: false }),
    // Allows a reconfiguration to a single voter.
    ...(reconfigEnabled === true && rarely(2) && { standaloneEnabled: false }),
  };
}

export function drawNetwork(dice: Prng): NetworkProfile {
  return {
    ...FAST_NETWORK,
    ...(dice.chance(1, 4) && { latency: [20, 6000] }),
    // Crumbs make ten events of one.
    segmentation: dice.chance(1, 40) ? "bytes" : dice.chance(1, 2) ? "whole" : "some",
    connectTimeout: [100_000, 400_000],
  };
}

export function drawDisk(dice: Prng): DiskProfile {
  if (!dice.chance(1, 4)) return FAST_DISK;
  return { ...FAST_DISK, append: [1, 400], sync: [100, 8000], names: [5, 3000], notify: [1, 300] };
}

export function drawClock(dice: Prng): ClockProfile {
  return {
    monotonicOrigin: dice.below(1_000_000),
    wallOrigin: STEADY_CLOCK.wallOrigin + dice.below(5000),
    timerSlack: dice.below(2000),
    drift: dice.chance(1, 2) ? dice.below(400) - 200 : 0,
  };
}
