/**
 * What became of a scenario's faults on real servers. Traffic is not measured here, so a fault counts as effective if
 * it had something to act on.
 */
import type { Millis } from "../core/actor.ts";
import { WRITTEN_INDEX } from "../sim/base/repeat.ts";
import type { AnyWorld } from "../sim/faults/fault-kind.ts";
import { writtenLengthOf } from "../sim/faults/fault-log.ts";
import { separatedPairs } from "../sim/faults/kinds/partition.ts";
import type { Fault } from "../sim/faults/table.ts";
import type { FaultAccount } from "../sim/run/account.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { whyIdle } from "../sim/timeline/ineffective.ts";
import type { FaultProxy } from "./proxy/fault-proxy.ts";

export interface RealStrike {
  /** In the scenario's own time, before it was stretched. */
  readonly at: Millis;
  readonly hadTarget: boolean;
}

/** Call it just before the injection of a fault that names no role. */
export function hasTarget(world: AnyWorld, proxy: FaultProxy, fault: Fault): boolean {
  switch (fault.kind) {
    case "partition":
      return separatedPairs(fault).length > 0 && whyIdle(fault) === undefined;
    case "cut":
      return [...proxy.standing()].some(({ host, peer }) => host.name === fault.from && peer?.host.name === fault.to);
    case "crash":
    case "stop":
    case "pause":
      return (
        whyIdle(fault) === undefined && [...world.hosts()].some(({ name, running }) => name === fault.host && running)
      );
    default:
      return whyIdle(fault) === undefined;
  }
}

/** `strikes`: by the index of the fault. */
export function faultAccountsOf(
  { faults, calmAt }: Scenario,
  strikes: ReadonlyMap<number, RealStrike>,
): FaultAccount[] {
  const heals = faults.flatMap(({ fault }, i) => (fault.kind === "heal" ? (strikes.get(i)?.at ?? []) : []));
  return faults.map((entry, i) => {
    const [index, strike] = [WRITTEN_INDEX.get(entry) ?? i, strikes.get(i)];
    if (strike === undefined) return { index, outcome: "never struck", struckAt: undefined, lasted: 0, affected: [] };
    // A timer that fires late does not count against the scenario.
    const struckAt = "at" in entry.when ? entry.when.at : strike.at;
    const length = writtenLengthOf(entry.fault);
    const isHealed = !("down" in entry.fault) && heals.some((at) => at >= strike.at);
    const isCutShort = length < Infinity && struckAt + length > calmAt && !isHealed;
    const outcome = !strike.hadTarget ? "no effect" : isCutShort ? "cut short" : "as written";
    return { index, outcome, struckAt, lasted: Math.min(length, calmAt - struckAt), affected: [] };
  });
}
