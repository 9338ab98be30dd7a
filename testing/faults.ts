/** Generates fault schedules for client code: network, process and clock faults, but no disk faults. */
import type { Millis } from "../core/actor.ts";
import type { Prng } from "../core/base/prng.ts";
import { pick } from "../sim/base/random.ts";
import { CLIENT_VISIBLE } from "../sim/faults/patterns.ts";
import { drawFaults } from "../sim/faults/schedule.ts";
import type { Fault, ScheduledFault } from "../sim/faults/table.ts";
import { FAULT_KINDS } from "../sim/faults/table.ts";
import type { When } from "../sim/faults/when.ts";
import { DEFAULT_SESSION } from "./coverage.ts";
import { ENTERS } from "../sim/faults/when.ts";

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

/** An entry of the `faults` option. The test fails if it strikes in no run, unless it is `optional`. */
export interface PlannedFault extends ScheduledFault {
  /** The test passes even if the fault strikes in no run. */
  readonly optional?: boolean;
}

/** The faults that the fast-check arbitrary has produced. They need not strike. */
export const GENERATED: WeakSet<object> = new WeakSet();

/** Stretches a default duration for sessions longer than the default. */
export function scaled(duration: Millis, { sessionTimeout = 0 }: { readonly sessionTimeout?: Millis }): Millis {
  return Math.ceil(duration * Math.max(1, sessionTimeout / DEFAULT_SESSION));
}

export function scaledFault(
  { when, fault }: ScheduledFault,
  plan: { readonly sessionTimeout?: Millis },
): ScheduledFault {
  if ("lasts" in fault) return { when, fault: { ...fault, lasts: scaled(fault.lasts, plan) } };
  return { when, fault: "down" in fault ? { ...fault, down: scaled(fault.down, plan) } : fault };
}

/** Faults between a listening process and its possible callers. */
export function drawServiceFaults(prng: Prng, service: string, { clients, from, to, only }: Trouble): ScheduledFault[] {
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
 * One process is out for longer than its session, and all else is healthy. Failover bugs need a successor that makes progress,
 * which dense schedules rarely allow.
 */
export function drawOutage(prng: Prng, { servers, clients, from, to, only }: Trouble): ScheduledFault[] {
  const host = pick(prng, clients);
  const lasts = LONGEST - prng.below(LONGEST / 2);
  const others = prng.chance(1, 2) ? clients.filter((name) => name !== host) : [];
  const outages: Fault[] = [
    { kind: "pause", host, lasts },
    { kind: "partition", groups: [[host], [...servers, ...others]], oneWay: false, lasts },
  ];
  const allowed = outages.filter(({ kind }) => only?.includes(kind) ?? true);
  if (allowed.length === 0 || from >= to) return [];
  return [{ when: { at: from + prng.below(Math.ceil((to - from) / 4)) }, fault: pick(prng, allowed) }];
}

export interface Trouble {
  readonly servers: readonly string[];
  readonly clients: readonly string[];
  readonly from: Millis;
  readonly to: Millis;
  /** Kinds to draw from. */
  readonly only?: readonly string[] | undefined;
}

/** How long clients are left alone or stand still: a moment, or longer than sessions last. */
const LONGEST: Millis = 4000;
/** Milliseconds in a second, which is a lot for a clock. */
const DRIFT_MAX = 10;

export function drawClientFaults(prng: Prng, { servers, clients, from, to, only }: Trouble): ScheduledFault[] {
  const kinds = only ?? CLIENT_FAULTS;
  for (const kind of kinds) requireKind(kind);
  const moments = Array.from({ length: 1 + prng.below(3) }, () => from + prng.below(Math.max(1, to - from)));
  const moment = (draw: Prng): Millis =>
    Math.min(to - 1, moments[draw.below(moments.length)]! + draw.below(draw.chance(1, 2) ? 50 : 500));
  const faults = drawFaults(prng, { servers, voters: servers, clients, moment }, kinds, CLIENT_VISIBLE);
  const drawn = faults.map(({ when, fault }) => ({ when, fault: bearable(fault) }));
  if (clients.length === 0) return drawn;
  const lasts = LONGEST - prng.below(LONGEST / 2);
  // Whichever of the two may be drawn.
  const isParted = prng.chance(1, 2) ? kinds.includes("partition") : !kinds.includes("pause");
  const away = (name: string): Fault =>
    isParted
      ? { kind: "partition", groups: [[name], [...servers]], oneWay: false, lasts }
      : { kind: "pause", host: name, lasts };
  // To expose two holders, the first one's session must expire inside its section. Any client may be first.
  if (prng.chance(1, 2)) {
    const nth = seldomLate(prng, 4);
    for (const name of clients) {
      const when: When = isParted ? { process: name, nth, logs: ENTERS } : { client: name, nth, write: "answered" };
      drawn.push({ when, fault: away(name) });
    }
  }
  // Early enough for others to go on without them before all is well again.
  if (prng.chance(1, 2)) {
    drawn.push({ when: { at: from + prng.below(Math.ceil((to - from) / 2)) }, fault: away(pick(prng, clients)) });
  }
  // Those are schedules for servers, which leave clients rather in peace.
  for (let more = prng.below(4); more > 0; more--) {
    const name = pick(prng, clients);
    const when: When = prng.chance(1, 2) ? drawRequest(prng, name) : { at: moment(prng) };
    drawn.push(...drawTrouble(prng, name, servers, "at" in when).map((fault) => ({ when, fault })));
  }
  return drawn.filter(({ fault }) => kinds.includes(fault.kind));
}

/** From 1 on, the first ones most of the time: most code under test asks for little. */
function seldomLate(prng: Prng, most: number): number {
  return 1 + prng.below(1 + prng.below(most));
}

/** When a client asks for something, or is about to be answered. */
function drawRequest(prng: Prng, client: string): When {
  const nth = seldomLate(prng, 12);
  return prng.chance(1, 2)
    ? { client, nth, write: pick(prng, ["committed", "applied", "answered"]) }
    : { says: pick(prng, ["getData", "getChildren", "exists"]), from: client, nth };
}

/** What happens to one client. `mayWait`: also what only holds up what is on its way, and loses nothing. */
function drawTrouble(prng: Prng, name: string, servers: readonly string[], mayWait: boolean): readonly Fault[] {
  const lasts = 1 + prng.below(prng.chance(1, 2) ? LONGEST : 200);
  if (mayWait && prng.chance(1, 2)) {
    if (prng.chance(1, 2)) return [{ kind: "pause", host: name, lasts }];
    return [{ kind: "partition", groups: [[name], [...servers]], oneWay: prng.chance(1, 4), lasts }];
  }
  if (prng.chance(1, 2)) return [{ kind: "crash", host: name, seed: 0, down: lasts }];
  // Whichever it is connected to.
  const how = prng.chance(1, 2) ? "reset" : "half";
  return servers.map((to) => ({ kind: "cut", from: name, to, how }));
}

/** Without what is an operator's business: holes in a log, and clocks that no machine has. */
function bearable(fault: Fault): Fault {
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
