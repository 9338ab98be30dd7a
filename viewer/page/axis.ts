/**
 * Maps time to horizontal position in the diagram of a run. A run has bursts of events within microseconds, between
 * idle seconds. So by default every instant with an event gets about the same room, and the events that caused a
 * violation (`cause: "step"`) get more.
 */
import type { Item } from "../recording.ts";
import { firstIndex } from "../recording.ts";

export interface Axis {
  readonly position: (time: number) => number;
  readonly time: (position: number) => number;
}

export const LINEAR: Axis = { position: (time) => time, time: (position) => position };

export function compressedAxis(items: readonly Item[], violationAt: number | undefined): Axis {
  const times = instantsOf(items, violationAt);
  if (times.length < 2) return LINEAR;
  const positions = new Float64Array(times.length);
  for (let i = 1; i < times.length; i++)
    positions[i] = positions[i - 1]! + 1 + Math.log2(1 + (times[i]! - times[i - 1]!) / 2000);
  const steps = items.filter(({ cause }) => cause === "step");
  const anchors = instantsOf(steps, violationAt).filter((time) => time <= (violationAt ?? -Infinity));
  if (anchors.length > 1) {
    // Evens out the stretches between causes: the square root shrinks busy ones and widens short ones. The last gets extra.
    const before = anchors.map((time) => interpolate(times, positions, time));
    const after = before.slice();
    for (let i = 1; i < after.length; i++)
      after[i] =
        after[i - 1]! + (i === after.length - 1 ? 30 : 8) + 4 * Math.sqrt(Math.min(150, before[i]! - before[i - 1]!));
    positions.set(positions.map((position) => interpolate(before, after, position)));
  }
  return {
    position: (time) => interpolate(times, positions, time),
    time: (position) => interpolate(positions, times, position),
  };
}

function instantsOf(items: readonly Item[], extra: number | undefined): Float64Array {
  const all = extra === undefined ? [] : [extra];
  for (const { at, end = at } of items) all.push(at, end);
  return new Float64Array(all).sort().filter((time, i, sorted) => time !== sorted[i - 1]);
}

/** Piecewise linear, with slope 1 beyond both ends. */
function interpolate(xs: Float64Array, ys: Float64Array, x: number): number {
  const i = firstIndex(xs, (each) => each > x);
  if (i === 0) return ys[0]! + x - xs[0]!;
  const slope = i === xs.length ? 1 : (ys[i]! - ys[i - 1]!) / (xs[i]! - xs[i - 1]!);
  return ys[i - 1]! + (x - xs[i - 1]!) * slope;
}
