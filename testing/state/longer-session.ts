/** Decides whether a test has to begin again with a longer session. The servers' settings and the faults depend on it. */
import type { Millis } from "../../core/actor.ts";
import { DEFAULT_SESSION } from "../faults/faults.ts";
import { warning } from "../warnings/warning.ts";
import type { Warning } from "../warnings/warning.ts";
import type { RunPlan } from "./plan.ts";

/** The cost of a run grows with its session. */
const GRANTED_MAX: Millis = 120_000;

/** Ends a run that does not count. */
export class LongerSession extends Error {
  readonly sessionTimeout: Millis;

  constructor(sessionTimeout: Millis) {
    super(`the test begins again with a session of ${sessionTimeout} ms`);
    this.sessionTimeout = sessionTimeout;
  }
}

/** Call it when a client asks for a session, so that no code works with a shortened one. */
export function checkRequest(requested: Millis, plan: RunPlan): LongerSession | undefined {
  const { config, sessionTimeout = DEFAULT_SESSION, grantsSessions = false } = plan;
  const wanted = Math.min(requested, GRANTED_MAX);
  const isLonger = grantsSessions && config?.maxSessionTimeout === undefined && wanted > sessionTimeout;
  return isLonger ? new LongerSession(wanted) : undefined;
}

/** Undefined if the plan suits this session. The test's own server settings may grant a longer one. */
export function checkSession(requested: Millis, granted: Millis, plan: RunPlan): LongerSession | Warning | undefined {
  const { config, sessionTimeout = DEFAULT_SESSION, faults, grantsSessions = false } = plan;
  if (requested > granted && config?.maxSessionTimeout === undefined)
    return warning(plan.isSaved === true ? "outdated-session" : "session-shortened", { requested, granted });
  const isGenerated = faults === undefined || typeof faults[0] === "string";
  if (!isGenerated || granted < 2 * sessionTimeout) return undefined;
  return grantsSessions ? new LongerSession(granted) : warning("session-outlasts-faults", { granted });
}
