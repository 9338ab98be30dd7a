/** The interface of a kind of fault. Each kind is one file in kinds/; see docs/internals/extending.md. */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { Survival } from "../world/disk/file-image.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { SimHost } from "../world/host/host.ts";
import type { Network } from "../world/network/network.ts";
import type { HostOptionsInput } from "../world/world.ts";
import type { Schema } from "../base/schema.ts";
import type { When } from "./when.ts";
import { pick } from "../base/random.ts";

/** The operations that both the simulator and real processes offer to a fault. */
export interface AnyWorld {
  readonly network: Pick<Network, "block" | "unblock" | "impair" | "refuse" | "garble" | "cut" | "heal">;
  host(name: string): AnyHost;
  hosts(): Iterable<AnyHost>;
  /** Calls `end` after `delay`, unless all faults heal first. */
  after(delay: Millis, end: () => void): void;
  /** Schedules another fault. */
  arm(scheduled: Scheduled): void;
  /** Cancels the faults that wait for a trigger. */
  disarm(): void;
}
export interface AnyHost extends Pick<
  SimHost,
  "name" | "running" | "crash" | "startLater" | "pause" | "requestStop" | "pose" | "heal"
> {
  readonly disk: AnyDisk;
  /** The time until it restarts: 0 while it runs, Infinity if no restart is scheduled. Real hosts omit it. */
  readonly downFor?: Micros;
}
/** A disk that can be backed up. A copy is opaque: only the disk that made it can use it. */
export interface AnyDisk {
  copy(): ReadonlyMap<string, object>;
  replace(copy: ReadonlyMap<string, object>): void;
}

/** The operations that the simulator offers to a fault. */
export interface FaultWorld extends AnyWorld {
  readonly network: Network;
  host(name: string): SimHost;
  hosts(): Iterable<SimHost>;
  /** @internal */
  addHost(options: HostOptionsInput): SimHost;
  /** The hosts of the faults that a heal would end or cancel now. */
  healable(): readonly string[];
}

/** Lists the hosts, and the links as `from>to`, that a fault has affected so far. */
export type Effect = () => readonly string[];

/** The hosts and times from which random faults are chosen. */
export interface Stage {
  /** In order of id, observers last. */
  readonly servers: readonly string[];
  readonly voters: readonly string[];
  readonly clients: readonly string[];
  /** A time before the faults heal. Times are clustered, because overlapping faults find more bugs. */
  moment(prng: Prng): Millis;
}

export interface FaultRecord {
  readonly kind: string;
}

/**
 * What a fault does that Zab does not tolerate. `uptime`: the server may exit. `memory`: it may lose durable data.
 * `agreement`: its history may have an undetected gap. `truth`: messages are corrupted. Reports store these values.
 */
export type Waivable = "uptime" | "memory" | "agreement" | "truth";

type Slowed = "process" | "latency" | "bandwidth" | "connectivity";
/** The checkers read how long a fault slows something from its field `lasts`, and an added latency from `by`. */
type SlowedBy<F> = FaultRecord extends F
  ? Slowed
  : F extends { readonly lasts: Millis }
    ? Exclude<Slowed, F extends { readonly by: Millis } ? never : "latency">
    : never;

/** What checkers and real runs must know of a kind. They read these fields instead of listing kinds. */
export interface FaultTraits<F = FaultRecord> {
  /** What it acts on: only `servers`, the `processes` of servers and clients, or the `links` between any hosts. */
  readonly targets: "servers" | "processes" | "links";
  /**
   * What it slows while it lasts; time limits of the checkers grow accordingly. `process`: the host's events or timers.
   * `latency`: each message or disk operation. `bandwidth`: a link's throughput. `connectivity`: bytes do not pass.
   */
  readonly slows: "nothing" | SlowedBy<F>;
  /** The server's recovery may find corrupt or missing files. */
  readonly damagesDisk: boolean;
  /** It ends the process, which then starts again. */
  readonly restarts: boolean;
  /** It takes effect at some later disk operation or segment, so its end is unknown. */
  readonly isDeferred: boolean;
}

/** A randomly generated fault. Without `when`, the schedule picks a trigger. */
export interface Drawn<F extends FaultRecord> {
  readonly fault: F;
  readonly when?: When;
}

/** A fault of any kind, with its trigger. */
type Scheduled = Required<Drawn<FaultRecord>>;

export interface FaultKind<F extends FaultRecord> {
  readonly kind: F["kind"];
  /** One clause for the manual, which names the fields that need an explanation. */
  readonly about: string;
  readonly schema: Schema<F>;
  /** A valid record, which the tests inject. */
  readonly example: F;
  readonly traits: FaultTraits<F>;
  /** The guarantees that the fault suspends, given the rest of `schedule`. Undefined if Zab tolerates this kind. */
  readonly waives: ((fault: F, schedule: readonly Scheduled[]) => readonly Waivable[]) | undefined;
  /** How it is injected into real processes, such as "SIGKILL"; see {@link RealFaultKind}. */
  readonly real?: string;
  inject(this: void, world: FaultWorld, fault: F): void;
  /**
   * Starts to measure the fault's effect, just before `inject`, and must only read. It may report no effect only if the
   * run would be the same without the fault.
   */
  effect(this: void, world: FaultWorld, fault: F): Effect;
  /** One clause that says why a fault of this kind has had no effect. */
  readonly withoutEffect: string;
  /** One clause for a timeline: "server2 loses power". */
  format(this: void, fault: F, time: FormatTime): string;
  /** Generates faults for a random schedule. Absent: random schedules never have this kind. */
  draw?(prng: Prng, stage: Stage): readonly Drawn<F>[];
  /** Simpler variants for the shrinker to try, the simplest first. */
  simpler?(fault: F): Iterable<F>;
}

/** A kind that `replay --real` and `chaos` can inject into real processes. */
export interface RealFaultKind<F extends FaultRecord> extends Omit<FaultKind<F>, "inject"> {
  readonly real: string;
  inject(world: AnyWorld, fault: F): void;
}

/** Crashes a host. It restarts after `down` or at its scheduled restart (possibly never), whichever is later. */
export function restart(host: AnyHost, power: Survival | undefined, seed: number, down: Millis): void {
  const delay = Math.max(host.downFor ?? (host.running ? 0 : Infinity), down * MICROS_PER_MILLI);
  host.crash(power, new Prng(seed));
  if (delay !== Infinity) host.startLater(delay);
}

/** A duration: from well below the timeouts to well above them. */
export function drawDuration(prng: Prng): Millis {
  const scale = prng.below(3);
  return scale === 0 ? 10 + prng.below(200) : scale === 1 ? 100 + prng.below(1500) : 1000 + prng.below(6000);
}

/** A client or, if there is none, a server other than `than`. */
export function pickClient(prng: Prng, { servers, clients }: Stage, than: string = ""): string {
  return clients.length > 0 ? pick(prng, clients) : pickOther(prng, servers, than);
}

/** A host other than `than`, if there is one. */
export function pickOther(prng: Prng, from: readonly string[], than: string): string {
  const others = from.filter((name) => name !== than);
  return others.length === 0 ? than : pick(prng, others);
}

/** Formats a length of time, or a range of them, with its unit. */
export type FormatTime = (...range: readonly Millis[]) => string;

/** "120 ms", "5 to 20 ms". */
export const inMillis: FormatTime = (...range) => `${range.join(" to ")} ms`;

/** "for 120 ms", "until healed". */
export function formatDuration(lasts: Millis, time: FormatTime = inMillis): string {
  return lasts === Infinity ? "until healed" : `for ${time(lasts)}`;
}
