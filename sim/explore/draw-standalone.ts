/** Generates a standalone server's scenario: constant writes, and crashes at any event, those of a recovery included. */
import { Prng } from "../../core/base/prng.ts";
import type { ServerConfig } from "../../core/config.ts";
import type { Survival } from "../world/disk/file-image.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { scenario } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { withDeadSession } from "./draw-dead-session.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawClock, drawDisk, drawNetwork } from "./draw-scenario.ts";
import type { RequestMix } from "./draw-steps.ts";
import { drawSteps, drawRequestMix } from "./draw-steps.ts";
import { withFeatures } from "./draw-features.ts";
import { faultAt, reset } from "../faults/records.ts";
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

/** The kinds of fault in a standalone scenario. The last two belong to its dead session. */
const DRAWN_KINDS: readonly string[] = [
  "crash",
  "removeFiles",
  "diskFull",
  "diskError",
  "pause",
  "stepWall",
  "cut",
  "block",
  "slowReader",
];

/** Whether a standalone server can get a fault of one of these kinds, from its scenario or from the planner. */
export function hasStandaloneFault(only: readonly string[], planner: boolean): boolean {
  if (only.some((kind) => DRAWN_KINDS.includes(kind))) return true;
  const { atDisk, elsewhere } = faultNames(1, only);
  return planner && atDisk.length + elsewhere.length > 0;
}

export function drawStandalone(seed: number, options: Pick<DrawOptions, "only" | "config">): Scenario {
  const prng = new Prng(seed).fork("plan");
  const config = { ...drawConfig(prng.fork("config")), ...options.config };
  const faults = drawFaults(prng.fork("faults")).filter(({ fault }) => options.only?.includes(fault.kind) ?? true);
  const drawn = drawRequestMix(prng, config.extendedTypesEnabled === true, false);
  const mix = { ...drawn, acts: [...drawn.acts, ...WRITES, ...WRITES], dataMax: 4000 };
  // Enough requests to keep the server busy until the last fault's event.
  const requests = 20 + Math.max(0, ...faults.map(({ when }) => ("nth" in when ? when.nth : 0))) / 3;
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
  const base = scenario({
    name: `standalone-seed-${seed}`,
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

function drawConfig(prng: Prng): Partial<ServerConfig> {
  return {
    tickTime: 20,
    minSessionTimeout: 40,
    maxSessionTimeout: 400,
    snapCount: 2 + prng.below(prng.chance(1, 3) ? 200 : 25),
    ...(prng.chance(1, 4) && { snapSizeLimit: 4096 }),
    preAllocSize: prng.chance(1, 2) ? 0 : 1024 << prng.below(7),
    txnLogSizeLimit: prng.chance(1, 4) ? 500 + prng.below(3000) : 0,
    flushDelay: prng.chance(1, 4) ? 1 + prng.below(4) : 0,
    maxBatchSize: prng.chance(1, 4) ? 1 + prng.below(4) : 1000,
    globalOutstandingLimit: prng.chance(1, 6) ? 1 + prng.below(4) : 1000,
    snapshotCompression: prng.chance(1, 4) ? pick(prng, ["none", "gz", "snappy"] as const) : "none",
    serializeLastProcessedZxid: !prng.chance(1, 4),
    purgeInterval: prng.chance(1, 2) ? 5 + prng.below(60) : 0,
    snapRetainCount: 3,
    digestEnabled: !prng.chance(1, 5),
    closeSessionTxnEnabled: !prng.chance(1, 5),
    extendedTypesEnabled: prng.chance(1, 2),
    containerCheckInterval: 10 + prng.below(60),
  };
}

/** Crashes so close together that some interrupt a recovery, and a few other faults. */
function drawFaults(prng: Prng): ScheduledFault[] {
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
  const others: readonly (() => Fault)[] = [
    () => ({ kind: "pause", host: SERVER, lasts: 1 + prng.below(100) }),
    () => ({ kind: "stepWall", host: SERVER, by: prng.below(20_000) - 10_000 }),
    () => reset("client1", SERVER),
    () => ({ kind: "cut", from: SERVER, to: "client1", how: "half" }),
    () => ({ kind: "diskError", host: SERVER, verb: "append", name: "/log.", error: "io", times: 1 }),
    () => ({ kind: "diskFull", host: SERVER, room: prng.below(4000), lasts: 1 + prng.below(300) }),
  ];
  while (prng.chance(1, 4)) faults.push(faultAt({ host: SERVER, nth: 1 + prng.below(nth) }, pick(prng, others)()));
  return faults;
}
