import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type { RealFaultKind, Stage } from "../fault-kind.ts";
import { drawDuration, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, flag, lasting, text } from "../../base/schema.ts";
import { anyOf, onLink } from "../effects.ts";

/**
 * Hosts that share no group cannot reach each other; a host in no group reaches all. A host in two groups is a bridge,
 * and overlapping pairs make a ring. `oneWay`: only traffic from an earlier group to a later one is blocked.
 */
export interface Partition {
  readonly kind: "partition";
  readonly groups: readonly (readonly string[])[];
  readonly oneWay?: boolean;
  readonly lasts: Millis;
}

export const partition: RealFaultKind<Partition> = {
  kind: "partition",
  about: "hosts in different `groups` cannot reach each other",
  schema: exactly({
    kind: v.literal("partition"),
    groups: v.pipe(v.array(v.array(text)), v.minLength(2, "expected two groups of hosts or more")),
    oneWay: v.exactOptional(flag),
    lasts: lasting,
  }),
  example: { kind: "partition", groups: [["server1", "server2"], ["server3"]], oneWay: false, lasts: 800 },
  traits: { targets: "links", slows: "connectivity", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "proxy",
  inject(world, fault) {
    const { network } = world;
    const pairs = separatedPairs(fault);
    for (const [from, to] of pairs) network.block(from, to);
    world.after(fault.lasts, () => {
      for (const [from, to] of pairs) network.unblock(from, to);
    });
  },
  effect: (world, fault) => anyOf(separatedPairs(fault).map(([from, to]) => onLink(world, "blocked", from, to))),
  withoutEffect: "it separated no hosts that had traffic for each other",
  format({ groups, oneWay, lasts }, time) {
    const sides = groups.map((group) => `{${group.join(", ")}}`);
    const how = oneWay ? `one-way partition ${sides.join(" -/-> ")}` : `partition ${sides.join(" | ")}`;
    return `${how} ${formatDuration(lasts, time)}`;
  },
  draw(prng, stage) {
    const oneWay = prng.chance(1, 5);
    const fault: Partition = { kind: "partition", groups: drawGroups(prng, stage), oneWay, lasts: drawDuration(prng) };
    return [{ fault }];
  },
  *simpler(fault) {
    if (fault.oneWay) yield { ...fault, oneWay: false };
    for (const [i, group] of fault.groups.entries()) {
      if (group.length < 2) continue;
      for (const name of group)
        yield {
          ...fault,
          groups: fault.groups.with(
            i,
            group.filter((one) => one !== name),
          ),
        };
    }
  },
};

/** A ring, clients against servers, two halves, a bridge, or one isolated server. */
function drawGroups(prng: Prng, { servers, clients }: Stage): string[][] {
  const shape = prng.below(10);
  if (shape === 0 && servers.length > 3) return servers.map((name, i) => [name, servers[(i + 1) % servers.length]!]);
  if (shape === 1) return [[...clients], [...servers]];
  const isolated = pick(prng, servers);
  const others = servers.filter((name) => name !== isolated);
  const groups: [string[], string[]] = [[isolated], others];
  if (shape < 5) for (const name of others.splice(0)) groups[prng.below(2)]!.push(name);
  else if (shape < 7 && others.length > 1) others.splice(prng.below(others.length), 1);
  if (others.length === 0) others.push(groups[0].pop()!);
  return prng.chance(1, 2) ? groups : [groups[1], groups[0]];
}

/** Every ordered pair of hosts that a partition keeps apart. */
export function separatedPairs({ groups, oneWay }: Partition): (readonly [string, string])[] {
  const pairs: (readonly [string, string])[] = [];
  const together = (one: string, other: string): boolean =>
    groups.some((group) => group.includes(one) && group.includes(other));
  for (let i = 0; i < groups.length; i++) {
    for (let k = oneWay ? i + 1 : 0; k < groups.length; k++) {
      for (const from of groups[i]!) for (const to of groups[k]!) if (!together(from, to)) pairs.push([from, to]);
    }
  }
  return pairs;
}
