import type { Prng } from "../../core/base/prng.ts";
import type { Range } from "../../sim/base/random.ts";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import { FAST_DISK } from "../../sim/world/disk/disk.ts";
import { FAST_NETWORK } from "../../sim/world/network/network.ts";
import { fractionOf } from "./distributions.ts";
import { drawFaults } from "./draw-faults.ts";
import type { Simulation, SimulationsOptions } from "./simulation.ts";

/** Its faults lack the final `heal`. */
export function drawSimulation(prng: Prng, options: SimulationsOptions): Simulation {
  const period: Micros = options.within * MICROS_PER_MILLI;
  return {
    seed: prng.next(),
    network: {
      ...FAST_NETWORK,
      latency: widened(FAST_NETWORK.latency, fractionOf(prng, period, [40, 40, 100, 400, 10_000])),
      connectTimeout: [Math.floor(period / 20), Math.floor(period / 4)],
    },
    disk: {
      ...FAST_DISK,
      sync: widened(FAST_DISK.sync, fractionOf(prng, period, [50, 100, 400, 10_000])),
      // JSON has no Infinity.
      capacity: Number.MAX_SAFE_INTEGER,
    },
    clockSeed: prng.next(),
    faults: drawFaults(prng, options),
  };
}

function widened([least, most]: Range, to: Micros): Range {
  return [least, Math.max(most, to)];
}
