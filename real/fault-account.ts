/**
 * What became of a run's faults on real servers. Traffic is not measured here, so a fault counts as effective if
 * it had something to act on.
 */
import type { Millis } from "../core/actor.ts";
import type { AnyWorld } from "../sim/faults/fault-kind.ts";
import { writtenLengthOf } from "../sim/faults/fault-log.ts";
import { separatedPairs } from "../sim/faults/kinds/partition.ts";
import type { Fault } from "../sim/faults/table.ts";
import type { FaultAccount } from "../sim/run/account.ts";
import { whyIdle } from "../sim/timeline/ineffective.ts";
import type { ControlFault } from "./control/records.ts";
import { hostsIn } from "./control/records.ts";
import type { FaultProxy } from "./proxy/fault-proxy.ts";

export interface RealStrike {
  readonly at: Millis;
  /** One record for each host that its roles stood for. */
  readonly resolved: readonly ControlFault[];
  readonly hadEffect: boolean;
}

export interface FaultFacts {
  /** `due`: the time at which a fault counts as struck, so that a timer that fires late does not count against it. */
  readonly faults: readonly { readonly fault: ControlFault; readonly index?: number; readonly due?: Millis }[];
  /** By position in `faults`. */
  readonly strikes: ReadonlyMap<number, RealStrike>;
  /** When all faults were ended. */
  readonly calmAt: Millis;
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

export function lengthOf(fault: ControlFault): Millis {
  if (fault.kind === "strand") return fault.lasts;
  return fault.kind === "expire" ? 0 : writtenLengthOf(fault);
}

export function faultAccountsOf({ faults, strikes, calmAt }: FaultFacts): FaultAccount[] {
  const heals = faults.flatMap(({ fault }, i) => (fault.kind === "heal" ? (strikes.get(i)?.at ?? []) : []));
  return faults.map(({ fault, due, ...entry }, i) => {
    const [index, strike] = [entry.index ?? i, strikes.get(i)];
    if (strike === undefined) return { index, outcome: "never struck", struckAt: undefined, lasted: 0, affected: [] };
    const [struckAt, length] = [due ?? strike.at, lengthOf(fault)];
    const healedAt = "down" in fault ? Infinity : Math.min(...heals.filter((at) => at >= strike.at));
    const isCutShort = length > 0 && length < Infinity && struckAt + length > calmAt && healedAt === Infinity;
    const outcome = !strike.hadEffect ? "no effect" : isCutShort ? "cut short" : "as written";
    const lasted = Math.max(0, Math.min(length, Math.min(calmAt, healedAt) - struckAt));
    const affected = strike.hadEffect ? [...new Set(strike.resolved.flatMap(hostsIn))] : [];
    return { index, outcome, struckAt, lasted, affected };
  });
}
