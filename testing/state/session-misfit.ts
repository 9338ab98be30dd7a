/** Decides whether a test has to begin again, because the servers' settings and the faults do not suit a client's session. */
import type { Millis } from "../../core/actor.ts";
import { tickFor } from "../backend/server-settings.ts";
import { DEFAULT_SESSION } from "../faults/faults.ts";
import { warning } from "../warnings/warning.ts";
import type { Warning } from "../warnings/warning.ts";
import type { RunPlan } from "./plan.ts";

/** The cost of a run grows with its session. */
const GRANTED_MAX: Millis = 120_000;

/** Ends a run that does not count. */
export class SessionMisfit extends Error {
  /** The session is too long for the plan, or else too short for its tick. */
  readonly isLonger: boolean;
  readonly session: Millis;

  constructor(session: Millis, isLonger: boolean) {
    super(`the test begins again for a session of ${session} ms`);
    this.session = session;
    this.isLonger = isLonger;
  }
}

/** Call it when a client asks for a session, so that no code works with another one. `requested` is 0 if the code names none. */
export function checkRequest(requested: Millis, plan: RunPlan): SessionMisfit | undefined {
  const { config, sessionTimeout = DEFAULT_SESSION, tickTime, adapts } = plan;
  if (adapts === undefined || requested <= 0) return undefined;
  const wanted = Math.min(requested, GRANTED_MAX);
  if (adapts === "session and tick" && config?.maxSessionTimeout === undefined && wanted > sessionTimeout)
    return new SessionMisfit(wanted, true);
  return (tickFor(requested, plan) ?? 0) < (tickTime ?? 0) ? new SessionMisfit(requested, false) : undefined;
}

/** Undefined if the plan suits this session. The test's own server settings may grant a longer one. */
export function checkSession(requested: Millis, granted: Millis, plan: RunPlan): SessionMisfit | Warning | undefined {
  const { config, sessionTimeout = DEFAULT_SESSION, faults, adapts } = plan;
  if (requested > granted && config?.maxSessionTimeout === undefined)
    return warning(plan.isSaved === true ? "outdated-session" : "session-shortened", { requested, granted });
  const isGenerated = faults === undefined || typeof faults[0] === "string";
  if (!isGenerated || granted < 2 * sessionTimeout) return undefined;
  return adapts === "session and tick"
    ? new SessionMisfit(granted, true)
    : warning("session-outlasts-faults", { granted });
}
