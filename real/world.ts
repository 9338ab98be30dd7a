/**
 * Injects (`strike`) a scenario's faults into real processes and sockets, with the simulator's code. Faults without a
 * real counterpart are listed before the run, and skipped. A trigger is a time, a protocol event that a server reports
 * (`fact`), a packet (`says`) or a client's write.
 */
import fs from "node:fs";
import path from "node:path";
import { INITIALIZE } from "../core/storage/member/initialize-marker.ts";
import type { Millis } from "../core/actor.ts";
import { ExitCode } from "../net/system/start-error.ts";
import { waiversFor } from "../sim/scenario/bounds.ts";
import { STEADY_CLOCK } from "../sim/world/host/clock.ts";
import type { Waivers } from "../sim/faults/waivers.ts";
import { isWaived } from "../sim/faults/waivers.ts";
import type { AnyHost, AnyWorld, FaultRecord, RealFaultKind } from "../sim/faults/fault-kind.ts";
import { PacketTriggers } from "../sim/faults/packet-triggers.ts";
import type { Fault, ScheduledFault } from "../sim/faults/table.ts";
import { formatFault, formatEffect, kindOf, targetsOf, traitsOf } from "../sim/faults/table.ts";
import type { When } from "../sim/faults/when.ts";
import { WriteTriggers } from "../sim/faults/write-triggers.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { FEATURES } from "../sim/scenario/scenario.ts";
import type { LocalServer } from "./servers/layout.ts";
import { LocalHost } from "./local-host.ts";
import type { ProcessEnd } from "./servers/member.ts";
import type { RealClient } from "./clients.ts";
import type { FaultProxy } from "./proxy/fault-proxy.ts";
import type { Launch } from "./servers/server-process.ts";
import type { ServerEvents } from "./servers/controller.ts";
import { RealServer } from "./servers/controller.ts";
import type { Fact, StartOptions, Point } from "./servers/messages.ts";
import { pointOf, reaches } from "./servers/messages.ts";
import type { ResolveName } from "../sim/faults/roles.ts";
import { namesRole, resolveRoles } from "../sim/faults/roles.ts";

export interface WorldEvents extends Pick<ServerEvents, "fact" | "reported"> {
  struck(fault: Fault): void;
  /** `unexpected`: no fault had killed or stopped it. */
  ended(server: RealServer, ending: ProcessEnd, unexpected: boolean): void;
}

/** Why a fault cannot be injected into real processes; undefined if it can. */
export function whyNotReal(scheduled: ScheduledFault): string | undefined {
  const { when, fault } = scheduled;
  if (kindOf(fault).real === undefined) return "there is no such fault for real processes";
  if ("at" in when || "fact" in when || "says" in when) return undefined;
  if ("client" in when && when.write === "answered") return undefined;
  return "its trigger cannot be observed outside the process";
}

/** One line for each part of a scenario that a real run skips or weakens. */
export function differencesOf(
  scenario: Pick<Scenario, "config" | "clocks" | "faults" | "trouble" | (typeof FEATURES)[number]> &
    Partial<Pick<Scenario, "clients" | "procedure">>,
): string[] {
  const { config, clocks, faults, trouble } = scenario;
  const differences: string[] = [];
  if (config.reconfigEnabled === true) {
    differences.push("left out: reconfiguration (behind proxies each server knows the others by addresses of its own)");
  }
  if (clocks.some(({ drift, wallOrigin }) => drift !== 0 || wallOrigin !== STEADY_CLOCK.wallOrigin)) {
    differences.push("left out: clock skew (all processes share this machine's clock)");
  }
  if (trouble !== undefined) {
    differences.push(`left out: the final liveness check with a faulty leader, "${trouble}"`);
  }
  const features = FEATURES.filter((name) => scenario[name] !== undefined && scenario[name] !== false);
  if (features.length > 0) differences.push(`left out: ${features.join(", ")} (simulator only)`);
  if (scenario.procedure !== undefined) differences.push("left out: procedure (simulator only)");
  if (scenario.clients?.some(({ library }) => library === true))
    differences.push("left out: library (these clients speak the protocol themselves)");
  const ofFaults = faults.flatMap((scheduled) => {
    const why = whyNotReal(scheduled);
    if (why !== undefined) return [`left out: ${formatFault(scheduled)} (${why})`];
    const real = asReal(scheduled.fault);
    return real === scheduled.fault ? [] : [`milder: ${formatFault(scheduled)} (${formatEffect(real)})`];
  });
  return [...differences, ...ofFaults];
}

/** Reduces a crash to a plain kill: power loss and a second crash after n events need the simulator. */
function asReal(fault: Fault): Fault {
  if (fault.kind !== "crash" || (fault.power ?? fault.again) === undefined) return fault;
  const { power: _power, again: _again, ...killed } = fault;
  return killed;
}

/** The delay before a server restarts after a clean shutdown. */
const OPERATOR_DELAY = 150_000;
const REPLACED_AFTER = 2_000_000;
const ROLE_POLL: Millis = 5;
const EXIT_CLEAN = 0;

export class RealWorld implements AnyWorld {
  readonly network: FaultProxy;
  /** The guarantees that are not checked, because the scenario's faults may break them. */
  waivers: Waivers;
  /** The faults that the waivers are computed from. One that names a role is added once its hosts are known. */
  readonly #resolved: ScheduledFault[];
  readonly #resolve: ResolveName;
  readonly #scenario: Scenario;
  readonly #events: WorldEvents;
  readonly #hosts: Map<string, AnyHost> = new Map();
  readonly servers: RealServer[] = [];
  readonly clients: RealClient[] = [];
  /** The indexes of the scenario's faults that were injected. */
  readonly struck: Set<number> = new Set();
  /** Called just before a fault of the scenario is injected, with its index and one record for each of its hosts. */
  onStrike: (index: number, resolved: readonly Fault[]) => void = () => {};
  #factTriggers: readonly Point[];
  /** Triggers on facts that were armed after the start. The servers do not know them, so they do not block there. */
  #lateTriggers: { readonly point: Pick<Point, "when" | "left">; readonly act: Action }[] = [];
  readonly #packets: PacketTriggers<Action>;
  readonly #writes: WriteTriggers<Action>;
  readonly #startTimers: Timers = new Set();
  readonly #endTimers: Timers = new Set();

  constructor(scenario: Scenario, network: FaultProxy, events: WorldEvents, resolve: ResolveName) {
    this.#resolve = resolve;
    this.#scenario = scenario;
    this.network = network;
    this.#events = events;
    const faults = scenario.faults.filter((one) => whyNotReal(one) === undefined);
    this.#resolved = faults.filter(({ fault }) => !namesRole(fault));
    this.waivers = waiversFor({ ...scenario, faults: this.#resolved });
    this.#packets = new PacketTriggers<Action>(network, (act) => act());
    this.#writes = new WriteTriggers<Action>(network, (act) => act());
    for (const one of faults) if ("says" in one.when || "client" in one.when) this.arm(one);
    this.#factTriggers = scenario.faults.flatMap((fault, i) =>
      whyNotReal(fault) === undefined ? (pointOf(fault, i) ?? []) : [],
    );
  }

  addServer(name: string, local: LocalServer, launch: Launch, likeApache: boolean): void {
    const { config, ensemble } = this.#scenario;
    // The run's directories are new.
    if (config.dbAutocreate === false) fs.writeFileSync(path.join(local.directory, "data", INITIALIZE), "");
    const startOptions = (): StartOptions => ({
      name,
      configFile: local.configFile,
      config,
      ensemble,
      likeApache,
      points: this.#factTriggers.filter(({ when, left }) => when.host === name && left > 0),
    });
    const restarts = this.#scenario.faults.filter(
      ({ fault }) =>
        traitsOf(fault).restarts &&
        kindOf(fault).real !== undefined &&
        (namesRole(fault) || targetsOf(fault).includes(name)),
    );
    const server = new RealServer(name, local, launch, restarts.length, startOptions, {
      started: () => this.network.setPresent(name, true),
      fact: (_server, fact) => this.#onFact(server, fact),
      reported: (_server, log) => this.#events.reported(server, log),
      blocked: (_server, fault) => this.#reached(server, fault),
      ended: (_server, ending, killed) => this.#ended(server, ending, killed),
    });
    this.network.setPresent(name, false);
    this.servers.push(server);
    this.#hosts.set(name, server);
  }
  addClient(client: RealClient): void {
    this.clients.push(client);
    this.addHost(client);
  }
  addHost(host: AnyHost): void {
    this.#hosts.set(host.name, host);
  }

  host(name: string): AnyHost {
    return this.#hosts.get(name)!;
  }

  hosts(): Iterable<AnyHost> {
    return this.#hosts.values();
  }

  /** Arms the scenario's timed faults. */
  begin(): void {
    for (const scheduled of this.#scenario.faults) {
      if ("at" in scheduled.when && whyNotReal(scheduled) === undefined) this.arm(scheduled);
    }
  }

  /** Arms an additional fault, which real processes must support. Times count from now. */
  arm({ when, fault }: ScheduledFault): void {
    this.on(when, () => this.strike(fault));
  }
  /** Calls `act` once, at a trigger. A packet that triggers it has not been forwarded yet. */
  on(when: When, act: Action): void {
    if ("at" in when) later(this.#startTimers, when.at, act);
    else if ("says" in when) this.#packets.arm(when, act);
    else if ("client" in when) this.#writes.arm(when, act);
    else if ("fact" in when) this.#lateTriggers.push({ point: { when, left: when.nth }, act });
  }
  /** Call before the servers start if `says` triggers will be armed later. */
  decodeAllPackets(): void {
    this.#packets.keepListening();
  }
  after(delay: Millis, end: () => void): void {
    if (delay !== Infinity) later(this.#endTimers, delay, end);
  }
  disarm(): void {
    this.#factTriggers = [];
    this.#lateTriggers = [];
    this.#packets.disarm();
    this.#writes.disarm();
    cancel(this.#endTimers);
  }

  strike(fault: Fault): void {
    const index = this.#scenario.faults.findIndex((one) => one.fault === fault);
    const scheduled = this.#scenario.faults[index];
    if (scheduled === undefined) return this.#inject(fault);
    const resolved = namesRole(fault) ? resolveRoles(fault, this.#resolve) : [fault];
    // As in the simulator, the fault waits until a server has the role.
    if (resolved.length === 0) return this.after(ROLE_POLL, () => this.strike(fault));
    this.struck.add(index);
    this.onStrike(index, resolved);
    if (namesRole(fault)) {
      this.#resolved.push(...resolved.map((one) => ({ ...scheduled, fault: one })));
      this.waivers = waiversFor({ ...this.#scenario, faults: this.#resolved });
    }
    for (const one of resolved) if (!("from" in one) || one.from !== one.to) this.#inject(one);
  }

  #inject(fault: Fault): void {
    const real = asReal(fault);
    // The caller reports unknown hosts. A fault on links acts in the proxy, so it needs no process of its host.
    if ("host" in real && traitsOf(real).targets !== "links" && !this.#hosts.has(real.host)) return;
    this.#events.struck(real);
    (kindOf(real) as RealFaultKind<FaultRecord>).inject(this, real);
  }

  /** Resolves when all processes have exited. `now`: SIGKILL instead of SIGTERM. */
  async end(now: boolean): Promise<void> {
    cancel(this.#startTimers);
    cancel(this.#endTimers);
    for (const host of this.#hosts.values()) if (host instanceof LocalHost) host.crash();
    await Promise.all(this.servers.map((server) => server.end(now)));
    this.network.close();
  }

  #onFact(server: RealServer, fact: Fact): void {
    // The server process counts its own events for a trigger. This count is passed to the process after a restart.
    for (const point of this.#factTriggers) if (point.when.host === server.name) reaches(point, fact.name, fact.a);
    this.#events.fact(server, fact);
    const reached = this.#lateTriggers.filter(
      ({ point }) => point.when.host === server.name && reaches(point, fact.name, fact.a),
    );
    if (reached.length === 0) return;
    this.#lateTriggers = this.#lateTriggers.filter((one) => !reached.includes(one));
    for (const { act } of reached) act();
  }

  #reached(server: RealServer, fault: number): void {
    // The trigger may have been disarmed meanwhile.
    if (this.#factTriggers.some((point) => point.fault === fault)) this.strike(this.#scenario.faults[fault]!.fault);
    server.release();
  }

  #ended(server: RealServer, ending: ProcessEnd, killed: boolean): void {
    this.network.setPresent(server.name, false);
    const isClean = ending.code === EXIT_CLEAN;
    // As an operator would, wipe an unreadable data directory so that the server syncs from the leader.
    const isWiped = ending.code === ExitCode.dataDirectory && isWaived(this.waivers, "memory", server.name);
    this.#events.ended(server, ending, !killed && !isClean && !isWiped);
    if (isWiped) server.disk.replace(new Map());
    if (!killed && (isClean || isWiped)) server.startLater(isClean ? OPERATOR_DELAY : REPLACED_AFTER);
  }
}

type Action = () => void;
type Timers = Set<NodeJS.Timeout>;

function later(timers: Timers, delay: Millis, then: () => void): void {
  const timer = setTimeout(() => {
    timers.delete(timer);
    then();
  }, delay);
  timers.add(timer);
}

function cancel(timers: Timers): void {
  for (const timer of timers) clearTimeout(timer);
  timers.clear();
}
