import type { ClientPlan } from "../sim/scenario/scenario.ts";
import type { Step } from "../sim/workload/steps.ts";

/** A client that takes its session to `server` first of all; where it is later depends on what goes wrong. */
export function clientAt(server: string, steps: readonly Step[], more: Partial<ClientPlan> = {}): Partial<ClientPlan> {
  return { ...more, steps: [{ at: 0, op: "reconnect", to: server }, ...steps] };
}
