/** How long everybody may take to come round once nothing goes wrong any more, by a scenario's settings. */
import type { Millis } from "../../core/actor.ts";
import { FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import type { Waivers } from "../faults/waivers.ts";
import { waiversOf } from "../faults/waivers.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { hostsOf, traitsOf } from "../faults/table.ts";
import type { Scenario } from "./scenario.ts";
import { serversOf } from "./scenario.ts";

/** Slow disks and networks of some plans, a few times over. */
const SLOWNESS: Millis = 400;

/** For an ensemble to agree on a leader, and for all its servers to follow. */
export function patienceOf({ config, ensemble }: Pick<Scenario, "config" | "ensemble">): Millis {
  const { initLimit = 10, syncLimit = 5 } = ensemble;
  return 6000 + 4 * tickOf(config) * (initLimit + syncLimit);
}

/** For those who are left alone to notice that one is gone, and to agree on what there is. */
function agreedWithin({ config, ensemble }: Pick<Scenario, "config" | "ensemble">): Millis {
  const { initLimit = 10, syncLimit = 5 } = ensemble;
  return 500 + tickOf(config) * (initLimit + syncLimit);
}

/**
 * What an ensemble still owes under the faults of its scenario. Where a reconfiguration may give anybody a vote, or take it
 * away, every disk counts, and who the others are that agree without one nobody can say beforehand.
 */
export function waiversFor(scenario: Scenario, tookEffect: (one: ScheduledFault) => boolean = () => true): Waivers {
  const budget = budgetOfFaults(scenario, tookEffect);
  // A server may still exit when its disk fails: that waives no invariant.
  return scenario.strict === true ? { givesUp: budget.givesUp.filter(({ what }) => what === "uptime") } : budget;
}

function budgetOfFaults(scenario: Scenario, tookEffect: (one: ScheduledFault) => boolean): Waivers {
  const { config, voters } = scenario;
  const faults = scenario.faults.filter((fault) => !isCalledOff(fault, scenario));
  const servers = serversOf(scenario);
  if (scenario.standalone === true && faults.some((one) => one.fault.kind === "rot" && tookEffect(one))) {
    const because = "a standalone server has no leader to repair corrupt files";
    return { givesUp: (["memory", "durability"] as const).map((what) => ({ what, because, hosts: servers })) };
  }
  if (config.reconfigEnabled === true) return waiversOf(faults, servers, Infinity, tookEffect);
  // With weights, the other voters may be no quorum.
  const within = scenario.weights === undefined ? agreedWithin(scenario) : Infinity;
  return waiversOf(faults, servers.slice(0, voters), within, tookEffect);
}

/** An old copy of a disk is not gone back to once everything has been healed. */
function isCalledOff({ when, fault }: ScheduledFault, { faults, calmAt }: Scenario): boolean {
  if (fault.kind !== "oldDisk" || !("at" in when)) return false;
  const due = when.at + fault.age;
  const heals = (other: ScheduledFault): boolean =>
    other.fault.kind === "heal" && "at" in other.when && when.at < other.when.at && other.when.at < due;
  return due > calmAt || faults.some(heals);
}

/** For the session of a client to end that died. */
export function expiryOf({ config, clients }: Pick<Scenario, "config" | "clients">, client: number): Millis {
  const tick = tickOf(config);
  const { minSessionTimeout = 2 * tick, maxSessionTimeout = 20 * tick } = config;
  const negotiated = Math.min(Math.max(clients[client]!.sessionTimeout, minSessionTimeout), maxSessionTimeout);
  // Two buckets late at most, and a client may just have been heard of through a learner's ping.
  return negotiated + 4 * tick + SLOWNESS;
}

/** For a healthy learner to tell its leader of a request: in its reply to the next ping. */
export function touchReportOf({ config }: Pick<Scenario, "config">): Millis {
  return tickOf(config) / 2 + 100;
}

/** How much faster than the world's the clock of a server may run. */
export function paceOf({ clocks, faults }: Pick<Scenario, "clocks" | "faults">): number {
  const profile = Math.max(0, ...clocks.map(({ drift }) => drift)) / 1_000_000;
  const added = faults.reduce((sum, { fault }) => sum + (fault.kind === "drift" ? Math.max(0, fault.permille) : 0), 0);
  return 1 + profile + added / 1000;
}

/**
 * For a client to say nothing at all, and keep its session: it spoke a third of its timeout ago at most, and a leader
 * hears of it from the next ping of a learner.
 */
export function silenceOf({ config }: Pick<Scenario, "config">, timeout: Millis): Millis {
  return Math.max(0, Math.floor(timeout * 0.6) - tickOf(config));
}

/**
 * For what went wrong before to show: what was sent, or given to a disk, while that took long is there, and a learner has
 * noticed that its leader does not know it any more.
 */
export function lateBy({ config, ensemble, faults }: Pick<Scenario, "config" | "ensemble" | "faults">): Millis {
  const { syncLimit = 5 } = ensemble;
  return Math.max(tickOf(config) * (syncLimit + 1), heldBackBy(faults));
}

/** The longest that anything may be under way by what makes links and disks slow. */
export function heldBackBy(faults: Scenario["faults"]): Millis {
  const late = new Map<string, Millis>();
  for (const one of faults) {
    const { fault } = one;
    if (traitsOf(fault).slows !== "latency" || !("by" in fault)) continue;
    const way = hostsOf({ ...one, when: { at: 0 } }).join();
    const tail = fault.kind === "slow" ? (fault.tail ?? 0) : 0;
    // What a disk is asked for waits for what it was asked before.
    const takes = fault.kind === "slow" ? fault.by + tail : 3 * fault.by;
    late.set(way, (late.get(way) ?? 0) + takes);
  }
  return Math.max(0, ...late.values());
}

/** For a server that is cut off to notice, and to show clients nothing old any more. */
export function staleFor({ config, ensemble, faults }: Pick<Scenario, "config" | "ensemble" | "faults">): Millis {
  const { syncLimit = 5 } = ensemble;
  // Whoever stands still, or is slow, answers late with what it has.
  const standing = faults.reduce((sum, { fault }) => sum + stallOf(fault), 0);
  return 1.5 * tickOf(config) * (syncLimit + 1) + heldBackBy(faults) + standing + SLOWNESS;
}
function stallOf(fault: Fault): Millis {
  const { slows } = traitsOf(fault);
  return (slows === "process" || slows === "bandwidth") && "lasts" in fault ? fault.lasts : 0;
}

export function tickOf({ tickTime = FAST_ENSEMBLE.tickTime }: Scenario["config"]): Millis {
  return tickTime;
}
