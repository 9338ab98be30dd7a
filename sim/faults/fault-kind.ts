/**
 * What a kind of fault is: a plain record, how it is read from a file, what it does to a world, how it is told, and how
 * schedules of it are drawn. Each kind is one file of this folder and one row of table.ts; nothing else in the world
 * goes wrong by itself.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { Survival } from "../world/disk/file-image.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { SimHost } from "../world/host/host.ts";
import type { Network } from "../world/network/network.ts";
import type { Schema } from "../base/schema.ts";
import type { ScheduledFault } from "./table.ts";
import type { When } from "./when.ts";
import { pick } from "../base/random.ts";

/** What a fault can reach in a world that is made of real processes too. */
export interface AnyWorld {
  readonly network: Pick<Network, "block" | "unblock" | "impair" | "refuse" | "garble" | "cut" | "heal">;
  host(name: string): AnyHost;
  hosts(): Iterable<AnyHost>;
  /** Ends what lasts. Never happens when the world is healed before; with Infinity it lasts until then. */
  after(delay: Millis, end: () => void): void;
  /** Has another fault happen when it says. */
  arm(scheduled: ScheduledFault): void;
  /** What waits for a protocol point strikes no more. */
  disarm(): void;
}
export interface AnyHost extends Pick<
  SimHost,
  "name" | "running" | "crash" | "startLater" | "pause" | "requestStop" | "pose" | "heal"
> {
  readonly disk: AnyDisk;
  /** Until it starts again: 0 while it runs, Infinity if nobody will start it. Real hosts that are down do not say. */
  readonly downFor?: Micros;
}
/** What a copy consists of is known to its own world. */
export interface AnyDisk {
  copy(): ReadonlyMap<string, object>;
  replace(copy: ReadonlyMap<string, object>): void;
}

/** What it can reach of the simulator. */
export interface FaultWorld extends AnyWorld {
  host(name: string): SimHost;
  hosts(): Iterable<SimHost>;
}

/** Whom a schedule is drawn for. */
export interface Stage {
  /** In order of id, observers last. */
  readonly servers: readonly string[];
  readonly voters: readonly string[];
  readonly clients: readonly string[];
  /** A moment before the calm, near those of other faults: what happens together breaks things. */
  moment(prng: Prng): Millis;
}

export interface FaultRecord {
  readonly kind: string;
}

/**
 * `uptime`: the server may end by itself, and is started again. `memory`: it may have forgotten what was on its disk.
 * `agreement`: it may lack something in the middle and not know. `truth`: what it hears may be wrong.
 */
export type Cost = "uptime" | "memory" | "agreement" | "truth";

/** A fault that is drawn; without `when` it strikes at a moment or a protocol point of the drawer's choice. */
export interface Drawn<F extends FaultRecord> {
  readonly fault: F;
  readonly when?: When;
}

export interface FaultKind<F extends FaultRecord> {
  readonly kind: F["kind"];
  /** What goes wrong, for people who choose: a clause without a subject. */
  readonly about: string;
  readonly schema: Schema<F>;
  /** Shown to people, and tried by tests. */
  readonly example: F;
  /** What cannot be asked of an ensemble any more that it strikes, with the rest of its schedule. Absent: nothing. */
  costs?(fault: F, schedule: readonly ScheduledFault[]): readonly Cost[];
  /** By what it happens to real processes; see {@link RealFaultKind}. */
  readonly real?: string;
  /** Hosts that it names. */
  hostsOf(fault: F): readonly string[];
  strike(world: FaultWorld, fault: F): void;
  /** One clause of a story: "server2 loses power". */
  tell(fault: F): string;
  /** Absent: drawn schedules have none. Several faults may belong together. */
  draw?(prng: Prng, stage: Stage): readonly Drawn<FaultRecord>[];
  /** Milder or plainer faults of this kind that may still show the same failure, the plainest first. */
  simpler?(fault: F): Iterable<F>;
}

/** One that `vivarium replay --real` does to real processes. */
export interface RealFaultKind<F extends FaultRecord> extends Omit<FaultKind<F>, "strike"> {
  readonly real: string;
  strike(world: AnyWorld, fault: F): void;
}

/**
 * A host dies, and is started again if it was running, or going to: when everything that keeps it down is over. Without
 * `power` its machine goes on.
 */
export function restart(host: AnyHost, power: Survival | undefined, seed: number, down: Millis): void {
  const delay = Math.max(host.downFor ?? (host.running ? 0 : Infinity), down * MICROS_PER_MILLI);
  host.crash(power, new Prng(seed));
  if (delay !== Infinity) host.startLater(delay);
}

/** How long something lasts: often a moment, sometimes longer than anybody waits. */
export function drawDuration(prng: Prng): Millis {
  const scale = prng.below(3);
  return scale === 0 ? 10 + prng.below(200) : scale === 1 ? 100 + prng.below(1500) : 1000 + prng.below(6000);
}

/** Where there are none, a server other than `than`. */
export function pickClient(prng: Prng, { servers, clients }: Stage, than: string = ""): string {
  return clients.length > 0 ? pick(prng, clients) : pickOther(prng, servers, than);
}

/** Anybody else. */
export function pickOther(prng: Prng, from: readonly string[], than: string): string {
  const others = from.filter((name) => name !== than);
  return others.length === 0 ? than : pick(prng, others);
}

/** For people: "for 120 ms", "until healed". */
export function formatDuration(lasts: Millis): string {
  return lasts === Infinity ? "until healed" : `for ${lasts} ms`;
}
