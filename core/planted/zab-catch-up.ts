/** Planted bugs in the leader's synchronization of a learner. */
import type { Zxid } from "../base/zxid.ts";
import { counterOf } from "../base/zxid.ts";
import type { Writer } from "../jute/writer.ts";
import type { Bugs } from "../mutants.ts";
import { PacketType, writePacket } from "../protocol/quorum-packets.ts";
import type { CommittedLog } from "../zab/committed-log.ts";
import type { SyncPlan } from "../zab/leader/sync-plan.ts";
import { planSync } from "../zab/leader/sync-plan.ts";
import type { RoleHost } from "../zab/role.ts";

type Host = Pick<RoleHost, "state" | "committedLog">;

export function plantedPlanSync(host: Host): typeof planSync | undefined {
  const { bugs } = host.state;
  if (!bugs.proposedFromZero && !bugs.diffWhenAbsent && !bugs.diffFromNothing) return undefined;
  return (given) => wrongPlan(planSync(given), given.peer, given.last, host.committedLog, bugs);
}

function wrongPlan(plan: SyncPlan, peer: Zxid, last: Zxid, committed: CommittedLog, bugs: Bugs): SyncPlan {
  if (plan.kind === "diff" || plan.kind === "disk") {
    // No txn has the first zxid of an epoch: nothing has been proposed in it.
    const begins = counterOf(last) === 0;
    return begins && bugs.proposedFromZero ? { kind: "diff", after: committed.max } : plan;
  }
  if (peer > 0 && bugs.diffWhenAbsent) return { kind: "diff", after: peer };
  if (peer <= 0 && bugs.diffFromNothing) return { kind: "diff", after: committed.min };
  return plan;
}

/** Writes the txns after `sent`, which should have come before NEWLEADER. */
export type LateTxns = (w: Writer, sent: Zxid) => void;

export function plantedLateTxns(host: Host): LateTxns | undefined {
  if (!host.state.bugs.newleaderJumpsQueue) return undefined;
  return (w, sent) => {
    const log = host.committedLog;
    for (let i = log.indexAfter(sent); i < log.length; i++) {
      writePacket(w, PacketType.proposal, log.zxidAt(i), log.payloadAt(i));
      writePacket(w, PacketType.commit, log.zxidAt(i), null);
    }
  };
}
