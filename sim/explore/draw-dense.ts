/**
 * Generates the scenario of a dense run: about a second of busy clients, with features crossed and low thresholds. It
 * has only the few faults that the checkers must know of in advance, or that last long. The others are placed during the run.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import { FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import { crashAt, faultAt, isolate } from "../faults/records.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { tickOf } from "../scenario/bounds.ts";
import type { ClientPlan, PhaseName, Scenario } from "../scenario/scenario.ts";
import { clientsOf, scenario, serversOf } from "../scenario/scenario.ts";
import type { Pace } from "../search/dense-planner.ts";
import type { DiskProfile } from "../world/disk/disk.ts";
import { FAST_DISK } from "../world/disk/disk.ts";
import type { NetworkProfile } from "../world/network/network.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import { isPossibleUnder } from "../workload/library/chroot.ts";
import type { Focus, Targets } from "./dense-focuses.ts";
import { FOCUSES, standaloneFocus } from "./dense-focuses.ts";
import { drawDenseClients } from "./draw-dense-clients.ts";
import { drawLimits } from "./draw-limits.ts";
import { drawSettings } from "./draw-settings.ts";
import { withMisbehaviour } from "./draw-misbehaviour.ts";
import { withPasswords, withRestores } from "./draw-features.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawClock } from "./draw-scenario.ts";
import { isSurveySeed } from "./survey.ts";
import { serverIdMax, withFirstId } from "../scenario/server-ids.ts";
import { STEADY_CLOCK } from "../world/host/clock.ts";

export interface DenseRun {
  readonly scenario: Scenario;
  readonly pace: Pace;
}

/** The first leader usually serves by this time. */
const WARM_UP: Millis = 40;
/** How long a server looks for a leader before it serves read-only. */
const READ_ONLY_AFTER: Millis = 2000;
/** About half the number of focuses, so that neighbouring seeds do not repeat each other's. */
const FOCUS_STRIDE = 12;
/** Under a saturating load, clients send as fast as they are answered, so many writes are pending at each moment. */
const LOADS = ["steady", "saturating", "steady", "saturating, no faults", "saturating"] as const;
const ALL_PHASES: readonly PhaseName[] = ["quorum", "service", "watches", "aftermath", "expiry", "answers"];
const DISKS: readonly DiskProfile[] = [
  FAST_DISK,
  { ...FAST_DISK, sync: [50, 3000] },
  { ...FAST_DISK, append: [1, 400], sync: [100, 3000], read: [20, 1500], names: [5, 1000], notify: [1, 300] },
];
/** A failed sync of the log may lose data, which would suspend invariants. */
const FAILING_OPERATIONS = [
  ["append", "/log."],
  ["readAt", "/log."],
  ["truncate", "/log."],
  ["remove", "/log."],
  ["append", "snapshot."],
  ["sync", "snapshot."],
  ["rename", "snapshot."],
  ["remove", "snapshot."],
  ["append", "Epoch"],
  ["sync", "Epoch"],
  ["rename", "Epoch"],
  ["append", "lineage"],
  ["readAt", "snapshot."],
  ["readAt", "Epoch"],
  ["rename", "zoo.cfg"],
  ["list", ""],
] as const;

/** The `nth` dense run of a seed. */
export function drawDense(seed: number, nth: number, options: DrawOptions = {}): DenseRun {
  const prng = new Prng(seed).fork(`dense ${nth}`);
  const names = Object.keys(FOCUSES);
  const name = names[(Math.abs(seed) + FOCUS_STRIDE * nth) % names.length]!;
  const load = LOADS[Math.abs(seed + Math.floor(seed / names.length) + nth) % LOADS.length]!;
  return drawWith(prng, seed, name, FOCUSES[name]!(prng.fork("focus")), load, options);
}

/** A seed's dense run of a standalone server. */
export function drawStandaloneDense(seed: number): DenseRun {
  const prng = new Prng(seed).fork("standalone dense");
  const run = drawWith(prng, seed, "standalone server", standaloneFocus(prng.fork("focus")), "steady", {});
  const { weights: _weights, groups: _groups, ...rest } = run.scenario;
  return {
    scenario: { ...withFirstId(rest, 1), standalone: true, ensemble: {}, phases: ["aftermath"] },
    // Each crash wipes what the full disk may have left behind.
    pace: { ...run.pace, faults: prng.below(3) },
  };
}

function drawWith(
  prng: Prng,
  seed: number,
  name: string,
  focus: Focus,
  load: (typeof LOADS)[number],
  options: DrawOptions,
): DenseRun {
  const isSaturated = load !== "steady";
  const settings = drawSetup(prng, focus, isSaturated, options);
  const tick = tickOf(settings.config);
  const until = WARM_UP + Math.max((isSaturated ? 500 : 200) + prng.below(isSaturated ? 200 : 700), 8 * tick);
  // Clients and faults pause while a server waits for read-only mode.
  const lateStart = until + READ_ONLY_AFTER + settings.ensemble.syncLimit! * tick;
  const isLong = settings.config.readOnlyModeEnabled === true;
  const base = scenario({
    name: `seed-${seed}`,
    about: `A dense run with the focus "${name}" and a ${isSaturated ? "saturating" : "steady"} load.`,
    seed: prng.next(),
    ...settings,
    calmAt: isLong ? lateStart + 300 : until + 20,
    phases: prng.chance(1, 2) ? ALL_PHASES : ["quorum", "answers"],
  });
  const periods = [[WARM_UP, until] as const, ...(isLong ? [[lateStart, base.calmAt - 20] as const] : [])];
  const focused = withFocus(
    { ...base, clients: drawDenseClients(prng.fork("clients"), base, periods, focus, isSaturated) },
    focus,
    prng,
  );
  const events = prng.fork("misbehaviour");
  const busy = events.chance(1, 6) ? focused : withMisbehaviour(focused, events);
  // The survey has each focus once, and so keeps its faults.
  if (load === "saturating, no faults" && !isLong && !(isSurveySeed(seed) && busy.faults.length > 0))
    return {
      scenario: withIds({ ...busy, faults: [] }, prng),
      pace: { faults: 0, from: base.calmAt, until: base.calmAt },
    };
  const faults = [...busy.faults, ...drawFaults(prng.fork("faults"), busy, until)].filter(
    ({ when, fault }) => (options.only?.includes(fault.kind) ?? true) && (!("at" in when) || when.at < base.calmAt),
  );
  return {
    scenario: withIds(withRestores(withPasswords({ ...busy, faults }), prng.fork("restores")), prng),
    pace: {
      faults: pick(prng, isSaturated ? [0, 1, 3, 6] : [2, 6, 10, 14, 20]),
      from: prng.chance(1, 6) ? 0 : WARM_UP,
      until: base.calmAt,
    },
  };
}

/** A session id holds its server's id and 40 bits of the time. In some runs, either is at a bound or changes its sign. */
function withIds(base: Scenario, prng: Prng): Scenario {
  const servers = serversOf(base);
  const wallOrigin = pick(prng, [2 ** 41 - 2 ** 30, 2 ** 41 + 2 ** 39 - 200]);
  const clocks = prng.chance(1, 6) ? servers.map(() => ({ ...STEADY_CLOCK, wallOrigin })) : base.clocks;
  if (prng.chance(3, 5)) return { ...base, clocks };
  return withFirstId({ ...base, clocks }, pick(prng, [0, 9, 127, 127, serverIdMax(base) + 1 - servers.length]));
}

/** The campaign's options prevail over the focus, and the focus over what is drawn. */
function drawSetup(
  prng: Prng,
  focus: Focus,
  isSaturated: boolean,
  options: DrawOptions,
): Partial<Scenario> & Pick<Scenario, "config" | "ensemble"> {
  const voters = options.servers ?? focus.voters ?? pick(prng, [3, 3, 3, 3, 3, 3, 3, 2, 4, 5]);
  const observers = focus.observers ?? (prng.chance(1, 4) ? 1 : 0);
  // A campaign's own settings, such as a low initLimit, may not work with the shortest ticks.
  const tick = (options.config ?? options.ensemble) && { tickTime: FAST_ENSEMBLE.tickTime };
  // Most events would otherwise be those of snapshots.
  const rareSnapshots = isSaturated && { snapCount: 30 + prng.below(100) };
  const { config, ensemble } = drawSettings(prng.fork("settings"), {
    run: "dense",
    hasDamage: focus.hasDamage === true,
    voters,
    config: { ...tick, ...rareSnapshots, ...focus.config, ...options.config },
    ensemble: { ...focus.ensemble, ...options.ensemble },
  });
  const isStatic = config.reconfigEnabled !== true;
  const network = drawNetwork(prng, focus.isNarrow ?? prng.chance(1, 2));
  const limits = { ...drawLimits(prng.fork("limits"), network, focus.isNarrow === true), ...focus.limits };
  // Recovery reads the preallocated zeros of every log, which in tiny pieces would take seconds.
  if (limits.logChunkBytes !== undefined)
    limits.logChunkBytes = Math.max(limits.logChunkBytes, (config.preAllocSize ?? 0) >> 3);
  // A chunk must fill while a backlog refers to it, so it holds only a few events.
  if (limits.eventChunkBytes !== undefined) limits.eventChunkBytes = 256 + (limits.eventChunkBytes % 100);
  // The checkers take a setWatches for one step. So only that of a `misbehave` step may have to wait between slices.
  if (limits.setWatchesWholeBytes !== undefined && (limits.turnWork ?? limits.sendQueueHighBytes) !== undefined)
    limits.setWatchesWholeBytes += 1400;
  // As on a real server, `learnerQueueBytes` exceeds what a synchronization sends at once.
  if (ensemble.learnerQueueBytes !== undefined && network.window < FAST_NETWORK.window) {
    limits.catchUpBytesPerEvent = Math.min(limits.catchUpBytesPerEvent ?? Infinity, 200);
    limits.catchUpQueueBytes ??= network.window;
  }
  if (config.commitLogCount !== undefined) delete limits.committedTxns;
  const { connectionTokens = prng.chance(1, 20) ? 1 + prng.below(3) : undefined } = focus;
  return {
    voters,
    observers,
    config,
    ensemble: { ...ensemble, ...options.ensemble },
    limits,
    oneVolume: prng.chance(1, 2),
    network,
    disk: isSaturated ? DISKS[1]! : pick(prng, DISKS),
    ...((isSaturated || prng.chance(1, 3)) && { turn: [1, pick(prng, [100, 400, 1000])] as const }),
    clocks: prng.chance(1, 4) ? serversOf({ voters, observers }).map(() => drawClock(prng)) : [],
    ...(prng.chance(1, 6) && isStatic && drawHierarchy(prng, voters)),
    ...((focus.quorumSasl ?? prng.chance(1, 30)) && { quorumSasl: true }),
    ...(connectionTokens !== undefined && { connectionTokens }),
  };
}

function drawHierarchy(prng: Prng, voters: number): Pick<Scenario, "weights" | "groups"> {
  const weighted = prng.below(voters);
  const weights = Array.from({ length: voters }, (_, i) => (i === weighted ? 1 + prng.below(3) : prng.below(3)));
  return { weights, ...(prng.chance(2, 3) && { groups: weights.map(() => 1 + prng.below(voters + 2)) }) };
}

/** Adds the faults and the steps of a focus, at a few moments when clients are busy. */
function withFocus(base: Scenario, focus: Focus, prng: Prng): Scenario {
  const { faults, together } = focus;
  // A server rightly refuses a setWatches above largeRequestMaxBytes every time, so its client could never reconnect.
  const watchBatch = focus.watchBatch ?? (base.config.largeRequestMaxBytes === undefined ? undefined : 12);
  const servers = serversOf(base);
  const times = base.clients.flatMap(({ steps }) => steps.flatMap(({ at }) => (at > 0 ? [at] : [])));
  const moments = Array.from({ length: 2 + prng.below(3) }, (): Targets => ({
    servers,
    observers: servers.slice(base.voters),
    clients: clientsOf(base),
    tick: tickOf(base.config),
    at: pick(prng, times),
  }));
  const added = moments.flatMap((targets) => (together?.(targets) ?? []).map((act) => ({ ...act, at: targets.at })));
  // A removed server restarts with the first configuration, and would not find a voter that has moved.
  const reconfigures = added.some(({ op }) => op === "reconfig");
  const clients = base.clients.map((client) => {
    const drawn = client.steps.filter(({ op }) => !reconfigures || op !== "reconfig");
    const own = added.filter((step) => isPossibleUnder(client.chroot ?? "", step));
    const batch = client.library === true ? { watchBatch } : { dialect: { ...client.dialect, watchesPerPacket: 2 } };
    return {
      ...client,
      ...(watchBatch !== undefined && (batch as Partial<ClientPlan>)),
      steps: [...own, ...drawn].sort((a, b) => a.at - b.at),
    };
  });
  return { ...base, clients, faults: moments.flatMap((targets) => faults?.(targets) ?? []) };
}

/** A small window makes a sender wait, and so spreads a snapshot or a DIFF over many events. */
function drawNetwork(prng: Prng, isNarrow: boolean): NetworkProfile {
  const isSlow = prng.chance(1, isNarrow ? 8 : 2);
  const window = (isSlow ? 1000 : 128) + prng.below(pick(prng, [100, 100, 1000]));
  return {
    ...FAST_NETWORK,
    ...(isSlow && { latency: [50, 2000] }),
    ...(isNarrow && { window }),
    segmentation: isSlow || prng.chance(1, 2) ? "whole" : "some",
    connectTimeout: [20_000, 100_000],
  };
}

/** `until`: when the clients' first busy period ends. */
function drawFaults(prng: Prng, base: Scenario, until: Millis): ScheduledFault[] {
  const servers = serversOf(base);
  const faults: ScheduledFault[] = [];
  const sometimes = (oneIn: number, most: number, draw: (host: string, at: Millis) => ScheduledFault): void => {
    if (!prng.chance(1, oneIn)) return;
    for (let left = 1 + prng.below(most); left > 0; left--) faults.push(draw(pick(prng, servers), prng.below(until)));
  };
  // One link or disk lags throughout, by less than any timeout. That widens every race that it takes part in.
  const [host, lasts, by] = [pick(prng, servers), base.calmAt, 1 + prng.below(Math.ceil(tickOf(base.config) / 4))];
  const lags: Fault[] = [
    { kind: "slow", from: "servers", to: host, by, lasts },
    { kind: "slow", from: host, to: "servers", by, lasts },
    { kind: "slowDisk", host, by: Math.ceil(by / 4), lasts },
  ];
  if (prng.chance(1, 2)) faults.push(faultAt(WARM_UP, pick(prng, lags)));
  // One host gets each close so late that it may have the next connection by then.
  const lateClose = { kind: "late", event: "close", by: 5 + prng.below(3 * tickOf(base.config)), lasts } as const;
  if (prng.chance(1, 3))
    faults.push(faultAt(WARM_UP, { ...lateClose, host: pick(prng, [...servers, ...clientsOf(base)]) }));
  // A server joins late, or falls behind while the others commit.
  if (prng.chance(1, 6)) faults.push(crashAt(0, pick(prng, servers), { down: prng.below(until) }));
  sometimes(4, 2, (target, at) => crashAt(at, target, { down: 30 + prng.below(200) }));
  const failOperation = (target: string, at: Millis): ScheduledFault => {
    const [[verb, name], isFull] = [pick(prng, FAILING_OPERATIONS), prng.chance(1, 3)];
    return faultAt(at, { kind: "diskError", host: target, verb, name, error: isFull ? "full" : "io", times: 1 });
  };
  sometimes(3, 4, failOperation);
  sometimes(10, 2, (target, at) => faultAt(at, { kind: "stepWall", host: target, by: prng.below(4000) - 2000 }));
  // Just long enough to count as a stall, which a role often survives.
  const stall = tickOf(base.config) + 50;
  sometimes(4, 2, (target, at) => faultAt(at, { kind: "pause", host: target, lasts: stall + prng.below(stall) }));
  if (base.config.readOnlyModeEnabled === true && servers.length > 1) {
    const alone = prng.chance(1, 2) ? servers : [pick(prng, servers)];
    for (const one of alone)
      faults.push(faultAt(until - 100, isolate(one, servers, base.calmAt - until - prng.below(100))));
  }
  // The last restart shows what the disks hold.
  if (prng.chance(1, 3)) faults.push(crashAt(base.calmAt - 1, "servers", { power: "nothing", down: 1 }));
  return faults;
}
