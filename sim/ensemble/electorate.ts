/** The voters and the rule for a quorum. A reconfig replaces both. */
export interface Electorate {
  readonly voters: readonly string[];
  /** The voters with a weight of 0. */
  readonly weightless?: readonly string[];
  isQuorum(hosts: ReadonlySet<string>): boolean;
}

/** The voters' weights and groups, by id from 1. Both are 1 beyond the list. */
export interface Hierarchy {
  readonly weights?: readonly number[] | undefined;
  readonly groups?: readonly number[] | undefined;
}

export function isHierarchical({ weights, groups }: Hierarchy): boolean {
  return weights !== undefined || groups !== undefined;
}

/** A quorum has most of the weight in most of the groups. A group without weight does not count. */
export function majorityOf(voters: readonly string[], { weights = [], groups = [] }: Hierarchy = {}): Electorate {
  return {
    voters,
    weightless: voters.filter((_, i) => weights[i] === 0),
    isQuorum(hosts) {
      const leads = new Map<number, number>();
      for (const [i, voter] of voters.entries()) {
        const [weight, group] = [weights[i] ?? 1, groups[i] ?? 1];
        if (weight > 0) leads.set(group, (leads.get(group) ?? 0) + (hosts.has(voter) ? weight : -weight));
      }
      return 2 * [...leads.values()].filter((lead) => lead > 0).length > leads.size;
    },
  };
}
