import type { Actor, Address, DiskOutcome, Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { invariant } from "../../core/invariant.ts";
import type { ClockProfile } from "../host/clock.ts";
import { Clock, STEADY_CLOCK } from "../host/clock.ts";
import type { DiskProfile, DiskRequest } from "../disk/disk.ts";
import { Disk, FAST_DISK } from "../disk/disk.ts";
import type { Micros, Subject } from "./events.ts";
import { Agenda, MICROS_PER_MILLI } from "./events.ts";
import type { FactListener } from "./facts.ts";
import type { FaultWorld } from "../faults/fault-kind.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { hostsOf, kindOf } from "../faults/table.ts";
import type { ResolveName } from "../faults/roles.ts";
import { resolveRoles, SERVER_ROLES } from "../faults/roles.ts";
import { Triggers } from "../faults/triggers.ts";
import type { Exit, HostWorld, Listening } from "../host/types.ts";
import { SimHost } from "../host/host.ts";
import type { NetworkProfile } from "../network/network.ts";
import { FAST_NETWORK, Network } from "../network/network.ts";
import type { Range } from "./range.ts";
import type { Traced } from "./trace.ts";
import { Trace } from "./trace.ts";
import { withTripwires } from "./tripwires.ts";
import { Listeners } from "./facts.ts";

/** Options of a {@link Simulator}. */
export interface SimulatorOptions {
  /** Any safe integer. There is no unseeded mode. */
  readonly seed: number;
  /** Default: {@link FAST_NETWORK}. */
  readonly network?: NetworkProfile;
  /** Another number gives other network latencies, and leaves everything else that the seed decides. */
  readonly latencies?: number | undefined;
  /** Receive every host's protocol events. */
  readonly listeners?: readonly FactListener[];
  /** Faults to arm at the start. */
  readonly faults?: readonly ScheduledFault[];
  /** The hosts that have a role such as `leader` now. Without it, faults can name only hosts. */
  readonly hostsInRole?: ResolveName;
  /** Called when an actor ends, for any reason. It may restart it with {@link SimHost.startLater}. */
  readonly onExit?: (host: SimHost, exit: Exit) => void;
}

/** Options of {@link Simulator.addHost}. */
export interface HostOptions {
  /** Unique within the simulator. */
  readonly name: string;
  /** Creates the actor at each start. `run` counts from 1. `alias` is a wrong server id from a `twin` fault. */
  readonly boot: (seed: number, run: number, alias?: number) => Actor;
  /** The addresses that it accepts connections on. */
  readonly listens?: readonly Listening[];
  /** Default: {@link STEADY_CLOCK}. */
  readonly clock?: ClockProfile;
  /** Default: {@link FAST_DISK}. */
  readonly disk?: DiskProfile;
  /** dataLogDir is not set: `log/…` and `data/…` are the same place. */
  readonly oneVolume?: boolean;
  /** The delay before a call or an overdue deadline runs, in microseconds. Default: 1 to 40. */
  readonly turn?: Range;
}

/** When {@link Simulator.run} stops. The first limit reached applies. */
export interface RunLimits {
  /** At this virtual time, in milliseconds. */
  readonly until?: Millis;
  /** After this many more events. */
  readonly events?: number;
  /** When this returns true. It is called before every event. */
  readonly when?: () => boolean;
}

const NOW = { at: 0 };
/** How often a fault looks for a host in a vacant role. */
const ROLE_RETRY: Millis = 5;
const DEFAULT_TURN: Range = [1, 40];
/** What happens to the simulator itself. */
const Kind = { fault: 0, call: 1, end: 2 } as const;

/**
 * Runs any actors in virtual time, with a simulated network, disks and faults. The same seed and inputs give the same
 * run, and the same {@link Simulator.hash}, on every JavaScript engine.
 */
export class Simulator implements Subject, FaultWorld {
  /** The seed of the run. */
  readonly seed: number;
  /** The hash and the optional transcript of all events. */
  readonly trace: Trace = new Trace();
  /** The simulated TCP network. */
  readonly network: Network;
  readonly #agenda: Agenda = new Agenda();
  readonly #prng: Prng;
  readonly #listeners: Listeners = new Listeners();
  readonly #onExit: ((host: SimHost, exit: Exit) => void) | undefined;
  readonly #hosts: Map<string, SimHost> = new Map();
  readonly #world: HostWorld;
  readonly #triggers: Triggers;
  readonly #hostsInRole: ResolveName | undefined;
  /** How often the world was healed: what began before does not end again. */
  #healings = 0;

  constructor(options: SimulatorOptions) {
    this.seed = options.seed;
    this.#prng = new Prng(options.seed);
    const latencies = this.#prng.fork(`network${options.latencies ?? ""}`);
    this.network = new Network(this.#agenda, options.network ?? FAST_NETWORK, latencies);
    this.#triggers = new Triggers(this.network);
    for (const listener of [this.#triggers, ...(options.listeners ?? [])]) this.hear(listener);
    this.#onExit = options.onExit;
    this.#hostsInRole = options.hostsInRole;
    this.#world = {
      agenda: this.#agenda,
      network: this.network,
      trace: this.trace,
      passed: (host, event, request, outcome) => this.#passed(host, event, request, outcome),
      strikes: (host) => this.#triggers.crashes(host.name, this.#resolve),
      exited: (host, exit) => this.#onExit?.(host, exit),
    };
    for (const fault of options.faults ?? []) this.arm(fault);
  }

  /** Virtual time, microseconds. */
  get now(): Micros {
    return this.#agenda.now;
  }
  /** Events that happened: those of actors, disks, and of the network between them. */
  get events(): number {
    return this.#agenda.happened;
  }
  /** A 53-bit hash of everything that has happened. */
  get hash(): number {
    return this.trace.hash;
  }

  /** Faults that wait for a protocol point that has not come yet. */
  get faultsWaiting(): number {
    return this.#triggers.waiting;
  }

  /** An independent random stream, derived from the seed and `label`. */
  fork(label: string): Prng {
    return this.#prng.fork(label);
  }

  /** Adds a listener. */
  hear(listener: FactListener): void {
    this.#listeners.add(listener);
  }

  /** Adds a host; call its `start` to boot it. Throws if the name is taken. */
  addHost(options: HostOptions): SimHost {
    const { name } = options;
    invariant(!this.#hosts.has(name), "a host's name is its own");
    const prng = this.#prng.fork(`host ${name}`);
    const clock = options.clock ?? STEADY_CLOCK;
    const host = new SimHost(this.#world, {
      name,
      number: this.#hosts.size,
      clock: new Clock(clock),
      timerSlack: clock.timerSlack,
      turn: options.turn ?? DEFAULT_TURN,
      listens: options.listens ?? [],
      boot: options.boot,
      listeners: this.#listeners,
      disk: (user) =>
        new Disk(this.#agenda, options.disk ?? FAST_DISK, prng.fork("disk"), user, options.oneVolume ?? false),
      prng,
    });
    this.#hosts.set(name, host);
    return host;
  }

  /** The host with this name. Throws a RangeError if there is none. */
  host(name: string): SimHost {
    const host = this.#hosts.get(name);
    if (host !== undefined) return host;
    throw new RangeError(`there is no ${name}; there are ${[...this.#hosts.keys()].join(", ")}`);
  }
  /** All hosts, in the order in which they were added. */
  hosts(): Iterable<SimHost> {
    return this.#hosts.values();
  }

  /** Schedules a fault. Throws a RangeError for a trigger that needs the testing kit. */
  arm(scheduled: ScheduledFault): void {
    const { when, fault } = scheduled;
    if ("at" in when) return this.#agenda.schedule(when.at * MICROS_PER_MILLI, this, Kind.fault, 0, fault);
    if ("process" in when) throw new RangeError('the triggers "logs" and "passes" need a process of the testing kit');
    this.#triggers.arm({ when, fault });
  }

  /** Injects a fault after the current event. Use it inside a listener or a tap. */
  strikeAfterEvent(fault: Fault): void {
    this.#triggers.fire(fault);
  }

  /** Runs `call` between events. */
  at(instant: Millis, call: () => void): void {
    this.#agenda.schedule(instant * MICROS_PER_MILLI, this, Kind.call, 0, { call });
  }

  /** Adds a line to the transcript, and to the hash. */
  note(who: string, text: string): void {
    this.trace.begin(this.now, who, 0xff, "noted", 0, 0);
    this.trace.text(text);
    this.trace.detail(text);
    this.trace.end();
  }

  /** Runs events until a limit is reached, and returns which; `quiet` if no events are left. */
  run(limits: RunLimits = {}): "quiet" | "time" | "events" | "when" {
    const { when } = limits;
    const until = (limits.until ?? Infinity) * MICROS_PER_MILLI;
    let left = limits.events ?? Infinity;
    const agenda = this.#agenda;
    return withTripwires(() => {
      for (;;) {
        if (when !== undefined && when()) return "when";
        if (left-- <= 0) return "events";
        if (agenda.next > until) {
          if (agenda.next === Infinity && until === Infinity) return "quiet";
          agenda.idleUntil(until);
          return "time";
        }
        if (!agenda.step()) return "quiet";
      }
    });
  }

  /** Calls `end` after `delay`, unless all faults are healed first. */
  after(delay: Millis, end: () => void): void {
    if (delay === Infinity) return;
    this.#agenda.schedule(this.now + delay * MICROS_PER_MILLI, this, Kind.end, this.#healings, { call: end });
  }
  /** Cancels the faults that wait for a protocol point, and the calls of `after`. */
  disarm(): void {
    this.#healings++;
    this.#triggers.disarm();
  }

  /** @internal */
  happen(kind: number, healings: number, what: object | undefined): void {
    if (kind === Kind.fault) return this.strike(what as Fault);
    if (kind === Kind.call || healings === this.#healings) (what as { call: () => void }).call();
  }

  /** Injects a fault now. One that names a vacant role waits for it, until all faults are healed. */
  strike(fault: Fault): void {
    const names = kindOf(fault).hostsOf(fault);
    if (!names.some((name) => this.#isRole(name))) return this.#strikeHosts(fault, fault);
    const resolved = resolveRoles(fault, this.#resolve);
    if (resolved.length === 0) this.after(ROLE_RETRY, () => this.strike(fault));
    for (const one of resolved) if (!("from" in one) || one.from !== one.to) this.#strikeHosts(one, fault);
  }

  /** A host may have the name of a role. */
  #isRole(name: string): boolean {
    return this.#hostsInRole !== undefined && SERVER_ROLES.includes(name) && !this.#hosts.has(name);
  }
  readonly #resolve: ResolveName = (name) => (this.#isRole(name) ? this.#hostsInRole!(name) : [name]);

  #strikeHosts(fault: Fault, scheduled: Fault): void {
    const kind = kindOf(fault);
    this.trace.begin(this.now, hostsOf({ when: NOW, fault })[0] ?? "network", 0xff, "fault", 0, 0);
    this.trace.text(fault.kind);
    if (this.trace.wordy) this.trace.detail(kind.tell(fault));
    this.trace.end();
    for (const listener of this.#listeners.all) listener.struck?.(fault, scheduled);
    kind.strike(this, fault);
  }

  #passed(host: SimHost, event: Traced, request?: DiskRequest, outcome?: DiskOutcome): void {
    if (request !== undefined)
      for (const listener of this.#listeners.ofDisks) listener.did!(host.name, request, outcome!);
    for (const fault of this.#triggers.passed(host.name, event, request)) this.strike(fault);
  }
}

/** `host:port` as an address. */
export function address(text: string): Address {
  return text as Address;
}
