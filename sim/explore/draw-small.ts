/**
 * Generates a scenario of about a second around one rare operation, with requests of every kind in flight during it.
 * Half of them go on with one or two more operations. A third have few requests, since later writes hide some bugs.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { DiskProfile } from "../world/disk/disk.ts";
import { FAST_DISK } from "../world/disk/disk.ts";
import { pick } from "../base/random.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import { FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { scenario, serversOf } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { withLibraryClients } from "./draw-library-clients.ts";
import { withPhases } from "./draw-phases.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawSettings } from "./draw-settings.ts";
import type { RequestMix } from "./draw-steps.ts";
import { drawSteps, drawRequestMix, REQUEST_KINDS } from "./draw-steps.ts";
import type { Operation } from "./operations.ts";
import { drawOperations, OPERATIONS } from "./operations.ts";

/** The first leader serves by this time. */
const WARM_UP: Millis = 120;
const OPERATION_AT: Millis = 200;
const SYNC_LIMIT = 2;
const WRITES = ["create", "create", "setData", "delete"] as const;
const DISKS: readonly DiskProfile[] = [
  FAST_DISK,
  { ...FAST_DISK, sync: [50, 4000] },
  { ...FAST_DISK, append: [1, 400], sync: [100, 4000], names: [5, 1500], notify: [1, 300] },
];

/** Undefined if the options rule out the operation: `chosen`, or else the one that this seed selects. */
export function drawSmall(seed: number, options: DrawOptions = {}, chosen?: string): Scenario | undefined {
  const prng = new Prng(seed).fork("small");
  const name = chosen ?? pick(prng, Object.keys(OPERATIONS));
  const voters = options.servers ?? (prng.chance(1, name === "reconfig" ? 2 : 10) ? 4 + prng.below(2) : 3);
  const observers = prng.chance(1, 4) ? 1 : 0;
  const servers = serversOf({ voters, observers });
  const tickTime = options.config?.tickTime ?? FAST_ENSEMBLE.tickTime;
  if (voters < 2) return undefined;
  const leader = servers[voters - 1]!;
  const learner = observers > 0 && prng.chance(1, 2) ? servers.at(-1)! : servers[prng.below(voters - 1)]!;
  const timeout = ((options.ensemble?.syncLimit ?? SYNC_LIMIT) + 1) * tickTime;
  const setup = { prng, servers, voters: servers.slice(0, voters), leader, learner, at: OPERATION_AT, timeout };
  const operation = drawOperations(name, setup);
  const { faults = [], weights } = operation;
  if (options.only !== undefined && faults.some(({ fault }) => !options.only!.includes(fault.kind))) return undefined;

  const { config, ensemble } = drawSettings(prng.fork("settings"), {
    run: "small",
    voters,
    config: { tickTime, ...operation.config, ...options.config },
    ensemble: { syncLimit: SYNC_LIMIT, ...operation.ensemble, ...options.ensemble },
  });
  // Random reconfigurations would change the members that the operation's own is about.
  const reconfigures = config.reconfigEnabled === true && !operation.steps?.some(({ op }) => op === "reconfig");
  const mix = drawRequestMix(prng, config.extendedTypesEnabled === true, reconfigures);
  const isQuiet = prng.chance(1, 3);
  const isSlow = prng.chance(1, 2);
  const homes = [leader, learner, pick(prng, servers)].slice(0, prng.chance(1, 3) ? 3 : 2);
  const sizes = {
    bytes: (isSlow ? 2000 : 128) + prng.below(4000),
    nodes: 1 + prng.below(6),
    txns: pick(prng, [1, 4, 20, 500]),
    ...operation.sizes,
  };
  const drawShare = (): Operation =>
    isQuiet ? { ...operation, moments: operation.moments.filter(() => prng.chance(1, 3)) } : operation;
  const small = scenario({
    name: `seed-${seed}`,
    about: `A small scenario around the operation "${name}".`,
    seed,
    voters,
    observers,
    config,
    ensemble,
    ...(weights && config.reconfigEnabled !== true && { weights }),
    oneVolume: prng.chance(1, 2),
    // Slow links and disks make an operation last longer, so that more requests and faults overlap with it.
    network: isSlow ? { ...FAST_NETWORK, latency: [50, 2000], segmentation: "whole" } : FAST_NETWORK,
    disk: pick(prng, DISKS),
    clients: homes.map((home, i) => ({
      ...drawClient(prng, mix, drawShare(), home, servers, i === 0),
      sessionTimeout: ((operation.sessionTimeout ?? 600 + prng.below(1400)) * tickTime) / FAST_ENSEMBLE.tickTime,
      ...(config.readOnlyModeEnabled === true && prng.chance(1, 2) && { readOnly: true }),
    })),
    faults,
    calmAt: Math.max(...operation.moments) + 80,
    ...(config.commitLogCount === undefined && { sizes }),
  });
  return withPhases(prng.chance(1, 4) ? withLibraryClients(small, prng) : small, prng, "few");
}

function drawClient(
  prng: Prng,
  drawn: RequestMix,
  { moments, acts = [], modes = [], steps: own = [] }: Operation,
  home: string,
  servers: readonly string[],
  isFirst: boolean,
): Pick<ClientPlan, "pipeline" | "steps"> {
  const mix: RequestMix = {
    ...drawn,
    directories: Math.min(drawn.directories, 2),
    acts: [...(prng.chance(1, 2) ? drawn.acts : REQUEST_KINDS), ...WRITES, ...acts, ...acts],
    modes: [...drawn.modes, ...modes],
  };
  const burst = (moment: Millis): Millis[] => {
    const spread = pick(prng, [3, 10, 30]);
    return Array.from({ length: 1 + prng.below(4) }, () => Math.floor(moment - spread / 3 + prng.below(spread)));
  };
  const times = [WARM_UP, WARM_UP, ...moments].flatMap(burst).sort((a, b) => a - b);
  const goHome: Step = { at: 0, op: "reconnect", to: home };
  const steps = [goHome, ...(isFirst ? own : []), ...drawSteps(prng, mix, times, servers)];
  return { pipeline: 1 + prng.below(8), steps: steps.sort((a, b) => a.at - b.at) };
}
