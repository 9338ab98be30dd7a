/** What every checker is: somebody who listens to facts, names what is wrong, and counts what there was to check. */
import type { Micros } from "../kernel/events.ts";
import type { FactListener, FactName } from "../kernel/facts.ts";

/** `invariant` is one of invariants.ts; `what` says who did what; `when` it happened, if that comes out later. */
export type Blame = (invariant: string, what: string, when?: Micros) => void;

export interface Checker extends FactListener {
  /** The invariants it holds servers to. */
  readonly name: string;
  /** It is told of these facts and of no others. */
  readonly hears: readonly FactName[];
  /** How often its premise occurred. A checker that stands at 0 after a campaign has checked nothing. */
  readonly premises: number;
}

/** The election and the leader count voters; who they are, and what a quorum of them is, may change during a run. */
export interface Electorate {
  readonly voters: readonly string[];
  isQuorum(hosts: ReadonlySet<string>): boolean;
}

export function majorityOf(voters: readonly string[], weights: readonly number[] = []): Electorate {
  return {
    voters,
    isQuorum(hosts) {
      return voters.reduce((lead, voter, i) => lead + (hosts.has(voter) ? 1 : -1) * (weights[i] ?? 1), 0) > 0;
    },
  };
}

/** `epoch:counter`, the way the literature writes zxids. */
export function showZxid(zxid: number): string {
  return `${Math.floor(zxid / 0x1_0000_0000).toString(16)}:${(zxid % 0x1_0000_0000).toString(16)}`;
}
