/**
 * Which invariants the checkers stop enforcing after a fault that Zab does not tolerate. Each such fault has a waiver:
 * `uptime` (a server may exit), `memory` (it may lose durable data), `agreement` (its history may have a gap),
 * `durability` (commits may be lost) or `truth` (messages are corrupted). Ids are those of ../invariants.ts: D is
 * durability, Q quorums, I replication, E sessions and L liveness.
 */
import { INVARIANTS } from "../invariants.ts";
import type { Waiver, Waivers } from "../../faults/waivers.ts";

/**
 * After committed txns are lost, servers refuse the clients that saw them, so even liveness is waived. Still no server
 * may fail with an exception (L2), or take corruption for the end of its log (D9).
 */
const NEARLY_ALL: readonly string[] = INVARIANTS.map(({ id }) => id).filter((id) => id !== "L2" && id !== "D9");
const SUSPENDED: Readonly<Record<Waiver["what"], readonly string[]>> = {
  // L2 already allows an exit after a disk error, and still forbids an exception.
  uptime: [],
  memory: ["D1", "D2", "D3", "D4", "Q1", "Q2"],
  agreement: ["D6", "D9", "E1", "F6", "I6", "L4"],
  durability: NEARLY_ALL,
  truth: NEARLY_ALL,
};
/** Invariants about one server's own disk. Their violations begin with that server's name. */
export const PER_SERVER: ReadonlySet<string> = new Set(["D2", "D3", "D4"]);

export function mustHold(waivers: Waivers, invariant: string): boolean {
  return !waivers.givesUp.some(({ what }) => SUSPENDED[what].includes(invariant));
}
