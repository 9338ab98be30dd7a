/**
 * Generates the faults of a simulation. Each run repeats its own few patterns (swarm testing), because a failure often
 * needs the same mixture of faults several times, and other faults would hide it.
 */
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../../sim/base/random.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import type { When } from "../../sim/faults/when.ts";
import { fractionOf, someOf, upTo } from "./distributions.ts";
import type { Draw, DrawFaults } from "./fault-kinds.ts";
import { drifts, HOST_FAULTS, LINK_FAULTS, stepWall } from "./fault-kinds.ts";
import type { SimulationsOptions } from "./simulation.ts";

type DrawTrigger = (draw: Draw) => When;

/** A kind of trigger, and the kinds of fault that strike together at it. */
interface Pattern {
  readonly trigger: DrawTrigger;
  readonly kinds: readonly DrawFaults[];
}

const TRIGGERS_MAX = 20;
const PATTERNS_MAX = 3;
const KINDS_AT_ONCE_MAX = 3;

export function drawFaults(prng: Prng, options: SimulationsOptions): ScheduledFault[] {
  const { hosts } = options;
  const all = hosts.length > 1 ? [...HOST_FAULTS, ...LINK_FAULTS] : HOST_FAULTS;
  const patterns = Array.from({ length: upTo(prng, PATTERNS_MAX) }, () => drawPattern(prng, all));
  const stepsWalls = prng.chance(1, 2);
  const faults = prng.chance(1, 4) ? drifts(prng, options) : [];
  for (let left = upTo(prng, TRIGGERS_MAX); left > 0; left--) {
    const { trigger, kinds } = pick(prng, patterns);
    const draw: Draw = { ...options, prng, host: pick(prng, hosts) };
    const when = trigger(draw);
    for (const kind of kinds) {
      const aimed: Draw = prng.chance(2, 3) ? draw : { ...draw, host: pick(prng, hosts) };
      // A step of the wall clock matters most while another fault keeps the host uninformed.
      const steps = stepsWalls && prng.chance(1, 2) ? [stepWall(aimed)] : [];
      for (const fault of [...kind(aimed), ...steps]) faults.push({ when, fault });
    }
  }
  return faults;
}

function drawPattern(prng: Prng, all: readonly DrawFaults[]): Pattern {
  return { trigger: pick(prng, TRIGGERS), kinds: someOf(prng, all, KINDS_AT_ONCE_MAX) };
}

/** A trigger that is listed twice is twice as likely. Rare events have low counts, so that triggers fire. */
const TRIGGERS: readonly DrawTrigger[] = [
  atTime,
  atTime,
  atTime,
  ({ prng, host }) => ({ host, nth: count(prng, 64), disk: "append" }),
  ({ prng, host }) => ({ host, nth: count(prng, 64), disk: "append" }),
  ({ prng, host }) => ({ host, nth: count(prng, 64), event: "disk done" }),
  ({ prng, host }) => ({ host, nth: count(prng, 256), event: "received" }),
  ({ prng, host }) => ({ host, nth: count(prng, 64), event: "deadline" }),
  ({ prng, host }) => ({ host, nth: upTo(prng, 8), event: pick(prng, ["connected", "accepted", "closed"]) }),
  ({ prng, host }) => ({ host, nth: count(prng, 16), disk: pick(prng, ["sync", "rename", "truncate", "remove"]) }),
];

function count(prng: Prng, most: number): number {
  return upTo(prng, fractionOf(prng, most, [1, 4, 8]));
}

function atTime({ prng, within }: Draw): When {
  return { at: prng.below(within) };
}
