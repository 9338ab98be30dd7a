/**
 * Generates ("draws") random fault schedules for client code: network, process and clock faults, but no disk faults. A
 * schedule lists faults with their triggers (`when`): a time, the nth request of a client, or a log line.
 */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../../sim/base/random.ts";
import { CLIENT_VISIBLE } from "../../sim/faults/patterns.ts";
import { drawFaults } from "../../sim/faults/schedule.ts";
import type { Fault, ScheduledFault } from "../../sim/faults/table.ts";
import { FAULT_KINDS, targetsOf } from "../../sim/faults/table.ts";
import type { When } from "../../sim/faults/when.ts";
import { ENTERS } from "../../sim/faults/when.ts";
import { isolate } from "../../sim/faults/records.ts";

/** The faults that an ensemble tolerates, so that any violation is the client's. */
export const CLIENT_FAULTS: readonly Fault["kind"][] = [
  "crash",
  "stop",
  "pause",
  "partition",
  "block",
  "cut",
  "refuse",
  "slow",
  "slowProcess",
  "drift",
  "stepWall",
];

/** An entry of the `faults` option. The test fails if no run injects it, unless it is `optional`. */
export interface PlannedFault extends ScheduledFault {
  /** The test passes even if no run injects the fault. */
  readonly optional?: boolean;
  /** @internal In a saved run, when the fault struck. If it now comes later, the fault period waits for it. */
  readonly struckAt?: Millis;
}

/** The faults that the fast-check arbitrary has produced. A test does not fail if they are never injected. */
export const GENERATED: WeakSet<object> = new WeakSet();

/** The session timeout that default durations are chosen for. */
export const DEFAULT_SESSION: Millis = 2000;
/** The default fault period for that session. `scaled` stretches it for a longer one. */
export const FAULT_PERIOD: Millis = 3000;

/** Stretches a default duration for sessions longer than the default. */
export function scaled(duration: Millis, plan: { readonly sessionTimeout?: Millis }): Millis {
  return Math.ceil(duration * scaleOf(plan));
}

function scaleOf({ sessionTimeout = 0 }: { readonly sessionTimeout?: Millis }): number {
  return Math.max(1, sessionTimeout / DEFAULT_SESSION);
}

export function scaledFault(
  { when, fault }: ScheduledFault,
  plan: { readonly sessionTimeout?: Millis },
): ScheduledFault {
  return { when, fault: resized(fault, scaleOf(plan)) };
}

export function resized(fault: Fault, factor: number): Fault {
  if ("lasts" in fault) return { ...fault, lasts: Math.ceil(fault.lasts * factor) };
  return "down" in fault ? { ...fault, down: Math.ceil(fault.down * factor) } : fault;
}

/** Faults between a listening process and its possible callers. */
export function drawServiceFaults(
  prng: Prng,
  service: string,
  { clients, from, to, only }: FaultScope,
): ScheduledFault[] {
  const callers = clients.filter((name) => name !== service);
  const kinds = (["cut", "partition"] as const).filter((kind) => only?.includes(kind) ?? true);
  if (callers.length === 0 || from >= to) return [];
  return Array.from({ length: kinds.length === 0 ? 0 : prng.below(3) }, (): ScheduledFault => {
    const caller = pick(prng, callers);
    const fault: Fault =
      pick(prng, kinds) === "cut"
        ? { kind: "cut", from: caller, to: service, how: prng.chance(1, 2) ? "reset" : "half" }
        : {
            kind: "partition",
            groups: [[caller], [service]],
            oneWay: prng.chance(1, 4),
            lasts: 1 + prng.below(LONGEST),
          };
    return { when: { at: from + prng.below(to - from) }, fault };
  });
}

/**
 * Pauses or isolates one process for longer than its session, with no other fault. Failover bugs need a successor that
 * makes progress, which dense schedules rarely allow.
 */
export function drawOutage(prng: Prng, { servers, clients, from, to, only }: FaultScope): ScheduledFault[] {
  const host = pick(prng, clients);
  const lasts = LONGEST - prng.below(LONGEST / 2);
  const others = prng.chance(1, 2) ? clients.filter((name) => name !== host) : [];
  const outages: Fault[] = [{ kind: "pause", host, lasts }, isolate(host, [...servers, ...others], lasts)];
  const allowed = outages.filter(({ kind }) => only?.includes(kind) ?? true);
  if (allowed.length === 0 || from >= to) return [];
  return [{ when: { at: from + prng.below(Math.ceil((to - from) / 4)) }, fault: pick(prng, allowed) }];
}

export interface FaultScope {
  readonly servers: readonly string[];
  readonly clients: readonly string[];
  readonly from: Millis;
  readonly to: Millis;
  /** An everyday event begins within this time. Default: until `to`. */
  readonly busyFor?: Millis;
  /** Kinds to draw from. */
  readonly only?: readonly string[] | undefined;
}

/** The longest pause or partition of a client: twice the default session timeout. */
const LONGEST: Millis = 4000;
/** The largest clock drift, in milliseconds per second. Real clocks drift less. */
const DRIFT_MAX = 10;

export function drawClientFaults(prng: Prng, { servers, clients, from, to, only }: FaultScope): ScheduledFault[] {
  const kinds = only ?? CLIENT_FAULTS;
  for (const kind of kinds) requireKind(kind);
  const times = Array.from({ length: 1 + prng.below(3) }, () => from + prng.below(Math.max(1, to - from)));
  const moment = (draw: Prng): Millis =>
    Math.min(to - 1, times[draw.below(times.length)]! + draw.below(draw.chance(1, 2) ? 50 : 500));
  const faults = drawFaults(prng, { servers, voters: servers, clients, moment }, kinds, CLIENT_VISIBLE);
  const drawn = faults.map(({ when, fault }) => ({ when, fault: weakened(fault) }));
  if (clients.length === 0) return drawn;
  const lasts = LONGEST - prng.below(LONGEST / 2);
  // A partition or a pause, whichever the allowed kinds permit.
  const isPartition = prng.chance(1, 2) ? kinds.includes("partition") : !kinds.includes("pause");
  const outageOf = (name: string): Fault =>
    isPartition ? isolate(name, servers, lasts) : { kind: "pause", host: name, lasts };
  // Two clients hold a lock at once only if the first one's session expires inside its critical section. Any client may
  // be the first, so each gets the fault.
  if (prng.chance(1, 2)) {
    const nth = drawSmall(prng, 4);
    for (const name of clients) {
      const when: When = isPartition ? { process: name, nth, logs: ENTERS } : { client: name, nth, write: "answered" };
      drawn.push({ when, fault: outageOf(name) });
    }
  }
  // Start early, so that the other clients can take over before the faults heal.
  if (prng.chance(1, 2)) {
    drawn.push({ when: { at: from + prng.below(Math.ceil((to - from) / 2)) }, fault: outageOf(pick(prng, clients)) });
  }
  // `drawFaults` aims mostly at servers, so add faults for the clients.
  for (let more = prng.below(4); more > 0; more--) {
    const name = pick(prng, clients);
    const when: When = prng.chance(1, 2) ? drawRequest(prng, name) : { at: moment(prng) };
    drawn.push(...drawClientFault(prng, name, servers, "at" in when).map((fault) => ({ when, fault })));
  }
  return drawn.filter(({ fault }) => kinds.includes(fault.kind));
}

/** From 1 to `most`, biased toward small numbers, since most code under test makes few requests. */
function drawSmall(prng: Prng, most: number): number {
  return 1 + prng.below(1 + prng.below(most));
}

/** A trigger at one of the client's reads, or at a stage of one of its writes. */
function drawRequest(prng: Prng, client: string): When {
  const nth = drawSmall(prng, 12);
  return prng.chance(1, 2)
    ? { client, nth, write: pick(prng, ["committed", "applied", "answered"]) }
    : { says: pick(prng, ["getData", "getChildren", "exists"]), from: client, nth };
}

/** A fault for one client. `mayWait` also allows pauses and partitions, which delay messages but lose none. */
function drawClientFault(prng: Prng, name: string, servers: readonly string[], mayWait: boolean): readonly Fault[] {
  const lasts = 1 + prng.below(prng.chance(1, 2) ? LONGEST : 200);
  if (mayWait && prng.chance(1, 2)) {
    if (prng.chance(1, 2)) return [{ kind: "pause", host: name, lasts }];
    return [isolate(name, servers, lasts, prng.chance(1, 4))];
  }
  if (prng.chance(1, 2)) return [{ kind: "crash", host: name, seed: 0, down: lasts }];
  // Cut it from every server, since its current one is not known.
  const how = prng.chance(1, 2) ? "reset" : "half";
  return servers.map((to) => ({ kind: "cut", from: name, to, how }));
}

/** Weakens faults that would need an operator: a power loss leaves no holes in a log, and drift stays realistic. */
function weakened(fault: Fault): Fault {
  if (fault.kind === "drift")
    return { ...fault, permille: Math.sign(fault.permille) * Math.min(Math.abs(fault.permille), DRIFT_MAX) };
  if (fault.kind !== "crash") return fault;
  const { host, power, seed, down } = fault;
  return { kind: "crash", host, ...(power && { power: "nothing" }), seed, down };
}

function requireKind(kind: string): void {
  if (FAULT_KINDS.some((known) => known.kind === kind)) return;
  throw new RangeError(`there is no fault "${kind}"; there are ${FAULT_KINDS.map((known) => known.kind).join(", ")}`);
}

/** How long all servers are down in a restart at a lost reply. A client gives up after four thirds of its `session`. */
export function restartLength(session: Millis): Millis {
  return Math.ceil(session * 1.5);
}

/** Of the generated faults, only the outages in which a process may give up name the role `servers`. */
export function isEnsembleOutage(fault: Fault): boolean {
  return (fault.kind === "crash" || fault.kind === "partition") && targetsOf(fault).includes("servers");
}
