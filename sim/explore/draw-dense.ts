/**
 * Generates the scenario of a dense run: about a second of busy clients, with features crossed and low thresholds. It
 * has only the few faults that the checkers must know of in advance, or that last long. The others are placed during the run.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import { crashAt, faultAt, isolate } from "../faults/records.ts";
import type { ScheduledFault } from "../faults/table.ts";
import { tickOf } from "../scenario/bounds.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { scenario, serversOf } from "../scenario/scenario.ts";
import type { Pace } from "../search/dense-planner.ts";
import type { DiskProfile } from "../world/disk/disk.ts";
import { FAST_DISK } from "../world/disk/disk.ts";
import type { NetworkProfile } from "../world/network/network.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import { drawDenseClients } from "./draw-dense-clients.ts";
import { drawDenseConfig, drawDenseEnsemble, drawLimits } from "./draw-dense-settings.ts";
import { withRestores } from "./draw-features.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawClock } from "./draw-scenario.ts";

export interface DenseRun {
  readonly scenario: Scenario;
  readonly pace: Pace;
}

/** The first leader usually serves by this time. */
const WARM_UP: Millis = 40;
/** How long a server looks for a leader before it serves read-only. */
const READ_ONLY_AFTER: Millis = 2000;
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
] as const;

/** The `nth` dense run of a seed. */
export function drawDense(seed: number, nth: number, options: DrawOptions = {}): DenseRun {
  const prng = new Prng(seed).fork(`dense ${nth}`);
  const oneIn = (of: number): boolean => prng.chance(1, of);
  const voters = options.servers ?? pick(prng, [3, 3, 3, 3, 3, 3, 2, 4, 5, 5]);
  // With three voters, the clients find room at other servers.
  const maxCnxns = voters > 2 && oneIn(12) && { maxCnxns: 2 };
  const config = drawDenseConfig(prng.fork("config"), { ...maxCnxns, ...options.config });
  const leaderServes = voters > 2 &&
    !maxCnxns &&
    config.reconfigEnabled !== true &&
    oneIn(12) && { leaderServes: false };
  const ensemble = { ...drawDenseEnsemble(prng.fork("ensemble"), config), ...leaderServes, ...options.ensemble };
  const tick = tickOf(config);
  const observers = oneIn(3) ? pick(prng, [1, 1, 2]) : 0;
  const until = WARM_UP + Math.max(300 + prng.below(900), 8 * tick);
  // Clients and faults pause while a server waits for read-only mode.
  const lateStart = until + READ_ONLY_AFTER + ensemble.syncLimit! * tick;
  const isLong = config.readOnlyModeEnabled === true;
  const calmAt = isLong ? lateStart + 300 : until + 20;
  const network = drawNetwork(prng, config.closeSessionTxnEnabled !== false);
  const base = scenario({
    name: `seed-${seed}`,
    about: "A dense run: busy clients, low thresholds and many faults.",
    seed: prng.next(),
    voters,
    observers,
    config,
    ensemble,
    limits: drawLimits(prng.fork("limits"), config, network),
    oneVolume: oneIn(2),
    network,
    disk: pick(prng, DISKS),
    clocks: oneIn(4) ? serversOf({ voters, observers }).map(() => drawClock(prng)) : [],
    ...(oneIn(8) &&
      config.reconfigEnabled !== true && { weights: Array.from({ length: voters }, () => 1 + prng.below(3)) }),
    ...(oneIn(40) && { quorumSasl: true }),
    ...(oneIn(16) && { connectionTokens: 1 + prng.below(3) }),
    calmAt,
    phases: oneIn(8) ? ["quorum", "service", "watches", "expiry"] : ["quorum"],
  });
  const periods = [[WARM_UP, until] as const, ...(isLong ? [[lateStart, calmAt - 20] as const] : [])];
  const clients = drawDenseClients(prng.fork("clients"), base, periods);
  const faults = drawFaults(prng.fork("faults"), base, until).filter(
    ({ fault }) => options.only?.includes(fault.kind) ?? true,
  );
  return {
    scenario: withRestores({ ...base, clients, faults }, prng.fork("restores")),
    pace: { faults: pick(prng, [4, 8, 12, 16, 24]), from: oneIn(6) ? 0 : WARM_UP, until: calmAt },
  };
}

/** A small window makes a sender wait, and so spreads a snapshot or a DIFF over many events. */
function drawNetwork(prng: Prng, mayBeNarrow: boolean): NetworkProfile {
  const isSlow = prng.chance(1, 3);
  const window = (isSlow ? 1000 : 128) + prng.below(pick(prng, [100, 100, 1000]));
  return {
    ...FAST_NETWORK,
    ...(isSlow && { latency: [50, 2000] }),
    ...(mayBeNarrow && prng.chance(2, 3) && { window }),
    segmentation: isSlow || prng.chance(1, 2) ? "whole" : "some",
    connectTimeout: [20_000, 100_000],
  };
}

/** `until`: when the clients' first busy period ends. */
function drawFaults(prng: Prng, base: Scenario, until: Millis): ScheduledFault[] {
  const servers = serversOf(base);
  const some = (most: number, draw: (host: string, at: Millis) => ScheduledFault): ScheduledFault[] =>
    Array.from({ length: 1 + prng.below(most) }, () => draw(pick(prng, servers), prng.below(until)));
  const faults: ScheduledFault[] = [];
  // A server joins late, or falls behind while the others commit.
  if (prng.chance(1, 6)) faults.push(crashAt(0, pick(prng, servers), { down: prng.below(until) }));
  if (prng.chance(1, 2)) faults.push(...some(2, (host, at) => crashAt(at, host, { down: 30 + prng.below(200) })));
  if (prng.chance(1, 4))
    faults.push(
      ...some(4, (host, at) => {
        const [verb, name] = pick(prng, FAILING_OPERATIONS);
        return faultAt(at, { kind: "diskError", host, verb, name, error: prng.chance(1, 3) ? "full" : "io", times: 1 });
      }),
    );
  if (prng.chance(1, 10))
    faults.push(...some(2, (host, at) => faultAt(at, { kind: "stepWall", host, by: prng.below(4000) - 2000 })));
  if (base.config.readOnlyModeEnabled === true && servers.length > 1)
    faults.push(faultAt(until - 100, isolate(pick(prng, servers), servers, base.calmAt - until - prng.below(100))));
  // The last restart shows what the disks hold.
  if (prng.chance(1, 3)) faults.push(crashAt(base.calmAt - 1, "servers", { power: "nothing", down: 1 }));
  return faults;
}
