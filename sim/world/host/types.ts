/** Types shared by host.ts and simulator.ts. */
import type { Actor, Address, DiskOutcome, Port } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type { Clock } from "./clock.ts";
import type { Disk, DiskRequest, DiskUser } from "../disk/disk.ts";
import type { Agenda } from "../kernel/agenda.ts";
import type { Micros } from "../../base/time.ts";
import type { Listeners } from "./facts.ts";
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
  /** The kind of port that the actor is told. */
  readonly port: Port;
}

/** What a host wants from its world. */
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
  /** Between two events of the actor's own making (a deadline that has passed, a call): a handler takes time. */
  readonly turn: Range;
  readonly listens: readonly Listening[];
  /** A new run of the actor. `run` counts from 1. `alias`: the id of the server that it takes itself for. */
  readonly boot: (seed: number, run: number, alias?: number) => Actor;
  readonly listeners: Listeners;
  /** Host and disk know each other. */
  readonly disk: (user: DiskUser) => Disk;
  readonly prng: Prng;
}
