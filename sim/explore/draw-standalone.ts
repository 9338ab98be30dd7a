/** Generates a standalone server's scenario: constant writes, and crashes at any event, those of a recovery included. */
import { Prng } from "../../core/base/prng.ts";
import type { Survival } from "../world/disk/file-image.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf, scenario } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { withDeadSession } from "./draw-dead-session.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { ABOUT, drawClock, drawDisk, drawFaultsFor, drawNetwork } from "./draw-scenario.ts";
import type { Profile } from "./draw-settings.ts";
import { drawSettings } from "./draw-settings.ts";
import type { RequestMix } from "./draw-steps.ts";
import { drawSteps, drawRequestMix } from "./draw-steps.ts";
import { withFeatures } from "./draw-features.ts";
import type { Stage } from "../faults/fault-kind.ts";
import { FAULT_KINDS } from "../faults/table.ts";
import { faultNames } from "../search/server-faults.ts";
import { pick } from "../base/random.ts";

const SERVER = "server1";
const WRITES: RequestMix["acts"] = [
  "create",
  "create",
  "create",
  "setData",
  "setData",
  "delete",
  "multi",
  "multi",
  "setACL",
];
/** Virtual milliseconds for one restart and the clients' reconnects. */
const RESTART_TIME = 200;
/** Upper bounds for the number of the server's events between two crashes. */
const GAPS = [12, 90, 400, 900];
const SURVIVALS: readonly Survival[] = ["nothing", "everything", "prefix", "suffix", "sectors", "mixed", "mixed"];

/** A standalone server has no other server whose id it could take. */
const STANDALONE_KINDS: readonly string[] = FAULT_KINDS.flatMap((one) =>
  one.draw && one.kind !== "twin" ? one.kind : [],
);

/** Whether a standalone server can get a fault of one of these kinds, from its scenario or from the planner. */
export function hasStandaloneFault(only: readonly string[], planner: boolean): boolean {
  if (only.some((kind) => STANDALONE_KINDS.includes(kind))) return true;
  const { atDisk, elsewhere } = faultNames(1, only);
  return planner && atDisk.length + elsewhere.length > 0;
}

export function drawStandalone(
  seed: number,
  options: Pick<DrawOptions, "only" | "config">,
  profile: Profile = "varied",
): Scenario {
  const prng = new Prng(seed).fork(profile === "varied" ? "plan" : profile);
  const { config } = drawSettings(prng.fork("settings"), { ...options, run: "standalone", voters: 1, profile });
  const crashes = drawCrashes(prng.fork("faults"));
  const drawn = drawRequestMix(prng, config.extendedTypesEnabled === true, false);
  const mix = { ...drawn, acts: [...drawn.acts, ...WRITES, ...WRITES], dataMax: 4000 };
  // Enough requests to keep the server busy until the last crash's event.
  const requests = 20 + Math.max(0, ...crashes.map(({ when }) => ("nth" in when ? when.nth : 0))) / 3;
  const busyFor = Math.ceil(requests * (1 + prng.below(3)));
  const count = 1 + prng.below(3);
  const clients = Array.from({ length: count }, (_, i) => {
    const times = Array.from({ length: requests / count }, () => prng.below(busyFor)).sort((a, b) => a - b);
    return {
      pipeline: 1 + prng.below(prng.chance(1, 3) ? 20 : 4),
      sessionTimeout: 100 + prng.below(400),
      steps: [...(i === 0 && prng.chance(1, 40) ? largeTree() : []), ...drawSteps(prng, mix, times, [SERVER])],
    };
  });
  const stage: Stage = {
    servers: [SERVER],
    voters: [SERVER],
    clients: clientsOf({ clients }),
    moment: (from) => from.below(busyFor),
  };
  const hasOthers = profile !== "varied" || options.only !== undefined || prng.chance(1, 2);
  const faults = [
    ...((options.only?.includes("crash") ?? true) ? crashes : []),
    ...(hasOthers ? drawOthers(prng.fork("other faults"), stage, profile, options.only) : []),
  ];
  const base = scenario({
    name: `standalone-seed-${seed}`,
    about: ABOUT[profile],
    seed,
    standalone: true,
    voters: 1,
    config,
    oneVolume: prng.chance(1, 2),
    network: drawNetwork(prng),
    disk: drawDisk(prng),
    clocks: [drawClock(prng)],
    clients,
    faults,
    calmAt: busyFor + RESTART_TIME * faults.length,
  });
  return withFeatures(withDeadSession(base, options));
}

/** Enough nodes for a snapshot to take several events. */
function largeTree(): Step[] {
  return Array.from({ length: 8 }, (_, batch) => ({
    at: 0,
    op: "multi",
    ops: Array.from({ length: 200 }, (__, i) => ({ op: "create", path: `/n${batch}-${i}` })),
  }));
}

/** Crashes so close together that some interrupt a recovery. */
function drawCrashes(prng: Prng): ScheduledFault[] {
  const faults: ScheduledFault[] = [];
  const crashes = 1 + prng.below(6);
  let nth = 0;
  // A killed process's unsynced writes are lost only if power fails soon after.
  let killed = false;
  for (let i = 0; i < crashes; i++) {
    nth += 1 + prng.below(GAPS[killed ? prng.below(2) : prng.below(GAPS.length)]!);
    killed = prng.chance(1, 4);
    const power = killed ? {} : { power: pick(prng, SURVIVALS) };
    const crash = { kind: "crash", host: SERVER, seed: prng.next(), down: 1 + prng.below(20), ...power } as const;
    faults.push({ when: { host: SERVER, nth }, fault: crash });
  }
  return faults;
}

/** Faults of the common table. Their links lead to clients, and they wait for no step of Zab. */
function drawOthers(prng: Prng, stage: Stage, profile: Profile, only: readonly string[] | undefined): ScheduledFault[] {
  const isPossible = ({ kind }: Fault): boolean => STANDALONE_KINDS.includes(kind);
  const faults = drawFaultsFor(profile, prng, stage, only).filter(({ fault }) => isPossible(fault));
  return faults.slice(0, 1 + prng.below(4)).map(({ when, fault }) => ({
    when: "disk" in when && !when.name?.includes("Epoch") ? when : { at: stage.moment(prng) },
    fault: withClient(fault, pick(prng, stage.clients), prng),
  }));
}

/** With one server, a fault between servers would have no effect. */
function withClient(fault: Fault, client: string, prng: Prng): Fault {
  const [from, to] = prng.chance(1, 2) ? [client, SERVER] : [SERVER, client];
  if (fault.kind === "partition") return { ...fault, groups: [[from], [to]] };
  if (fault.kind === "refuse") return { ...fault, port: "client" };
  return "from" in fault && fault.from === fault.to ? { ...fault, from, to } : fault;
}
