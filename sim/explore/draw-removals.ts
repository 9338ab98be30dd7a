/** Adds removals of files to a scenario, and faults that strike before, during and after the server's repair. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { FILE_CHECK_INTERVAL } from "../../core/limits.ts";
import { pick } from "../base/random.ts";
import { drawPoint } from "../faults/draw-point.ts";
import { drawCrash } from "../faults/kinds/crash.ts";
import { drawRemoval } from "../faults/kinds/remove-files.ts";
import { crashAt, faultAt } from "../faults/records.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { losesDurableData } from "../faults/waivers.ts";
import type { When } from "../faults/when.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { serversOf } from "../scenario/scenario.ts";

/** The time from a check to the end of the faults, at least. */
const REPAIR_TIME: Millis = 300;
const REPAIR_OPERATIONS = [
  ["inspect", ""],
  ["reclaim", ""],
  ["append", "reached."],
  ["rename", "rewriting"],
  ["remove", "rewriting"],
  ["rename", "Epoch"],
  ["append", "snapshot."],
  ["rename", "snapshot."],
  ["rename", "txns.tmp"],
] as const;

export function withRemovals(base: Scenario, prng: Prng, only?: readonly string[]): Scenario {
  const servers = serversOf(base);
  const times = base.clients.flatMap(({ steps }) => steps.flatMap(({ at }) => (at > 0 && at < base.calmAt ? at : [])));
  const moment = (): Millis => (times.length > 0 ? pick(prng, times) : prng.below(base.calmAt));
  const [at, host] = [moment(), pick(prng, servers)];
  // The clients rest until just before the check, which then finds writes in flight.
  const busyFor = prng.below(40);
  const delayed = (time: Millis): Millis => (time > at + busyFor ? time + FILE_CHECK_INTERVAL - 2 * busyFor - 2 : time);
  const calmAt = base.calmAt + FILE_CHECK_INTERVAL + REPAIR_TIME;
  const target = (): string => (servers.length > 1 && prng.chance(1, 3) ? "servers" : host);
  const added = [faultAt(at, drawRemoval(prng, target()))];
  while (prng.chance(1, 3)) {
    const point = drawPoint(prng, { servers, voters: servers, clients: [], moment }, host);
    added.push(faultAt(pick(prng, [at, delayed(moment()), point]), drawRemoval(prng, target())));
  }
  while (prng.chance(1, 2)) added.push(faultAt(drawNearRepair(prng, host, at), drawCompanion(prng, target())));
  // The last restart shows what the disks hold.
  if (prng.chance(1, 2)) added.push(crashAt(calmAt - 1, target(), { power: "nothing", down: 1 }));
  // A crash before the check suspends invariants, so most runs keep only those at other times.
  const keepsCrashes = prng.chance(1, 4);
  const isKept = (one: ScheduledFault): boolean =>
    one.fault.kind === "crash"
      ? keepsCrashes || ("at" in one.when && (one.when.at < at || one.when.at > at + 2 * busyFor + 20))
      : one.fault.kind !== "twin" && (only !== undefined || !losesDurableData(one, base.faults));
  const kept = base.faults
    .filter(isKept)
    .map(({ when, fault }) => faultAt("at" in when ? delayed(when.at) : when, fault));
  return {
    ...base,
    clients: base.clients.map((one) => ({
      ...one,
      steps: one.steps.map((step) => ({ ...step, at: delayed(step.at) })),
    })),
    faults: [...kept, ...added.filter(({ fault }) => only?.includes(fault.kind) ?? true)],
    calmAt,
  };
}

function drawNearRepair(prng: Prng, host: string, removedAt: Millis): When {
  if (prng.chance(1, 4)) return { at: removedAt + prng.below(pick(prng, [5, FILE_CHECK_INTERVAL])) };
  if (prng.chance(1, 3)) return { at: removedAt + FILE_CHECK_INTERVAL + prng.below(pick(prng, [4, 30])) };
  const [disk, name] = pick(prng, REPAIR_OPERATIONS);
  return { host, disk, name, nth: prng.chance(1, 2) ? 1 : 2 + prng.below(3) };
}

function drawCompanion(prng: Prng, host: string): Fault {
  const [verb, name] = pick(prng, REPAIR_OPERATIONS);
  const { again: _again, ...crash } = drawCrash(prng, host);
  return pick<Fault>(prng, [
    crash,
    drawRemoval(prng, host),
    { kind: "stop", host },
    { kind: "diskFull", host, room: prng.below(600), lasts: 1 + prng.below(2 * FILE_CHECK_INTERVAL) },
    { kind: "diskError", host, verb, name, error: pick(prng, ["io", "full"] as const), times: 1 },
  ]);
}
