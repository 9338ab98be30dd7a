/**
 * Checks Zab's two quorum rules for a new epoch against the voters' disks (invariant Q2): a server writes currentEpoch
 * ("adopted") only after a quorum accepted the epoch, and a leader is established only after a quorum adopted it. A
 * direct check is needed because breaking either rule loses data only after several more faults.
 */
import type { FactListener } from "../faults/simulator.ts";
import type { FactName } from "../world/host/facts.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Electorate } from "../ensemble/electorate.ts";
import type { DiskTruth } from "./disk-truth.ts";

/** `inForce`: the newest configuration that any server has activated, even if the new leader is unaware of it. */
export function epochQuorums(inForce: () => Electorate, disks: DiskTruth, report: ReportViolation): FactListener {
  return {
    hears: ["adopted", "established"],
    fact(host: string, name: FactName, epoch: number | bigint): void {
      if (name !== "adopted" && name !== "established") return;
      // Each server writes epoch 0 on its first start.
      if (epoch === 0) return;
      const file = name === "adopted" ? "acceptedEpoch" : "currentEpoch";
      const electorate = inForce();
      const holders = electorate.voters.filter((voter) => disks.epochOf(voter, file) >= epoch);
      if (electorate.isQuorum(new Set(holders))) return;
      report(
        "Q2",
        `${host} ${name} epoch ${epoch}, but it is the durable ${file} only of ${holders.join(", ") || "no voter"}`,
      );
    },
  };
}
