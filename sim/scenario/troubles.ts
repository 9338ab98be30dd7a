/**
 * The values of a scenario's `trouble`: permanent faults of some servers, despite which the others must elect a leader.
 * A liveness check after all faults have healed would miss an ensemble that only waits for the healing.
 */
import type { Prng } from "../../core/base/prng.ts";
import type { Electorate } from "../ensemble/electorate.ts";
import type { Fault } from "../faults/table.ts";

/** Each of these faults leaves the server able to take part in an election. */
export const TROUBLE_NAMES = [
  "outbound partition",
  "inbound partition",
  "quorum port refused",
  "quorum port unreachable",
  "election port refused",
  "epoch write fails",
  "slow disk",
  "high latency",
  "partial partition",
] as const;
export type TroubleName = (typeof TROUBLE_NAMES)[number];

export const EARLIER_TROUBLE_NAMES = {
  mute: "outbound partition",
  deaf: "inbound partition",
  "refuses followers": "quorum port refused",
  "ignores followers": "quorum port unreachable",
  "refuses votes": "election port refused",
  "cannot promise": "epoch write fails",
  "far away": "high latency",
  "bad lines": "partial partition",
} as const;
/** A name from an earlier release, which scenarios may still use. */
export type EarlierTroubleName = keyof typeof EARLIER_TROUBLE_NAMES;

export function currentTroubleName(name: TroubleName | EarlierTroubleName): TroubleName {
  return name in EARLIER_TROUBLE_NAMES ? EARLIER_TROUBLE_NAMES[name as EarlierTroubleName] : (name as TroubleName);
}

const lasts = Infinity;
/** The longest delay that any of these faults causes. */
export const TROUBLE_DELAY = 5000;

const TROUBLES: Readonly<
  Record<TroubleName, (host: string, others: readonly string[], prng: Prng) => readonly Fault[]>
> = {
  "outbound partition": (host, others) => [{ kind: "partition", groups: [[host], others], oneWay: true, lasts }],
  "inbound partition": (host, others) => [{ kind: "partition", groups: [others, [host]], oneWay: true, lasts }],
  "quorum port refused": (host) => [{ kind: "refuse", host, port: "quorum", how: "refused", lasts }],
  "quorum port unreachable": (host) => [{ kind: "refuse", host, port: "quorum", how: "unreachable", lasts }],
  "election port refused": (host) => [{ kind: "refuse", host, port: "election", how: "refused", lasts }],
  "epoch write fails": (host) => [
    { kind: "diskError", host, verb: "append", name: "Epoch", error: "io", times: Infinity },
  ],
  "slow disk": (host) => [{ kind: "slowDisk", host, by: TROUBLE_DELAY, lasts }],
  "high latency": (host, others) =>
    others.flatMap((other): Fault[] => [
      { kind: "slow", from: host, to: other, by: 3000, lasts },
      { kind: "slow", from: other, to: host, by: 3000, lasts },
    ]),
  // Only some links are cut, so a quorum may include this server or not.
  "partial partition": (host, others, prng) => {
    if (prng.chance(1, 4)) return [{ kind: "pause", host, lasts }];
    return others.flatMap((other): Fault[] => {
      if (prng.chance(1, 2)) return [];
      const groups = prng.chance(1, 2) ? [[host], [other]] : [[other], [host]];
      return [{ kind: "partition", groups, oneWay: prng.chance(2, 3), lasts }];
    });
  },
};

export function faultsOf(trouble: TroubleName, host: string, others: readonly string[], prng: Prng): readonly Fault[] {
  return TROUBLES[trouble](host, others, prng);
}

/**
 * The leader, and as many more of `names` as a quorum can spare. A partial partition may leave out the leader. Empty if
 * there is no quorum without the leader.
 */
export function chooseFaulty(
  trouble: TroubleName,
  names: readonly string[],
  electorate: Electorate,
  leader: string,
  prng: Prng,
): readonly string[] {
  const isPartial = trouble === "partial partition";
  const first = isPartial ? electorate.voters.filter(() => prng.chance(1, 2)) : [leader];
  const faulty = new Set<string>();
  for (const name of [...first, ...electorate.voters.toReversed()]) {
    const healthy = names.filter((other) => other !== name && !faulty.has(other));
    if (names.includes(name) && electorate.isQuorum(new Set(healthy))) faulty.add(name);
  }
  return isPartial || faulty.has(leader) ? [...faulty] : [];
}
