/** Planted bugs in the leader's rule for a commit. */
import type { Zxid } from "../base/zxid.ts";
import type { LearnerTable } from "../zab/leader/learner-table.ts";
import type { PendingProposal } from "../zab/leader/proposals.ts";
import { Proposals } from "../zab/leader/proposals.ts";
import type { RoleHost } from "../zab/role.ts";

export function plantedProposals(host: RoleHost, table: LearnerTable): Proposals | undefined {
  const { bugs } = host.state;
  return bugs.commitWithoutQuorum || bugs.oneLearnerStallsAll ? new FaultyProposals(host, table) : undefined;
}

class FaultyProposals extends Proposals {
  readonly #host: RoleHost;
  readonly #table: LearnerTable;

  constructor(host: RoleHost, table: LearnerTable) {
    super(host.view);
    this.#host = host;
    this.#table = table;
  }

  /** Counts the leader's own ACK for every voter. */
  override acknowledge(id: number, zxid: Zxid): boolean {
    const { state, myId, view } = this.#host;
    if (!state.bugs.commitWithoutQuorum || id !== myId) return super.acknowledge(id, zxid);
    for (const voter of view.voters()) super.acknowledge(voter, zxid);
    return true;
  }

  override takeCommitted(): PendingProposal | undefined {
    const isSynchronizing = this.#table.links.some(({ state }) => state === "forwarding");
    return this.#host.state.bugs.oneLearnerStallsAll && isSynchronizing ? undefined : super.takeCommitted();
  }
}
