/** The timing of a production ensemble, in place of the short ticks and election timers that scenarios have by default. */
import type { Millis } from "../../core/actor.ts";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../core/config.ts";
import { FAST_ELECTION } from "../ensemble/ensemble.ts";

/** A real server's defaults for the settings that {@link FAST_ELECTION} shortens. */
export const PRODUCTION_ELECTION: Partial<EnsembleConfig> = Object.fromEntries(
  Object.entries(DEFAULT_ENSEMBLE_CONFIG).filter(([name]) => name in FAST_ELECTION),
);

/** What a zoo.cfg with only this `tickTime` means. */
export function ticksOf(tickTime: Millis): Partial<ServerConfig> {
  return { tickTime, minSessionTimeout: 2 * tickTime, maxSessionTimeout: 20 * tickTime };
}
