/** The same scenario with more time for everything: on a busy machine servers would take each other for dead. */
import { FAST_ELECTION, FAST_ENSEMBLE } from "../sim/ensemble/ensemble.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";

/** Whatever is milliseconds in a scenario, by its name: of clients, of faults, of configurations. */
const TIMES: ReadonlySet<string> = new Set(
  (
    "calmAt at sessionTimeout from holds ttl lasts down by tail stale " +
    "tickTime minSessionTimeout maxSessionTimeout containerCheckInterval purgeInterval flushDelay " +
    "electionConnectTimeout finalizeWait minNotificationInterval maxNotificationInterval " +
    "observerElectionDelay observerReconnectDelay leaderConnectRetryDelay maxTimeToWaitForEpoch"
  ).split(" "),
);
const RATE = "bytesPerMilli";

export function slowed(scenario: Scenario, factor: number): Scenario {
  return slowedPart(scenario, factor) as Scenario;
}

function slowedPart(part: unknown, factor: number): unknown {
  if (Array.isArray(part)) return part.map((one) => slowedPart(one, factor));
  if (typeof part !== "object" || part === null) return part;
  const entries = Object.entries(part).map(([key, value]) => {
    if (typeof value !== "number") return [key, slowedPart(value, factor)];
    // Settings that are negative are switches.
    if (TIMES.has(key) && value > 0) return [key, value * factor];
    return [key, key === RATE ? Math.max(1, Math.round(value / factor)) : value];
  });
  return Object.fromEntries(entries) as object;
}

/** A log file is made longer by so much at a time: no need for more, and all of it is read in the end. */
const PRE_ALLOC_MAX = 64 * 1024;

/** With the settings that the simulator's servers have when nothing is said, as far as real ones can have them. */
export function withDefaults(scenario: Scenario): Scenario {
  const { config, ensemble } = scenario;
  const preAllocSize = Math.min(config.preAllocSize ?? PRE_ALLOC_MAX, PRE_ALLOC_MAX);
  return {
    ...scenario,
    // Refused, where differencesOf says that it is left out.
    config: { ...FAST_ENSEMBLE, ...config, preAllocSize, reconfigEnabled: false },
    ensemble: { ...FAST_ELECTION, ...ensemble },
  };
}
