/**
 * Generates random fault schedules by swarm testing: each schedule uses only a few kinds, so that those overlap more
 * often and a failure has few possible causes.
 */
import type { Prng } from "../../core/base/prng.ts";
import { waiversOf, isWaived } from "./waivers.ts";
import type { Drawn, FaultRecord, Stage } from "./fault-kind.ts";
import { pick } from "../base/random.ts";
import { drawPoint } from "./draw-point.ts";
import type { Pattern, Source } from "./patterns.ts";
import { PATTERNS } from "./patterns.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import { FAULT_KINDS, kindOf } from "./table.ts";
import type { When } from "./when.ts";

/** One schedule in this many may lose committed writes. */
const UNSAFE_ONE_IN = 40;

/** The faults of a disk that a server can notice. A skipped sync or an old disk would suspend most invariants. */
const STORAGE_KINDS: readonly Fault["kind"][] = [
  "loseFiles",
  "loseFiles",
  "loseDisk",
  "rot",
  "diskFull",
  "diskError",
  "crash",
  "stop",
];

export function drawFaults(
  prng: Prng,
  stage: Stage,
  only?: readonly string[],
  patterns: readonly Pattern[] = PATTERNS,
): ScheduledFault[] {
  // Most schedules would crash a server before its check, so explore/draw-removals.ts places the removals.
  const isAllowed = (kind: string): boolean => only?.includes(kind) ?? kind !== "removeFiles";
  const kinds = FAULT_KINDS.filter((kind) => kind.draw !== undefined && isAllowed(kind.kind));
  if (kinds.length === 0) return [];
  const singles = kinds.map(
    (kind): Source =>
      (source, hosts) =>
        kind.draw!(source, hosts).map((one) => place(source, hosts, one)),
  );
  const composites = patterns.filter(({ needs }) => needs.every(isAllowed)).map(({ draw }): Source => draw);
  const enabled = [...singles.filter(() => prng.chance(1, 6)), ...composites.filter(() => prng.chance(1, 3))];
  if (enabled.length === 0) enabled.push(pick(prng, singles));
  const faults: ScheduledFault[] = [];
  const count = 1 + prng.below(12);
  // A pattern that needs more servers gives no fault.
  for (let draws = 0; draws < count && faults.length < count; draws++) faults.push(...pick(prng, enabled)(prng, stage));
  return only !== undefined || prng.chance(1, UNSAFE_ONE_IN) ? faults : withoutDurabilityLoss(faults, stage.voters);
}

/** Damage to the files of any number of servers, and the restarts that expose it. */
export function drawStorageFaults(prng: Prng, stage: Stage, only?: readonly string[]): ScheduledFault[] {
  const allowed = STORAGE_KINDS.filter((kind) => only?.includes(kind) ?? true);
  if (allowed.length === 0) return [];
  const enabled = [pick(prng, allowed), ...allowed.filter(() => prng.chance(1, 2))];
  return Array.from({ length: 2 + prng.below(7) }).flatMap(() =>
    kindOf({ kind: pick(prng, enabled) }).draw!(prng, stage).map((one) => place(prng, stage, one)),
  );
}

/** Drops each fault that, together with the earlier ones, could lose committed writes. */
function withoutDurabilityLoss(faults: readonly ScheduledFault[], voters: readonly string[]): ScheduledFault[] {
  const kept: ScheduledFault[] = [];
  for (const fault of faults) {
    const next = [...kept, fault];
    if (onlyWipesMinority(next, voters) || !isWaived(waiversOf(next, voters), "durability")) kept.push(fault);
  }
  return kept;
}

/** Whether only a minority loses its disks. The other members detect that, so committed writes survive. */
function onlyWipesMinority(faults: readonly ScheduledFault[], voters: readonly string[]): boolean {
  const wiped = new Set(faults.flatMap(({ fault }) => (fault.kind === "loseDisk" ? [fault.host] : [])));
  const rest = faults.filter(({ fault }) => fault.kind !== "loseDisk");
  const { givesUp } = waiversOf(rest, voters);
  return wiped.size > 0 && 2 * wiped.size < voters.length && givesUp.every(({ what }) => what === "uptime");
}

/** Picks a trigger: usually a time, otherwise a protocol point, mostly at the fault's own host. */
function place(prng: Prng, stage: Stage, { fault, when }: Drawn<FaultRecord>): ScheduledFault {
  const target = "host" in fault ? String(fault.host) : "";
  const host = stage.servers.includes(target) && prng.chance(3, 4) ? target : pick(prng, stage.servers);
  const moment: When = prng.chance(1, 3) ? drawPoint(prng, stage, host) : { at: stage.moment(prng) };
  return { when: when ?? moment, fault: fault as Fault };
}
