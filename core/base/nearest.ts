/** Suggestions for a mistyped name. */
import { editDistance } from "./edit-distance.ts";

const SHOWN = 3;

/** The names most similar to `wanted`, best first. Empty if none is similar. */
export function nearest(wanted: string, names: readonly string[]): string[] {
  const near = names.map((name) => ({ name, distance: distanceOf(wanted, name) }));
  near.sort((a, b) => a.distance - b.distance);
  return near
    .filter(({ name, distance }) => distance <= Math.max(2, name.length / 3))
    .slice(0, SHOWN)
    .map(({ name }) => name);
}

/** The edit distance, or 1 if one word contains the other. */
function distanceOf(a: string, b: string): number {
  return a.length > 2 && (b.includes(a) || a.includes(b)) ? 1 : editDistance(a, b);
}
