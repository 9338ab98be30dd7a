/** The voters and the rule for a quorum. A reconfig replaces both. */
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
