/**
 * A scenario's hosts and network as real processes and sockets. Faults act on it by the same code as on the simulator; those
 * that have no counterpart here are named before anything begins, and left out.
 */
import type { Millis } from "../core/actor.ts";
import { ExitCode } from "../net/start-error.ts";
import { waiversFor } from "../sim/scenario/bounds.ts";
import { STEADY_CLOCK } from "../sim/world/host/clock.ts";
import type { Waivers } from "../sim/faults/waivers.ts";
import { isWaived } from "../sim/faults/waivers.ts";
import type { AnyHost, AnyWorld, FaultRecord, RealFaultKind } from "../sim/faults/fault-kind.ts";
import { PacketTriggers } from "../sim/faults/packet-triggers.ts";
import type { Fault, ScheduledFault } from "../sim/faults/table.ts";
import { formatFault, kindOf, traitsOf } from "../sim/faults/table.ts";
import type { When } from "../sim/faults/when.ts";
import { WriteTriggers } from "../sim/faults/write-triggers.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { FEATURES } from "../sim/scenario/scenario.ts";
import type { LocalServer } from "./servers/layout.ts";
import { LocalHost } from "./local-host.ts";
import type { Ending } from "./servers/member.ts";
import type { RealClient } from "./clients.ts";
import type { CutProxy } from "./proxy/fault-proxy.ts";
import type { Launch } from "./servers/server-process.ts";
import type { ServerEvents } from "./servers/controller.ts";
import { RealServer } from "./servers/controller.ts";
import type { Fact, Orders, Point } from "./servers/messages.ts";
import { pointOf, reaches } from "./servers/messages.ts";

export interface WorldEvents extends Pick<ServerEvents, "told" | "logged"> {
  struck(fault: Fault): void;
  /** `byItself`: nobody had killed or stopped it. */
  ended(server: RealServer, ending: Ending, byItself: boolean): void;
}

/** Why a fault cannot be had for real; undefined: it can. */
export function whyNotReal(scheduled: ScheduledFault): string | undefined {
  const { when, fault } = scheduled;
  if (kindOf(fault).real === undefined) return "there is no such fault for real processes";
  if ("at" in when || "fact" in when || "says" in when) return undefined;
  if ("client" in when && when.write === "answered") return undefined;
  return "its trigger cannot be observed outside the process";
}

/** What is left out of a scenario, or is milder, a line each. */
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
    return real === scheduled.fault ? [] : [`milder: ${formatFault(scheduled)} (${kindOf(real).format(real)})`];
  });
  return [...differences, ...ofFaults];
}

/** A machine keeps its power, and nobody counts a process's events. */
function asReal(fault: Fault): Fault {
  if (fault.kind !== "crash" || (fault.power ?? fault.again) === undefined) return fault;
  const { power: _power, again: _again, ...killed } = fault;
  return killed;
}

/** How soon an operator starts a server that stopped in good order. */
const OPERATOR_DELAY = 150_000;
const REPLACED_AFTER = 2_000_000;
const EXIT_ASKED = 0;

export class RealWorld implements AnyWorld {
  readonly network: CutProxy;
  /** What is owed although its faults strike. */
  readonly budget: Waivers;
  readonly #scenario: Scenario;
  readonly #events: WorldEvents;
  readonly #hosts: Map<string, AnyHost> = new Map();
  readonly servers: RealServer[] = [];
  readonly clients: RealClient[] = [];
  /** Which of the scenario's faults have struck. */
  readonly struck: Set<number> = new Set();
  #points: readonly Point[];
  /** Points that servers do not know of: they go on when they have told the fact. */
  #heard: { readonly point: Pick<Point, "when" | "left">; readonly act: Action }[] = [];
  /** Points that are read off what is said on the network. */
  readonly #said: PacketTriggers<Action>;
  readonly #writes: WriteTriggers<Action>;
  readonly #instants: Timers = new Set();
  readonly #ends: Timers = new Set();

  constructor(scenario: Scenario, network: CutProxy, events: WorldEvents) {
    this.#scenario = scenario;
    this.network = network;
    this.#events = events;
    const faults = scenario.faults.filter((one) => whyNotReal(one) === undefined);
    this.budget = waiversFor({ ...scenario, faults });
    this.#said = new PacketTriggers<Action>(network, (act) => act());
    this.#writes = new WriteTriggers<Action>(network, (act) => act());
    for (const one of faults) if ("says" in one.when || "client" in one.when) this.arm(one);
    this.#points = scenario.faults.flatMap((fault, i) =>
      whyNotReal(fault) === undefined ? (pointOf(fault, i) ?? []) : [],
    );
  }

  addServer(name: string, local: LocalServer, launch: Launch): void {
    const { config, ensemble } = this.#scenario;
    const orders = (): Orders => ({
      name,
      configFile: local.configFile,
      config,
      ensemble,
      points: this.#points.filter(({ when, left }) => when.host === name && left > 0),
    });
    const restarts = this.#scenario.faults.filter(
      ({ fault }) =>
        traitsOf(fault).restarts && kindOf(fault).real !== undefined && kindOf(fault).hostsOf(fault).includes(name),
    );
    const server = new RealServer(name, local, launch, restarts.length, orders, {
      started: () => this.network.setPresent(name, true),
      told: (_server, fact) => this.#told(server, fact),
      logged: (_server, log) => this.#events.logged(server, log),
      waits: (_server, fault) => this.#reached(server, fault),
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

  /** From now on the scenario's instants come. */
  begin(): void {
    for (const scheduled of this.#scenario.faults) {
      if ("at" in scheduled.when && whyNotReal(scheduled) === undefined) this.arm(scheduled);
    }
  }

  /** One more than the scenario has, and that can be had for real. Instants count from now. */
  arm({ when, fault }: ScheduledFault): void {
    this.on(when, () => this.strike(fault));
  }
  /** Calls `act` once, at a trigger. A packet that triggers it has not been forwarded yet. */
  on(when: When, act: Action): void {
    if ("at" in when) later(this.#instants, when.at, act);
    else if ("says" in when) this.#said.arm(when, act);
    else if ("client" in when) this.#writes.arm(when, act);
    else if ("fact" in when) this.#heard.push({ point: { when, left: when.nth }, act });
  }
  /** Call before the servers start if `says` triggers will be armed later. */
  decodeAllPackets(): void {
    this.#said.keepListening();
  }
  after(delay: Millis, end: () => void): void {
    if (delay !== Infinity) later(this.#ends, delay, end);
  }
  disarm(): void {
    this.#points = [];
    this.#heard = [];
    this.#said.disarm();
    this.#writes.disarm();
    cancel(this.#ends);
  }

  strike(fault: Fault): void {
    const index = this.#scenario.faults.findIndex((one) => one.fault === fault);
    if (index >= 0) this.struck.add(index);
    const real = asReal(fault);
    // The caller reports unknown hosts. A slow reader needs no process here, only its routes.
    if ("host" in real && traitsOf(real).targets !== "links" && !this.#hosts.has(real.host)) return;
    this.#events.struck(real);
    (kindOf(real) as RealFaultKind<FaultRecord>).inject(this, real);
  }

  /** For good: no process is left when it resolves. `now`: without giving them time. */
  async end(now: boolean): Promise<void> {
    cancel(this.#instants);
    cancel(this.#ends);
    for (const host of this.#hosts.values()) if (host instanceof LocalHost) host.crash();
    await Promise.all(this.servers.map((server) => server.end(now)));
    this.network.close();
  }

  #told(server: RealServer, fact: Fact): void {
    // The server counts for itself; its next process has to be told how far it got.
    for (const point of this.#points) if (point.when.host === server.name) reaches(point, fact.name, fact.a);
    this.#events.told(server, fact);
    const reached = this.#heard.filter(
      ({ point }) => point.when.host === server.name && reaches(point, fact.name, fact.a),
    );
    if (reached.length === 0) return;
    this.#heard = this.#heard.filter((one) => !reached.includes(one));
    for (const { act } of reached) act();
  }

  #reached(server: RealServer, fault: number): void {
    // It may have been healed meanwhile.
    if (this.#points.some((point) => point.fault === fault)) this.strike(this.#scenario.faults[fault]!.fault);
    server.release();
  }

  #ended(server: RealServer, ending: Ending, killed: boolean): void {
    this.network.setPresent(server.name, false);
    const asked = ending.code === EXIT_ASKED;
    // What cannot be read any more is moved away, and the server gets everything from the others.
    const forgets = ending.code === ExitCode.dataDirectory && isWaived(this.budget, "memory", server.name);
    this.#events.ended(server, ending, !killed && !asked && !forgets);
    if (forgets) server.disk.replace(new Map());
    if (!killed && (asked || forgets)) server.startLater(asked ? OPERATOR_DELAY : REPLACED_AFTER);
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
