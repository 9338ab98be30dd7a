/** Runs actors (processes as state machines) on simulated hosts, in virtual time. `Simulator` adds faults. */
import type { Address, Millis } from "../../core/actor.ts";
import type { Actor } from "../../core/own-actor.ts";
import { Agenda } from "./kernel/agenda.ts";
import { Clock, drawOrigin, STEADY_CLOCK } from "./host/clock.ts";
import type { ClockProfile } from "./host/clock.ts";
import { Disk, FAST_DISK } from "./disk/disk.ts";
import type { DiskProfile, DiskRequest } from "./disk/disk.ts";
import type { Exit, Listening } from "./host/types.ts";
import type { HostWorld } from "./host/host.ts";
import { FAST_NETWORK, Network } from "./network/network.ts";
import type { HostObserver, Observers } from "./host/observer.ts";
import { addObserver, observersOf } from "./host/observer.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Micros } from "../base/time.ts";
import type { NetworkProfile } from "./network/network.ts";
import { Prng } from "../../core/base/prng.ts";
import type { Range } from "../base/random.ts";
import { SimHost } from "./host/host.ts";
import type { Subject } from "./kernel/agenda.ts";
import { Trace } from "./kernel/trace.ts";
import type { Traced } from "./kernel/trace.ts";
import { invariant } from "../../core/invariant.ts";
import { withTripwires } from "./kernel/tripwires.ts";
import { namesOf, requireKnownOptions } from "../../core/base/options.ts";
import { escapeLine } from "../../core/base/printable.ts";
import { isThenable } from "../base/thenable.ts";

const NETWORK_NAMES = namesOf(FAST_NETWORK, { highWater: true, synRetries: true });
const DISK_NAMES = namesOf(FAST_DISK, {});

export interface WorldOptions {
  /** Any safe integer. There is no unseeded mode. */
  readonly seed: number;
  /** Default: {@link FAST_NETWORK}. */
  readonly network?: NetworkProfile;
  /** The disk of each host that `addHost` gives none. Default: a fast one that never fills up. */
  readonly disk?: DiskProfile;
  /**
   * Any safe integer. With it, `cx.now` has a new origin at each start of each host, as in real processes. Without it,
   * all hosts have the same `cx.now`, which goes on across restarts. A host with a `clock` of its own keeps that clock.
   */
  readonly clockSeed?: number | undefined;
  /** A variant of the seed that changes only the network's latencies, and nothing else that the seed decides. */
  readonly latencies?: number | undefined;
  /**
   * Called when an actor ends, for any reason. It may restart it with {@link SimHost.startLater}. An error that the actor
   * has thrown is in `exit`. Unless this function takes that parameter, a `Simulator` prints the error as a warning,
   * and also warns of a `halt` with a code other than 0.
   */
  readonly onExit?: (host: SimHost, exit: Exit) => void;
}

/** Options of `addHost`. */
export interface HostOptions {
  /** Unique within the simulator. */
  readonly name: string;
  /** Creates the actor at each start. `run` counts from 1. `alias` is a wrong myid that a fault imposes. */
  readonly boot: (seed: number, run: number, alias?: number) => Actor;
  /** The addresses that it accepts connections on. */
  readonly listens?: readonly Listening[];
  /** Default: a clock without drift or timer slack. */
  readonly clock?: ClockProfile;
  /** Default: the simulator's `disk`. */
  readonly disk?: DiskProfile;
  /** Logs and snapshots share one directory (`log/…` is `data/…`), as when dataLogDir is not set. */
  readonly oneVolume?: boolean;
  /** The delay before a call or an overdue deadline runs, in microseconds. Default: 1 to 40. */
  readonly turn?: Range;
}

/** {@link HostOptions} to pass in, whose addresses may be plain strings. */
export interface HostOptionsInput extends Omit<HostOptions, "listens"> {
  /** The addresses that it accepts connections on, as `host:port`, and the kind of each port. */
  readonly listens?: readonly { readonly address: string; readonly port: Listening["port"] }[];
}

/** When `run` stops. The first limit reached applies. */
export interface RunLimits {
  /** At this virtual time, in milliseconds. */
  readonly until?: Millis;
  /** After this many more events. */
  readonly events?: number;
  /** When this returns true. It is called before every event. */
  readonly when?: () => boolean;
}

const DEFAULT_TURN: Range = [1, 40];

export class World implements Subject {
  /** The seed of the run. */
  readonly seed: number;
  /** The hash and the optional transcript of all events. */
  readonly trace: Trace = new Trace();
  /** The simulated TCP network. */
  readonly network: Network;
  /** The calls of `run` that have not returned. */
  #runs = 0;
  readonly #agenda: Agenda = new Agenda();
  readonly #prng: Prng;
  readonly #disk: DiskProfile;
  /** Decides the origins of the monotonic clocks. */
  readonly #origins: Prng | undefined;
  readonly #observers: Observers = observersOf();
  readonly #hosts: Map<string, SimHost> = new Map();
  readonly #world: HostWorld;

  constructor(options: WorldOptions) {
    this.seed = options.seed;
    this.#prng = new Prng(options.seed);
    requireKnownOptions("network", options.network, NETWORK_NAMES);
    requireKnownOptions("disk", options.disk, DISK_NAMES);
    this.#disk = options.disk ?? FAST_DISK;
    this.#origins = originsOf(options.clockSeed);
    const latencies = this.#prng.fork(`network${options.latencies ?? ""}`);
    this.network = new Network(this.#agenda, options.network ?? FAST_NETWORK, latencies);
    this.#world = {
      agenda: this.#agenda,
      network: this.network,
      trace: this.trace,
      afterEvent: (host, event, request, outcome) => {
        if (request !== undefined)
          for (const one of this.#observers.onDiskOp) one.onDiskOp(host.name, request, outcome!);
        this.afterEvent(host, event, request);
      },
      crashesInEvent: (host) => this.crashesInEvent(host),
      exited: (host, exit) => options.onExit?.(host, exit),
    };
  }

  /** Virtual time, microseconds. */
  get now(): Micros {
    return this.#agenda.now;
  }
  /** Events that happened: those of actors, disks, and of the network between them. */
  get events(): number {
    return this.#agenda.happened;
  }
  /** @internal The time until the last event that a fault has delayed. */
  get delayLeft(): Millis {
    return Math.max(0, Math.ceil((this.#agenda.delayedUntil - this.now) / MICROS_PER_MILLI));
  }
  /** A 53-bit hash of everything that has happened. */
  get hash(): number {
    return this.trace.hash;
  }

  /** An independent random stream, derived from the seed and `label`. */
  fork(label: string): Prng {
    return this.#prng.fork(label);
  }

  /** Adds an observer. */
  hear(observer: HostObserver): void {
    addObserver(this.#observers, observer);
  }

  /** @internal `inspect` is called after each event of an actor, once its effects are applied. It must only read. */
  inspectWith(inspect: (host: SimHost, event: Traced) => void): void {
    this.#world.inspect = inspect;
  }

  /** Adds a host; call its `start` to boot it. Throws if the name is taken. */
  addHost(options: HostOptionsInput): SimHost {
    requireKnownOptions("addHost", options, {
      name: true,
      boot: true,
      listens: true,
      clock: true,
      disk: true,
      oneVolume: true,
      turn: true,
    });
    requireKnownOptions("disk", options.disk, DISK_NAMES);
    const { name } = options;
    invariant(!this.#hosts.has(name), "a host's name is its own");
    const prng = this.#prng.fork(`host ${name}`);
    const clock = options.clock ?? STEADY_CLOCK;
    const origins = options.clock === undefined ? this.#origins?.fork(name) : undefined;
    const host = new SimHost(this.#world, {
      name,
      number: this.#hosts.size,
      clock: new Clock(clock),
      originOf: origins && ((run) => drawOrigin(origins.fork(`run ${run}`))),
      timerSlack: clock.timerSlack,
      turn: options.turn ?? DEFAULT_TURN,
      listens: (options.listens ?? []) as readonly Listening[],
      boot: options.boot,
      observers: this.#observers,
      disk: (user) =>
        new Disk(this.#agenda, options.disk ?? this.#disk, prng.fork("disk"), user, options.oneVolume ?? false),
      prng,
    });
    this.#hosts.set(name, host);
    return host;
  }

  /** The host with this name. Throws a RangeError if there is none. */
  host(name: string): SimHost {
    const host = this.#hosts.get(name);
    if (host !== undefined) return host;
    throw new RangeError(escapeLine(`there is no ${name}; there are ${[...this.#hosts.keys()].join(", ")}`));
  }
  /** All hosts, in the order in which they were added. */
  hosts(): Iterable<SimHost> {
    return this.#hosts.values();
  }

  /** Runs `call` between events. */
  at(instant: Millis, call: () => void): void {
    this.schedule(instant * MICROS_PER_MILLI, call);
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
    requireKnownOptions("A simulator's run", limits, { until: true, events: true, when: true });
    const { when } = limits;
    const until = (limits.until ?? Infinity) * MICROS_PER_MILLI;
    let left = limits.events ?? Infinity;
    const agenda = this.#agenda;
    this.#runs++;
    const run = (): ReturnType<World["run"]> => {
      for (;;) {
        if (when !== undefined && isReached(when)) return "when";
        if (left-- <= 0) return "events";
        if (agenda.next > until) {
          if (agenda.next === Infinity && until === Infinity) return "quiet";
          agenda.idleUntil(until);
          return "time";
        }
        if (!agenda.step()) return "quiet";
      }
    };
    try {
      return withTripwires(run);
    } finally {
      this.#runs--;
    }
  }

  /** @internal False between two calls of `run`. */
  get isRunning(): boolean {
    return this.#runs > 0;
  }

  /** @internal */
  happen(_kind: number, _number: number, call: object | undefined): void {
    (call as () => void)();
  }

  protected hasHost(name: string): boolean {
    return this.#hosts.has(name);
  }
  protected schedule(at: Micros, call: () => void): void {
    this.#agenda.schedule(at, this, 0, 0, call);
  }
  /** Called after each event of a host's actor, and each operation of its disk. */
  protected afterEvent(_host: SimHost, _event: Traced, _request?: DiskRequest): void {}
  /** Whether the host crashes before the effects of its current event are applied. */
  protected crashesInEvent(_host: SimHost): boolean {
    return false;
  }
}

/** `host:port` as an address. */
export function address(text: string): Address {
  return text as Address;
}

function originsOf(clockSeed: number | undefined): Prng | undefined {
  if (clockSeed === undefined) return undefined;
  if (Number.isSafeInteger(clockSeed)) return new Prng(clockSeed);
  throw new TypeError(
    `clockSeed must be a safe integer, not ${typeof clockSeed === "number" ? clockSeed : typeof clockSeed}`,
  );
}

/** Refuses a promise, which would end a run before its first event. */
function isReached(when: () => boolean): boolean {
  const result = when();
  if (result && isThenable(result)) throw new TypeError('the limit "when" must be synchronous, and this one is async');
  return result;
}
