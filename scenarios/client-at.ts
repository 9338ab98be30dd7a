import type { ClientPlan } from "../sim/scenario/scenario.ts";
import type { Step } from "../sim/workload/steps.ts";

/** A client that first moves its session to `server`, which takes a zxid. Faults may move it elsewhere later. */
export function clientAt(server: string, steps: readonly Step[], more: Partial<ClientPlan> = {}): Partial<ClientPlan> {
  return { ...more, steps: [{ at: 0, op: "reconnect", to: server }, ...steps] };
}
