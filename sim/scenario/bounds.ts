/** The time limits of the checkers, and the waivers, that follow from a scenario's settings and faults. */
import type { Millis } from "../../core/actor.ts";
import { utf8Length } from "../../core/jute/utf8.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { isHierarchical } from "../ensemble/electorate.ts";
import { FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import type { Waivers } from "../faults/waivers.ts";
import { waiversOf } from "../faults/waivers.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { targetsOf, traitsOf } from "../faults/table.ts";
import type { MultiStep, Step } from "../workload/steps.ts";
import type { ClientPlan, Scenario } from "./scenario.ts";
import { DONE_WITHIN, serversOf } from "./scenario.ts";
import { LOSS_DELAY_MAX } from "../world/network/impairments.ts";

/** A margin for the slowest disks and networks that are generated, on which a write takes up to `USUAL_WRITE`. */
const MARGIN: Millis = 400;
const USUAL_WRITE: Millis = 50;
const USUAL_TRANSFER: Millis = 3000;
/** The most requests in one round of a recipe, apart from those that another client's round causes. */
const REQUESTS_PER_ROUND = 8;
/** A client picks servers at random, and a healthy one may refuse it. */
const CONNECT_ATTEMPTS = 10;
/** The phase `idle` does not wait out a longer timeout. */
const IDLE_MAX: Millis = 600_000;

/** By how much longer a write can take on the scenario's network and disks. Every time limit grows with it. */
export function slownessOf(scenario: Scenario): Millis {
  return Math.max(0, writeTimeOf(scenario) - USUAL_WRITE);
}

function writeTimeOf({ network, disk }: Scenario): Millis {
  // A write crosses four links, and may wait for an fsync that is under way.
  const write = 4 * network.latency[1] + 2 * (disk.append[1] + disk.sync[1] + disk.names[1] + disk.notify[1]);
  return Math.ceil(write / MICROS_PER_MILLI);
}

/** A client probe expects each reply within a second, and its sessions are short. */
export function isTooSlowForProbes(scenario: Scenario): boolean {
  return slownessOf(scenario) > Math.min(MARGIN, tickOf(scenario.config));
}

/** The phase `aftermath` needs connections that outlast several writes in a row. */
export function isTooSlowForAftermath(scenario: Scenario): boolean {
  const shortest = Math.min(...scenario.clients.map((client) => grantedTimeoutOf(scenario, client)));
  return slownessOf(scenario) > Math.min(Math.max(MARGIN, shortest / 10), tickOf(scenario.config));
}

/** The time limit for electing a leader and synchronizing all servers. */
export function recoveryLimitOf(scenario: Scenario): Millis {
  return 6000 + 4 * timeoutsOf(scenario) + 20 * slownessOf(scenario) + transferTimeOf(scenario);
}

/** By how much longer than usual the values of all steps take over one connection, at one window for each round trip. */
function transferTimeOf({ clients, network }: Scenario): Millis {
  const bytes = clients.flatMap(({ steps }) => steps).reduce((sum, step) => sum + valueBytesOf(step), 0);
  const roundTrip = (2 * network.latency[1]) / MICROS_PER_MILLI;
  return Math.max(0, Math.ceil((bytes / network.window) * roundTrip) - USUAL_TRANSFER);
}

/** By how much longer a commit may take. A proposal needs a round trip for each window that it fills. */
export function commitDelayOf(scenario: Scenario): Millis {
  const { clients, network } = scenario;
  const largest = clients.flatMap(({ steps }) => steps).reduce((most, step) => Math.max(most, valueBytesOf(step)), 0);
  const transfer = Math.floor(largest / network.window) * 2 * network.latency[1];
  return 4 * slownessOf(scenario) + Math.floor(transfer / MICROS_PER_MILLI);
}

function valueBytesOf(step: Step | MultiStep): number {
  if (step.op === "multi") return step.ops.reduce((sum, one) => sum + valueBytesOf(one), 0);
  if (step.op !== "create" && step.op !== "setData") return 0;
  return typeof step.data === "string" ? utf8Length(step.data) : (step.data ?? 0);
}

/** The time limit, of at least `least`, for clients to notice a half-open connection, reconnect and be served. */
export function serviceLimitOf(scenario: Scenario, least: Millis): Millis {
  const { clients } = scenario;
  const timeouts = clients.map((client) => Math.max(client.sessionTimeout, grantedTimeoutOf(scenario, client)));
  const backoff = Math.max(0, ...clients.map(({ reconnectDelayMax = 0 }) => reconnectDelayMax));
  return Math.max(least, Math.max(0, ...timeouts) + MARGIN + 20 * slownessOf(scenario)) + CONNECT_ATTEMPTS * backoff;
}

/** The time limit after `calmAt` for the clients' steps and recipes, all of which an outage may have held up. */
export function workLimitOf(scenario: Scenario): Millis {
  const { clients, calmAt, config } = scenario;
  // A request through a learner crosses six links.
  const request = Math.ceil(1.5 * writeTimeOf(scenario)) + (config.flushDelay ?? 0);
  let lastDue = calmAt;
  let longestScript = 0;
  // The clients of a recipe take turns.
  let allRounds = 0;
  for (const client of clients) {
    const { steps, plays } = client;
    lastDue = steps.reduce((last, { at }) => Math.max(last, at), Math.max(lastDue, plays?.from ?? 0));
    if (plays === undefined) longestScript = Math.max(longestScript, requestsOf(client) * request);
    else allRounds += plays.times * plays.holds + requestsOf(client) * request;
  }
  // A lock may still belong to the session of a dead client.
  const blocked = Math.max(0, ...clients.map(({ plays }, i) => (plays === undefined ? 0 : expiryLimitOf(scenario, i))));
  // A value goes to a server, on to the leader, and back in a proposal.
  const work = lastDue - calmAt + 3 * transferTimeOf(scenario) + Math.max(longestScript, blocked + allRounds);
  return Math.max(DONE_WITHIN, serviceLimitOf(scenario, 0) + work);
}

export function requestsOf({ steps, plays }: ClientPlan): number {
  return plays === undefined ? steps.length : plays.times * REQUESTS_PER_ROUND;
}

/** How long an ensemble must be idle for a session or a role to end that pings should have kept alive. */
export function idleTimeOf(scenario: Scenario): Millis {
  const longest = Math.max(0, ...scenario.clients.map((client) => grantedTimeoutOf(scenario, client)));
  return Math.min(IDLE_MAX, Math.max(longest + 2 * tickOf(scenario.config), silenceLimitOf(scenario)));
}

/** After this time of silence, a server's peers have given up on it. */
export function silenceLimitOf({ config, ensemble: { syncLimit = 5 } }: Scenario): Millis {
  return tickOf(config) * (syncLimit + 1);
}

/** The most that the delays of a run under load may last together. The rest of each timeout is for the queues. */
export function loadDelayOf(scenario: Scenario): Millis {
  const { config, ensemble, clients } = scenario;
  const shortest = Math.min(...clients.map((client) => grantedTimeoutOf(scenario, client)));
  return Math.floor(Math.min((tickOf(config) * (ensemble.syncLimit ?? 5)) / 2, shortest / 4));
}

/** `initLimit` plus `syncLimit`, as a time. */
export function timeoutsOf({ config, ensemble: { initLimit = 10, syncLimit = 5 } }: Scenario): Millis {
  return tickOf(config) * (initLimit + syncLimit);
}

/** The waivers that a scenario's faults need. With reconfig any server may become a voter, so no data loss is safe. */
export function waiversFor(scenario: Scenario, tookEffect: (one: ScheduledFault) => boolean = () => true): Waivers {
  const waivers = waiversOfFaults(scenario, tookEffect);
  // A strict scenario keeps only `uptime`, which lets a server exit when its disk fails and suspends no invariant.
  return scenario.strict === true ? { givesUp: waivers.givesUp.filter(({ what }) => what === "uptime") } : waivers;
}

function waiversOfFaults(scenario: Scenario, tookEffect: (one: ScheduledFault) => boolean): Waivers {
  const { config, voters } = scenario;
  const faults = scenario.faults.filter((fault) => !isCancelled(fault, scenario));
  const servers = serversOf(scenario);
  if (scenario.standalone === true && faults.some((one) => one.fault.kind === "rot" && tookEffect(one))) {
    const because = "a standalone server has no leader to repair corrupt files";
    return { givesUp: (["memory", "durability"] as const).map((what) => ({ what, because, hosts: servers })) };
  }
  if (config.reconfigEnabled === true) return waiversOf(faults, servers, Infinity, tookEffect);
  // The other voters need time to notice that one is down, and to agree. With weights or groups they may be no quorum.
  const within = isHierarchical(scenario) || voters === 1 ? Infinity : 500 + timeoutsOf(scenario);
  return waiversOf(faults, servers.slice(0, voters), within, tookEffect);
}

/** An `oldDisk` fault does nothing if the faults heal before its `age` has passed. */
function isCancelled({ when, fault }: ScheduledFault, { faults, calmAt }: Scenario): boolean {
  if (fault.kind !== "oldDisk" || !("at" in when)) return false;
  const due = when.at + fault.age;
  const heals = (other: ScheduledFault): boolean =>
    other.fault.kind === "heal" && "at" in other.when && when.at < other.when.at && other.when.at < due;
  return due > calmAt || faults.some(heals);
}

/** The time limit for the session of a dead client to expire. */
export function expiryLimitOf(scenario: Scenario, client: number): Millis {
  const { config, clients } = scenario;
  const tick = tickOf(config);
  const { minSessionTimeout = 2 * tick, maxSessionTimeout = 20 * tick } = config;
  const { sessionTimeout, dialect } = clients[client]!;
  const asked = Math.max(sessionTimeout, dialect?.resumeTimeout ?? 0);
  const negotiated = Math.min(Math.max(asked, minSessionTimeout), maxSessionTimeout);
  // Expiry is at most two buckets late, and a learner's ping may just have touched the session (limit: late-expiry).
  return negotiated + 4 * tick + MARGIN + 2 * slownessOf(scenario);
}

/** The least and the greatest session timeout that the servers of an ensemble grant. */
export function sessionTimeoutsOf({ config }: Pick<Scenario, "config">): readonly [least: Millis, most: Millis] {
  const { minSessionTimeout, maxSessionTimeout } = { ...FAST_ENSEMBLE, ...config };
  return [minSessionTimeout, maxSessionTimeout];
}

export function grantedTimeoutOf(scenario: Scenario, { sessionTimeout }: ClientPlan): Millis {
  const [least, most] = sessionTimeoutsOf(scenario);
  return Math.min(Math.max(sessionTimeout, least), most);
}

/** The time that a healthy learner needs to report a session touch, in its reply to the next ping. */
export function touchDelayOf(scenario: Scenario): Millis {
  return tickOf(scenario.config) / 2 + 100 + slownessOf(scenario);
}

/** The largest factor by which a server's clock may run fast. */
export function clockRateOf({ clocks, faults }: Pick<Scenario, "clocks" | "faults">): number {
  const profile = Math.max(0, ...clocks.map(({ drift }) => drift)) / 1_000_000;
  const added = faults.reduce((sum, { fault }) => sum + (fault.kind === "drift" ? Math.max(0, fault.permille) : 0), 0);
  return 1 + profile + added / 1000;
}

/**
 * How long a client may be silent and keep its session. Its last ping was at most a third of the timeout ago, and the
 * leader learns of it a tick later.
 */
export function safeSilenceOf(scenario: Scenario, timeout: Millis): Millis {
  return Math.max(0, Math.floor(timeout * 0.6) - tickOf(scenario.config) - slownessOf(scenario));
}

/**
 * How long the effects of a healed fault may last: delayed messages and disk operations complete, and a learner notices
 * that its leader has dropped it.
 */
export function aftereffectsOf(scenario: Scenario): Millis {
  return Math.max(silenceLimitOf(scenario), addedLatencyOf(scenario.faults)) + slownessOf(scenario);
}

/** The longest delay that the faults add to a message or a disk operation. */
export function addedLatencyOf(faults: Scenario["faults"]): Millis {
  const delayByTarget = new Map<string, Millis>();
  for (const { fault } of faults) {
    const takes = latencyOf(fault);
    if (takes === 0) continue;
    const target = targetsOf(fault).join();
    delayByTarget.set(target, (delayByTarget.get(target) ?? 0) + takes);
  }
  return Math.max(0, ...delayByTarget.values());
}

function latencyOf(fault: Fault): Millis {
  if (fault.kind === "lossy") return LOSS_DELAY_MAX;
  if (traitsOf(fault).slows !== "latency" || !("by" in fault)) return 0;
  // A disk operation queues behind earlier ones.
  return fault.kind === "slow" ? fault.by + (fault.tail ?? 0) : 3 * fault.by;
}

/** The parts of the time for which a server may serve stale reads. */
export interface StaleReadLimits {
  /** Until a server notices that its leader or its quorum is silent. A leader looks once in a tick. */
  readonly silence: Millis;
  /** By how much a learner can outlast its deposed leader, whose close may not reach it. */
  readonly learner: Millis;
  /** By how much longer a leader counts a follower that is synchronizing. */
  readonly joining: Millis;
}

export function staleReadLimitsOf(scenario: Scenario): StaleReadLimits {
  const { config, ensemble, faults, clocks } = scenario;
  const { initLimit = 10, syncLimit = 5 } = ensemble;
  const slowestRate = 1 + Math.min(0, ...clocks.map(({ drift }) => drift)) / 1_000_000;
  const tick = tickOf(config) / slowestRate;
  const latency = addedLatencyOf(faults);
  // A paused or slow server answers late, with stale data (limit: slow-server).
  const stalled = faults.reduce((sum, { fault }) => sum + stallOf(fault), 0);
  return {
    silence: tick * (syncLimit + 1) + latency + stalled + MARGIN + slownessOf(scenario),
    learner: tick * syncLimit + latency,
    joining: tick * initLimit,
  };
}
function stallOf(fault: Fault): Millis {
  const { slows } = traitsOf(fault);
  return (slows === "process" || slows === "bandwidth") && "lasts" in fault ? fault.lasts : 0;
}

export function tickOf({ tickTime = FAST_ENSEMBLE.tickTime }: Scenario["config"]): Millis {
  return tickTime;
}
