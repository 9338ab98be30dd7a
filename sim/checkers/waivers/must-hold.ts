/** Which invariants each kind of waiver suspends. */
import { INVARIANTS } from "../invariants.ts";
import type { Waiver, Waivers } from "../../faults/waivers.ts";

/**
 * Who has seen what is gone is not even served any more: nobody may go back in time. But no server breaks down, or takes
 * damage for the end of its log.
 */
const NEARLY_ALL: readonly string[] = INVARIANTS.map(({ id }) => id).filter((id) => id !== "L2" && id !== "D9");
/** Ids of invariants.ts that need not hold. */
const COSTS: Readonly<Record<Waiver["what"], readonly string[]>> = {
  // A server that halts with a reason keeps L2 as far as it can be kept; one that breaks down does not.
  uptime: [],
  memory: ["D1", "D2", "D3", "D4", "Q1", "Q2"],
  agreement: ["D6", "D9", "E1", "I6", "L4"],
  durability: NEARLY_ALL,
  truth: NEARLY_ALL,
};
/** Invariants about one server's own disk. Their violations begin with that server's name. */
export const PER_SERVER: ReadonlySet<string> = new Set(["D2", "D3", "D4"]);

/** Whether an invariant of invariants.ts must hold. */
export function mustHold(budget: Waivers, invariant: string): boolean {
  return !budget.givesUp.some(({ what }) => COSTS[what].includes(invariant));
}
