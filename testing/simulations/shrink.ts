/** The smaller variants of a failing simulation. None has the final `heal`. */
import type { Range } from "../../sim/base/random.ts";
import type { Fault } from "../../sim/faults/table.ts";
import { kindOf } from "../../sim/faults/table.ts";
import { FAST_DISK } from "../../sim/world/disk/disk.ts";
import { FAST_NETWORK } from "../../sim/world/network/network.ts";
import type { Simulation } from "./simulation.ts";

/** A removal shifts all later events, so the failure may need another seed. This many are tried. */
const OTHER_SEEDS = 100;
/** With each of those seeds, a long schedule first loses a whole part, or the runs would suffice for few removals. */
const PARTS_MAX = 8;

export function* withFewerFaults(simulation: Simulation): Generator<Simulation> {
  const { seed, faults } = simulation;
  for (let size = faults.length; size >= 1; size = Math.floor(size / 2)) yield* withoutEachPart(simulation, size);
  for (let size = Math.ceil(faults.length / PARTS_MAX); size >= 1; size = Math.floor(size / 2))
    for (let step = 1; step <= OTHER_SEEDS; step++) yield* withoutEachPart({ ...simulation, seed: seed + step }, size);
}

function* withoutEachPart(simulation: Simulation, size: number): Generator<Simulation> {
  const { faults } = simulation;
  for (let from = 0; from < faults.length; from += size) yield { ...simulation, faults: faults.toSpliced(from, size) };
}

/** With the same clocks on all hosts, a lower latency, or one simpler fault. */
export function* simplified(simulation: Simulation): Generator<Simulation> {
  const { clockSeed, ...sameClocks } = simulation;
  const { network, disk, faults } = simulation;
  if (clockSeed !== undefined) yield sameClocks;
  for (const latency of lowered(network.latency, FAST_NETWORK.latency))
    yield { ...simulation, network: { ...network, latency } };
  for (const sync of lowered(disk.sync, FAST_DISK.sync)) yield { ...simulation, disk: { ...disk, sync } };
  for (const [index, { when, fault }] of faults.entries())
    for (const simpler of kindOf(fault).simpler?.(fault) ?? [])
      yield { ...simulation, faults: faults.with(index, { when, fault: simpler as Fault }) };
}

function* lowered([least, most]: Range, fast: Range): Generator<Range> {
  const half = Math.floor(most / 2);
  if (most > fast[1]) yield fast;
  if (half > fast[1]) yield [least, half];
}
