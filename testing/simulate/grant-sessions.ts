/** Repeats a test's runs from the start until the servers grant the sessions that its clients ask for, with a tick that suits them. */
import { tickFor } from "../backend/server-settings.ts";
import type { PlannedFault } from "../faults/faults.ts";
import { GENERATED, scaledFault } from "../faults/faults.ts";
import { SessionMisfit } from "../state/session-misfit.ts";
import type { RunPlan } from "../state/plan.ts";

type Plan = Omit<RunPlan, "seed">;

/** A test that sets `sessionTimeout` keeps it. */
export async function grantingSessions<Result>(test: Plan, run: (plan: Plan) => Promise<Result>): Promise<Result> {
  let plan: Plan = { ...test, adapts: test.sessionTimeout === undefined ? "session and tick" : "tick" };
  let shortest = Infinity;
  for (;;) {
    try {
      return await run(withScaledFaults({ ...plan, tickTime: tickFor(shortest, plan) }));
    } catch (error) {
      if (!(error instanceof SessionMisfit)) throw error;
      if (error.isLonger) plan = { ...plan, sessionTimeout: error.session };
      else shortest = error.session;
    }
  }
}

/** The fast-check arbitrary draws its faults for the default session. */
function withScaledFaults(plan: Plan): Plan {
  if (plan.sessionTimeout === undefined || typeof plan.faults?.[0] !== "object") return plan;
  const faults = (plan.faults as readonly PlannedFault[]).map((entry) => {
    if (!GENERATED.has(entry.fault)) return entry;
    const scaled = scaledFault(entry, plan);
    GENERATED.add(scaled.fault);
    return scaled;
  });
  return { ...plan, faults };
}
