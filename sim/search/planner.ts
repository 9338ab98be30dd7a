/**
 * Chooses where to place the next fault, among the points that earlier runs passed. It knows nothing about what runs: the
 * caller supplies the points, adds the fault to the schedule and runs it. See docs/internals/search.md.
 */
import type { Prng } from "../../core/base/prng.ts";
import type { Coverage } from "./coverage.ts";

export interface FaultPoint {
  /** Without ids and numbers, so that a rare step counts as much as a thousand pings. */
  readonly kind: string;
  /** The names of the faults that can be placed there. The same for all points of a kind. */
  readonly faults: readonly string[];
}

export interface Placement<Schedule, Point> {
  /** The schedule of the run that passed the point. */
  readonly schedule: Schedule;
  readonly point: Point;
  readonly fault: string;
  /** How many faults are placed once this one is. */
  readonly depth: number;
}

interface Recorded<Schedule, Point> {
  readonly schedule: Schedule;
  readonly depth: number;
  /** The points of each kind. A kind that no earlier run passed is listed several times. */
  readonly kinds: readonly (readonly Point[])[];
}

export const DEPTH_MAX = 4;
const NEW_KIND_WEIGHT = 4;
/** The least tried of so many random pairs of kind and fault is placed. */
const CANDIDATES = 3;

export class Planner<Schedule, Point extends FaultPoint> {
  /** How often each fault has struck at each kind of point. */
  readonly coverage: Coverage = {};
  readonly #random: Prng;
  readonly #runs: Recorded<Schedule, Point>[] = [];

  constructor(random: Prng) {
    this.#random = random;
  }

  /**
   * Adds the points of a run. For a derived run, `placed` is its placement, which has struck, and `points` are those
   * after it.
   */
  record(schedule: Schedule, points: Iterable<Point>, placed?: Placement<Schedule, Point>): void {
    if (placed !== undefined) this.coverage[placed.point.kind]![placed.fault]!++;
    const byKind = new Map<string, Point[]>();
    for (const point of points) {
      const known = byKind.get(point.kind);
      if (known !== undefined) known.push(point);
      else if (point.faults.length > 0) byKind.set(point.kind, [point]);
    }
    const kinds: Point[][] = [];
    for (const [kind, ofKind] of byKind) {
      for (let i = Object.hasOwn(this.coverage, kind) ? 1 : NEW_KIND_WEIGHT; i > 0; i--) kinds.push(ofKind);
      this.coverage[kind] ??= Object.fromEntries(ofKind[0]!.faults.map((fault) => [fault, 0]));
    }
    const depth = placed?.depth ?? 0;
    if (kinds.length > 0 && depth < DEPTH_MAX) this.#runs.push({ schedule, depth, kinds });
  }

  /** Undefined if no run has passed a point. */
  next(): Placement<Schedule, Point> | undefined {
    if (this.#runs.length === 0) return undefined;
    // Half of the faults go into the recovery from the latest one.
    const { schedule, depth, kinds } = this.#random.chance(1, 2) ? this.#runs.at(-1)! : this.#runs[0]!;
    const candidates = Array.from({ length: CANDIDATES }, () => {
      const point = this.#pick(this.#pick(kinds));
      const fault = this.#pick(point.faults);
      return { point, fault, tried: this.coverage[point.kind]![fault]! };
    });
    const { point, fault } = candidates.reduce((least, one) => (one.tried < least.tried ? one : least));
    return { schedule, point, fault, depth: depth + 1 };
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#random.below(from.length)]!;
  }
}
