/**
 * Randomly chooses the protocol point at which a fault is injected. Rare bugs need a fault between an epoch write and
 * its fsync, a proposal and its quorum, or a commit and its reply.
 */
import type { Prng } from "../../core/base/prng.ts";
import { REWRITE_NOTE } from "../../core/storage/disk/files.ts";
import type { DiskVerb } from "../world/disk/faults.ts";
import type { Stage } from "./fault-kind.ts";
import { pick } from "../base/random.ts";
import type { FactName, ProtocolPoint } from "./when.ts";

/** Protocol events that servers report, each with the largest `nth` to choose, which grows with its frequency. */
const FACTS: readonly (readonly [FactName, nth: number])[] = [
  ["promised", 4],
  ["adopted", 4],
  ["established", 3],
  ["elected", 4],
  ["synced", 4],
  ["proposed", 60],
  ["acknowledged", 40],
  ["committed", 40],
  ["logged", 40],
  ["durable", 40],
  ["applied", 40],
  ["activated", 4],
];
const DISK: readonly (readonly [DiskVerb, name: string, nth: number])[] = [
  ["append", "/log.", 40],
  ["sync", "/log.", 30],
  ["syncDirectory", "", 12],
  ["rename", "acceptedEpoch", 4],
  ["rename", "currentEpoch", 4],
  ["rename", "snapshot.", 4],
  ["sync", "snapshot.", 4],
  // The steps of a TRUNC or SNAP. After a crash between two of them, recovery has to finish the rest.
  ["rename", REWRITE_NOTE, 2],
  ["truncate", "", 2],
  ["remove", "", 6],
];
const PACKETS: readonly (readonly [says: string, nth: number])[] = [
  ["LEADERINFO", 3],
  ["ACKEPOCH", 3],
  ["DIFF", 3],
  ["SNAP", 2],
  ["TRUNC", 1],
  ["NEWLEADER", 3],
  ["UPTODATE", 3],
  ["PROPOSAL", 40],
  ["COMMIT", 40],
];

/** A trigger at `host`. The run may never reach it. */
export function drawPoint(prng: Prng, { servers, clients }: Stage, host: string): ProtocolPoint {
  const roll = prng.below(16);
  if (roll < 9) {
    const [fact, most] = pick(prng, FACTS);
    return { host, fact, nth: 1 + prng.below(most) };
  }
  if (roll < 14) {
    const [disk, name, most] = pick(prng, DISK);
    return { host, disk, name, nth: 1 + prng.below(most) };
  }
  if (roll === 14 && clients.length > 0) {
    const write = pick(prng, ["committed", "applied", "answered"] as const);
    return { client: pick(prng, clients), nth: 1 + prng.below(12), write };
  }
  const [says, most] = pick(prng, PACKETS);
  const way = prng.chance(1, 2) ? { from: host } : { to: host };
  return { says, nth: 1 + prng.below(servers.length < 2 ? 1 : most), ...way };
}
