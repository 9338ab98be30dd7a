/** The value that `simulations` generates, and its options. */
import type { Millis } from "../../core/actor.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import type { DiskProfile } from "../../sim/world/disk/disk.ts";
import type { NetworkProfile } from "../../sim/world/network/network.ts";

/** Options of `simulations`. */
export interface SimulationsOptions {
  /** The names of the hosts that faults may strike, from 1 to 100. Add them all before the run. */
  readonly hosts: readonly string[];
  /**
   * Faults begin before this time, a whole number of milliseconds from 10 to 10,000,000. It also scales their
   * durations and the latencies, so choose about ten times your protocol's longest timeout.
   */
  readonly within: Millis;
}

/** The options of a `Simulator` for one run. It is plain data, which can be stored as JSON. */
export interface Simulation {
  /** Decides the seeds that `boot` receives, and each single latency. */
  readonly seed: number;
  /** Its latency is at most a fortieth of `within`, or 0.3 ms if that is more. An unanswered dial fails within a quarter of `within`. */
  readonly network: NetworkProfile;
  /** The disk of every host. A sync takes at most a fiftieth of `within`, or 0.4 ms if that is more. */
  readonly disk: DiskProfile;
  /** Decides the origin of `cx.now` at each start of each host. Shrinking removes it if the failure does not need it. */
  readonly clockSeed?: number;
  /** If there are any, the last one is a `heal` at `within`. Each crashed host restarts by 1.5 times `within`. */
  readonly faults: readonly ScheduledFault[];
}
