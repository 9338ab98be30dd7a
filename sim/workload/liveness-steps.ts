import type { EnsembleConfig } from "../../core/config.ts";
import type { Step } from "./steps.ts";

/**
 * The steps that show that a client is served after the faults heal: a write, a sync and a read of the same node. The
 * node is ephemeral if the session can own one.
 */
export function livenessSteps(client: number, ensemble: Partial<EnsembleConfig>): Step[] {
  const path = `/calm${client + 1}`;
  return [
    { at: 0, op: "create", path, ...(canOwnEphemerals(ensemble) && { mode: "ephemeral" }) },
    { at: 0, op: "sync", path },
    { at: 0, op: "getData", path },
  ];
}

export function canOwnEphemerals(ensemble: Partial<EnsembleConfig>): boolean {
  return ensemble.localSessionsEnabled !== true || ensemble.localSessionsUpgradingEnabled === true;
}
