/**
 * Schedules of faults, drawn. Swarm: most kinds are off in most schedules, so that those that are on meet more often and a
 * failure has few suspects. What belongs together is drawn together.
 */
import type { Prng } from "../../core/base/prng.ts";
import { waiversOf, isWaived } from "./waivers.ts";
import type { Drawn, FaultRecord, Stage } from "./fault-kind.ts";
import { pick } from "../base/random.ts";
import { drawPoint } from "./moments.ts";
import type { Pattern, Source } from "./patterns.ts";
import { PATTERNS } from "./patterns.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import { FAULT_KINDS } from "./table.ts";
import type { When } from "./when.ts";

/** One schedule of so many may go beyond what an ensemble can survive. */
const RECKLESS = 40;

/** `only`: kinds to draw from. `patterns`: what is drawn together. */
export function drawFaults(
  prng: Prng,
  stage: Stage,
  only?: readonly string[],
  patterns: readonly Pattern[] = PATTERNS,
): ScheduledFault[] {
  const isAllowed = (kind: string): boolean => only === undefined || only.includes(kind);
  const kinds = FAULT_KINDS.filter((kind) => kind.draw !== undefined && isAllowed(kind.kind));
  if (kinds.length === 0) return [];
  const alone = kinds.map(
    (kind): Source =>
      (from, on) =>
        kind.draw!(from, on).map((one) => place(from, on, one)),
  );
  const together = patterns.filter(({ needs }) => needs.every(isAllowed)).map(({ draw }): Source => draw);
  const on = [...alone.filter(() => prng.chance(1, 6)), ...together.filter(() => prng.chance(1, 3))];
  if (on.length === 0) on.push(pick(prng, alone));
  const faults: ScheduledFault[] = [];
  const count = 1 + prng.below(12);
  while (faults.length < count) faults.push(...pick(prng, on)(prng, stage));
  return only !== undefined || prng.chance(1, RECKLESS) ? faults : withoutDurabilityLoss(faults, stage.voters);
}

/** Without what would cost the ensemble its durability, given what came before it. */
function withoutDurabilityLoss(faults: readonly ScheduledFault[], voters: readonly string[]): ScheduledFault[] {
  const kept: ScheduledFault[] = [];
  for (const fault of faults) {
    const next = [...kept, fault];
    if (onlyWipesMinority(next, voters) || !isWaived(waiversOf(next, voters), "durability")) kept.push(fault);
  }
  return kept;
}

/** The other members notice such a loss, so it costs no durability. */
function onlyWipesMinority(faults: readonly ScheduledFault[], voters: readonly string[]): boolean {
  const wiped = new Set(faults.flatMap(({ fault }) => (fault.kind === "loseDisk" ? [fault.host] : [])));
  const rest = faults.filter(({ fault }) => fault.kind !== "loseDisk");
  const { givesUp } = waiversOf(rest, voters);
  return wiped.size > 0 && 2 * wiped.size < voters.length && givesUp.every(({ what }) => what === "uptime");
}

/** Most at a moment near others, some at a point of the protocol, of the host that it strikes or of another. */
function place(prng: Prng, stage: Stage, { fault, when }: Drawn<FaultRecord>): ScheduledFault {
  const struck = "host" in fault ? String(fault.host) : "";
  const host = stage.servers.includes(struck) && prng.chance(3, 4) ? struck : pick(prng, stage.servers);
  const moment: When = prng.chance(1, 3) ? drawPoint(prng, stage, host) : { at: stage.moment(prng) };
  return { when: when ?? moment, fault: fault as Fault };
}
