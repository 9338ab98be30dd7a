/**
 * What may be wrong with one server for as long as anybody likes, while the others do without it. Liveness that is judged
 * only when everything is well again forgives whoever stands still until then.
 */
import type { Prng } from "../../core/base/prng.ts";
import type { Electorate } from "../ensemble/electorate.ts";
import type { Fault } from "../faults/table.ts";

/** Each leaves the server alive enough to take part in something, an election above all. */
export const TROUBLE_NAMES = [
  "mute",
  "deaf",
  "refuses followers",
  "ignores followers",
  "refuses votes",
  "cannot promise",
  "slow disk",
  "far away",
  "bad lines",
] as const;
export type TroubleName = (typeof TROUBLE_NAMES)[number];

const lasts = Infinity;
/** The longest that anything takes because of them. */
export const TROUBLE_TAKES = 5000;

const TROUBLES: Readonly<
  Record<TroubleName, (host: string, others: readonly string[], prng: Prng) => readonly Fault[]>
> = {
  mute: (host, others) => [{ kind: "partition", groups: [[host], others], oneWay: true, lasts }],
  deaf: (host, others) => [{ kind: "partition", groups: [others, [host]], oneWay: true, lasts }],
  "refuses followers": (host) => [{ kind: "refuse", host, port: "quorum", how: "refused", lasts }],
  "ignores followers": (host) => [{ kind: "refuse", host, port: "quorum", how: "unreachable", lasts }],
  "refuses votes": (host) => [{ kind: "refuse", host, port: "election", how: "refused", lasts }],
  "cannot promise": (host) => [
    { kind: "diskError", host, verb: "append", name: "Epoch", error: "io", times: Infinity },
  ],
  "slow disk": (host) => [{ kind: "slowDisk", host, by: TROUBLE_TAKES, lasts }],
  "far away": (host, others) =>
    others.flatMap((other): Fault[] => [
      { kind: "slow", from: host, to: other, by: 3000, lasts },
      { kind: "slow", from: other, to: host, by: 3000, lasts },
    ]),
  // A quorum may go on with it, or without somebody who misses only it.
  "bad lines": (host, others, prng) => {
    if (prng.chance(1, 4)) return [{ kind: "pause", host, lasts }];
    return others.flatMap((other): Fault[] => {
      if (prng.chance(1, 2)) return [];
      const groups = prng.chance(1, 2) ? [[host], [other]] : [[other], [host]];
      return [{ kind: "partition", groups, oneWay: prng.chance(2, 3), lasts }];
    });
  },
};

/** To be struck at once. */
export function faultsOf(trouble: TroubleName, host: string, others: readonly string[], prng: Prng): readonly Fault[] {
  return TROUBLES[trouble](host, others, prng);
}

/**
 * The leader, and as many more of `names` as a quorum can do without; bad lines may be anybody's. Nobody when there is no quorum
 * without the leader.
 */
export function chooseFaulty(
  trouble: TroubleName,
  names: readonly string[],
  electorate: Electorate,
  leader: string,
  prng: Prng,
): readonly string[] {
  const isPartial = trouble === "bad lines";
  const first = isPartial ? electorate.voters.filter(() => prng.chance(1, 2)) : [leader];
  const unwell = new Set<string>();
  for (const name of [...first, ...electorate.voters.toReversed()]) {
    const well = names.filter((other) => other !== name && !unwell.has(other));
    if (names.includes(name) && electorate.isQuorum(new Set(well))) unwell.add(name);
  }
  return isPartial || unwell.has(leader) ? [...unwell] : [];
}
