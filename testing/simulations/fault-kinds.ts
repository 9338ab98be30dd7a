/**
 * The faults that a simulation may have. A correct protocol survives them all: nothing that was synced is lost, no byte
 * is corrupted, and no disk operation fails.
 */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { pick, shuffled } from "../../sim/base/random.ts";
import { pickOther } from "../../sim/faults/fault-kind.ts";
import type { Fault, ScheduledFault } from "../../sim/faults/table.ts";
import type { Survival } from "../../sim/world/disk/file-image.ts";
import { anyMagnitude, fractionOf, upTo } from "./distributions.ts";
import type { SimulationsOptions } from "./simulation.ts";

/** What a fault or a trigger is drawn from. It concerns `host`. */
export interface Draw extends SimulationsOptions {
  readonly prng: Prng;
  readonly host: string;
}
export type DrawFaults = (draw: Draw) => Fault[];

/** Two clocks differ by twice as much. A lease is correct only under such a bound. */
const DRIFT_PERMILLE_MAX = 50;
const SURVIVALS: readonly Survival[] = ["nothing", "prefix", "mixed"];

/** In both tables, an entry that is listed twice is twice as likely. */
export const HOST_FAULTS: readonly DrawFaults[] = [
  quickRestart,
  quickRestart,
  quickRestart,
  (draw) => [crash(draw, duration(draw))],
  (draw) => draw.hosts.map((host) => powerLoss({ ...draw, host }, anyMagnitude(draw.prng, draw.within / 8))),
  (draw) => [{ kind: "pause", host: draw.host, lasts: duration(draw) }],
  slowDisk,
];

export const LINK_FAULTS: readonly DrawFaults[] = [
  isolation,
  isolation,
  isolation,
  split,
  restartInPartition,
  restartInPartition,
  lag,
  (draw) => [{ kind: "block", ...link(draw), lasts: duration(draw) }],
  (draw) => [{ kind: "slow", ...link(draw), by: duration(draw), lasts: duration(draw) }],
  (draw) => [{ kind: "cut", ...link(draw), how: pick(draw.prng, ["reset", "half"]) }],
  cutFrames,
  lateEvent,
];

/** With `within` at ten timeouts, most faults outlast a timeout, and some end just before it. */
function duration({ prng, within }: Draw): Millis {
  return upTo(prng, fractionOf(prng, within, [2, 4, 4, 16]));
}

function link({ prng, hosts, host }: Draw): { from: string; to: string } {
  const other = pickOther(prng, hosts, host);
  return prng.chance(1, 2) ? { from: host, to: other } : { from: other, to: host };
}

function powerLoss({ prng, host }: Draw, down: Millis): Fault {
  return { kind: "crash", host, power: pick(prng, SURVIVALS), seed: prng.below(1000), down };
}

/** After a crash without a power loss, the peers are notified, and the next start reads bytes that are not durable. */
function crash(draw: Draw, down: Millis): Fault {
  return draw.prng.chance(1, 3) ? { kind: "crash", host: draw.host, seed: 0, down } : powerLoss(draw, down);
}

/** The host is back before its peers' timeouts, while they still rely on what it has promised. */
function quickRestart(draw: Draw): Fault[] {
  return [crash(draw, anyMagnitude(draw.prng, draw.within / 200))];
}

/** The delays of a file's operations add up, so each is short. */
function slowDisk(draw: Draw): Fault[] {
  const { prng, host, within } = draw;
  return [{ kind: "slowDisk", host, by: upTo(prng, fractionOf(prng, within, [10, 50])), lasts: duration(draw) }];
}

export function stepWall({ prng, host, within }: Draw): Fault {
  return { kind: "stepWall", host, by: pick(prng, [1, -1, -1]) * upTo(prng, within * pick(prng, [1, 100])) };
}

/** One for each host, for the whole period, because several would add up. */
export function drifts(prng: Prng, { hosts, within }: SimulationsOptions): ScheduledFault[] {
  return hosts.map((host) => {
    const permille = pick(prng, [1, -1]) * upTo(prng, DRIFT_PERMILLE_MAX);
    return { when: { at: 0 }, fault: { kind: "drift", host, permille, lasts: within } };
  });
}

/** The host's messages still pass in both directions, but they are out of date. */
function lag(draw: Draw): Fault[] {
  const { prng, hosts, host, within } = draw;
  const delay = { kind: "slow", by: upTo(prng, within / 4), lasts: duration(draw) } as const;
  const others = hosts.filter((other) => other !== host);
  return others.flatMap((other) => [
    { ...delay, from: host, to: other },
    { ...delay, from: other, to: host },
  ]);
}

function isolation(draw: Draw): Fault[] {
  const others = draw.hosts.filter((host) => host !== draw.host);
  const lasts = duration(draw);
  if (draw.prng.chance(3, 4)) return [{ kind: "partition", groups: [[draw.host], others], lasts }];
  return [{ kind: "partition", groups: shuffled(draw.prng, [[draw.host], others]), oneWay: true, lasts }];
}

/** Two groups. A host in neither reaches both. */
function split(draw: Draw): Fault[] {
  const { prng, hosts, host } = draw;
  const others = shuffled(prng, hosts).filter((other) => other !== host);
  const far = others.splice(0, upTo(prng, others.length));
  const near = others.filter(() => prng.chance(1, 2));
  return [{ kind: "partition", groups: [[host, ...near], far], lasts: duration(draw) }];
}

/** The host restarts while some of its peers are cut off, so the others depend on what it remembers. */
function restartInPartition(draw: Draw): Fault[] {
  const others = shuffled(draw.prng, draw.hosts).filter((other) => other !== draw.host);
  if (others.length < 2) return quickRestart(draw);
  const far = others.splice(0, upTo(draw.prng, others.length - 1));
  const near = draw.prng.chance(1, 2) ? [draw.host, ...others] : others;
  return [...quickRestart(draw), { kind: "partition", groups: [near, far], lasts: duration(draw) }];
}

/** It acts only on bytes in flight, so it is tried on all of the host's links. */
function cutFrames({ prng, hosts, host }: Draw): Fault[] {
  const lost = anyMagnitude(prng, 32);
  const how = pick(prng, ["reset", "close"] as const);
  return hosts.filter((to) => to !== host).map((to) => ({ kind: "cutFrame", from: host, to, lost, how }));
}

function lateEvent(draw: Draw): Fault[] {
  const event = pick(draw.prng, ["close", "dial"] as const);
  return [{ kind: "late", host: draw.host, event, by: duration(draw), lasts: duration(draw) }];
}
