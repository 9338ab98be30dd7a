/**
 * Validates and describes the faults for real processes: the simulator's that they support, `expire` and `strand`. A
 * fault may name a role such as `leader` instead of a host.
 */
import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import { formatDuration } from "../../sim/faults/fault-kind.ts";
import type { Fault } from "../../sim/faults/table.ts";
import { resolveRoles as resolveFaultRoles, SERVER_ROLES } from "../../sim/faults/roles.ts";
import { FAULT_KINDS, formatEffect, targetsOf, traitsOf } from "../../sim/faults/table.ts";
import type { PacketPoint, When } from "../../sim/faults/when.ts";
import { hostsOfWhen, formatWhen, whenSchema } from "../../sim/faults/when.ts";
import type { Schema } from "../../sim/base/schema.ts";
import { atMost, exactly, lasting, natural, text } from "../../sim/base/schema.ts";

/** The client's sessions cannot reconnect until they have timed out. */
export interface Expire {
  readonly kind: "expire";
  readonly host: string;
}
/** The client's follower is cut off from the other servers, but not from clients. */
export interface Strand {
  readonly kind: "strand";
  readonly host: string;
  readonly lasts: Millis;
}
export type ControlFault = Fault | Expire | Strand;
export interface Planned {
  readonly when: When;
  /** The time between the trigger and the fault. */
  readonly delay?: Millis;
  readonly fault: ControlFault;
}

export interface Hosts {
  readonly servers: readonly string[];
  readonly clients: readonly string[];
  /** The clients that can be sent signals. */
  readonly processes: readonly string[];
  /** The servers are Apache ZooKeeper's. */
  readonly apache?: boolean | undefined;
}

/** The client that last entered a critical section. */
export const HOLDER = "holder";
/** As the `process` of a trigger: counts over all clients. */
export const ANY = "any";
/** As the `to` of a trigger: counts over all copies of the command. In its fault: the copy that has got that reply. */
export const COPY = "copy";
/** As the `to` of a `slow` at a request: the followers that have a client, except the one that gets the request. */
export const READERS = "readers";
/** With fewer, the other servers have no quorum to expire a session. */
export const STRAND_SERVERS_MIN = 3;
export const FAULTS_MAX = 1000;
/** One day. Node's timers fire at once beyond 24 days. */
const MILLIS_MAX = 86_400_000;
const TIMES = ["at", "lasts", "down", "stale", "age", "by", "tail"];

const SCHEMAS = new Map<unknown, Schema<unknown>>([
  ...FAULT_KINDS.filter(({ real }) => real !== undefined).map(({ kind, schema }) => [kind, schema] as const),
  ["expire", exactly({ kind: v.literal("expire"), host: text })],
  ["strand", exactly({ kind: v.literal("strand"), host: text, lasts: lasting })],
]);
const KINDS = [...SCHEMAS.keys()].join(", ");

export function faultSchema(hosts: Hosts): Schema<ControlFault> {
  const byKind = v.lazy((input) => {
    const { kind } = Object(input) as { kind?: unknown };
    const simulated = FAULT_KINDS.find((row) => row.kind === kind);
    const why = simulated === undefined ? "" : `${simulated.kind} exists only in the simulator; `;
    return SCHEMAS.get(kind) ?? v.never(`${why}expected a fault whose "kind" is one of ${KINDS}`);
  }) as Schema<ControlFault>;
  // A crash's seed only matters for power loss.
  const withSeed = (input: unknown): unknown =>
    Object(input).kind === "crash" ? { seed: 0, ...(input as object) } : input;
  return checked(
    v.pipe(v.unknown(), v.transform(withSeed), byKind),
    (fault) => tooLong(fault) ?? wrongFault(fault, hosts),
  );
}

export function plannedSchema(hosts: Hosts): Schema<Planned> {
  const schemaFor = (known: Hosts): Schema<Planned> =>
    exactly({
      when: checked(whenSchema, (when) => tooLong(when) ?? wrongTrigger(when, known)),
      delay: v.exactOptional(atMost(natural, MILLIS_MAX)),
      fault: faultSchema(known),
    });
  const { servers, clients, processes } = hosts;
  const withCopy = { ...hosts, clients: [...clients, COPY], processes: [...processes, COPY] };
  const atRequest = checked(schemaFor({ ...withCopy, servers: [...servers, READERS] }), ({ when }) =>
    "says" in when && withCopy.clients.includes(when.from ?? "") && when.to === undefined
      ? undefined
      : `"${READERS}" needs the trigger of a request: "says", a client in "from", and no "to"`,
  );
  return v.lazy((input) => {
    const { when, fault } = Object(input) as { readonly when?: { readonly to?: unknown }; readonly fault?: unknown };
    if (processes.length === 0) return schemaFor(hosts);
    return lagsReaders(Object(fault)) ? atRequest : schemaFor(when?.to === COPY ? withCopy : hosts);
  });
}

/** Whether the simulator's table of faults has its kind. */
export function isSimulated(fault: ControlFault): fault is Fault {
  return fault.kind !== "expire" && fault.kind !== "strand";
}

export function lagsReaders(fault: ControlFault): boolean {
  return fault.kind === "slow" && fault.to === READERS;
}

export function isAtCopy(when: When): when is PacketPoint & { readonly to: typeof COPY } {
  return "says" in when && when.to === COPY;
}

export function describeFault(fault: ControlFault): string {
  if (fault.kind === "slow" && fault.to === READERS) return describeFault({ ...fault, to: "the readers' followers" });
  if ("host" in fault && ["followers", "servers"].includes(fault.host))
    return describeFault({ ...fault, host: `every ${fault.host.slice(0, -1)}` });
  if (fault.kind === "strand")
    return `the follower of ${fault.host} is cut off from the other servers ${formatDuration(fault.lasts)}`;
  return fault.kind === "expire" ? `${fault.host} is disconnected until its session expires` : formatEffect(fault);
}

export function describePlanned({ when, delay, fault }: Planned): string {
  const [named] = resolveRoles(fault, (name) => [name === COPY ? "that copy" : name]);
  const later = delay === undefined ? "" : `, and ${delay} ms more`;
  return `${formatWhen(withRolesNamed(when))}${later}, ${describeFault(named!)}`;
}

function withRolesNamed(when: When): When {
  if ("logs" in when && when.process === ANY) return { ...when, process: "any client" };
  if ("says" in when && when.from === COPY) return { ...when, from: "any copy" };
  return isAtCopy(when) ? { ...when, to: "any copy" } : when;
}

/** One record for each host that a role stands for; none if a role is vacant. */
export function resolveRoles(fault: ControlFault, resolve: (name: string) => readonly string[]): ControlFault[] {
  if (!isSimulated(fault)) return resolve(fault.host).map((host) => ({ ...fault, host }));
  return resolveFaultRoles(fault, resolve);
}

export function hostsIn(fault: ControlFault): readonly string[] {
  return isSimulated(fault) ? targetsOf(fault) : [fault.host];
}

function wrongFault(fault: ControlFault, { servers, clients, processes, apache }: Hosts): string | undefined {
  const named = hostsIn(fault);
  const anyServer = [...servers, ...SERVER_ROLES];
  if (fault.kind === "strand" && servers.length < STRAND_SERVERS_MIN)
    return `"strand" needs ${STRAND_SERVERS_MIN} servers or more`;
  if (!isSimulated(fault)) return unknown(named, [...clients, HOLDER]);
  if (fault.kind === "twin" && apache) return '--apache does not support the fault "twin"';
  if (fault.kind === "crash" && (fault.power ?? fault.again) !== undefined)
    return '"power" and "again" exist only in the simulator';
  if (fault.kind === "twin" && fault.id > servers.length) return `no server has the id ${fault.id}`;
  if (fault.kind === "partition" && fault.groups.length > 64) return "expected 64 groups at most";
  const { targets } = traitsOf(fault);
  if (targets === "servers") return unknown(named, anyServer);
  const wrong = unknown(named, [...anyServer, ...clients, HOLDER]);
  if (wrong !== undefined || targets === "links") return wrong;
  const signalled = [...anyServer, ...processes, ...(processes.length > 0 ? [HOLDER] : [])];
  return signalled.includes(named[0]!)
    ? undefined
    : `cannot ${fault.kind} ${named[0]}: Vivarium did not start its process`;
}

function wrongTrigger(when: When, { servers, clients, apache }: Hosts): string | undefined {
  if ("logs" in when) return unknown([when.process], [...clients, ANY]);
  if ("client" in when) return unknown([when.client], clients);
  if ("fact" in when && apache && when.fact !== "established")
    return `Apache's servers report no protocol event but "established"; use at, write, says or logs`;
  if ("fact" in when) return unknown([when.host], servers);
  if ("host" in when) return "this trigger exists only in the simulator; use at, write, says, logs or fact";
  return unknown(hostsOfWhen(when), [...servers, ...clients]);
}

function unknown(names: readonly string[], known: readonly string[]): string | undefined {
  const wrong = names.find((name) => !known.includes(name));
  return wrong === undefined ? undefined : `expected one of ${known.join(", ")}, not ${JSON.stringify(wrong)}`;
}

function tooLong(record: object): string | undefined {
  const found = Object.entries(record).find(
    ([key, value]) => TIMES.includes(key) && value > MILLIS_MAX && value !== Infinity,
  );
  return found && `expected "${found[0]}" to be ${MILLIS_MAX} ms or less`;
}

function checked<T>(schema: Schema<T>, complain: (value: T) => string | undefined): Schema<T> {
  return v.pipe(
    schema,
    v.check(
      (value) => complain(value) === undefined,
      ({ input }) => complain(input)!,
    ),
  );
}
