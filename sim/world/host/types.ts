/** Types that a simulated host and the simulator (`World`) share. An actor is the process that a host runs. */
import type { Actor, Address, DiskOutcome, Port } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type { Clock } from "./clock.ts";
import type { Disk, DiskRequest, DiskUser } from "../disk/disk.ts";
import type { Agenda } from "../kernel/agenda.ts";
import type { Micros } from "../../base/time.ts";
import type { Observers } from "./observer.ts";
import type { SimHost } from "./host.ts";
import type { Network } from "../network/network.ts";
import type { Range } from "../../base/random.ts";
import type { Trace, Traced } from "../kernel/trace.ts";

/** How the last run of a host's actor ended. */
export type Exit =
  | { readonly kind: "halted"; readonly code: number; readonly reason: string }
  | { readonly kind: "threw"; readonly error: unknown }
  | { readonly kind: "crashed" };

/** An address that a host accepts connections on. */
export interface Listening {
  /** As `host:port`. */
  readonly address: Address;
  /** The kind of port, which the actor receives with each accepted connection. */
  readonly port: Port;
}

/** The parts of the world that a host uses. */
export interface HostWorld {
  readonly agenda: Agenda;
  readonly network: Network;
  readonly trace: Trace;
  /** After every event of a host's actor and every operation of its disk; the host may be crashed here. */
  afterEvent(host: SimHost, event: Traced, request?: DiskRequest, outcome?: DiskOutcome): void;
  /** Before the effects of an event are applied: true when the host is to crash with them dropped. */
  crashesInEvent(host: SimHost): boolean;
  exited(host: SimHost, exit: Exit): void;
}

export interface HostParts {
  readonly name: string;
  readonly number: number;
  readonly clock: Clock;
  readonly timerSlack: Micros;
  /** The time that a handler takes: the delay before a call or an overdue deadline runs. */
  readonly turn: Range;
  readonly listens: readonly Listening[];
  /** Creates the actor. `run` counts from 1. `alias`: a wrong server id to start with. */
  readonly boot: (seed: number, run: number, alias?: number) => Actor;
  readonly observers: Observers;
  /** Creates the disk, which reports to the host. */
  readonly disk: (user: DiskUser) => Disk;
  readonly prng: Prng;
}
