/**
 * Chooses where to place faults, among the points that runs pass. It knows nothing about what runs: the caller supplies the
 * points, adds the faults to the schedule and runs it. See docs/internals/search.md.
 */
import type { Prng } from "../../core/base/prng.ts";
import type { Coverage } from "./coverage.ts";

export interface FaultPoint {
  /** Without ids and numbers, so that a rare step counts as much as a thousand pings. */
  readonly kind: string;
  /** The names of the faults that can be placed there; the same for all points of a kind. Repeat one to make it likelier. */
  readonly faults: readonly string[];
}

export interface Placement<Schedule, Point> {
  /** The schedule of the run that passed the point. */
  readonly schedule: Schedule;
  readonly point: Point;
  readonly fault: string;
}

interface Recorded<Schedule, Point> {
  readonly schedule: Schedule;
  /** The points of each kind. A rare kind is listed several times. */
  readonly kinds: readonly (readonly Point[])[];
}

/** How much likelier than a common kind a rare one is chosen. */
const RARE_WEIGHT = 8;
/** About the weight of the points that one recovery passes. */
const RECOVERY_WEIGHT = 300;

export class Planner<Schedule, Point extends FaultPoint> {
  readonly coverage: Coverage = {};
  readonly #random: Prng;
  readonly #runs: Recorded<Schedule, Point>[] = [];
  readonly #common = new Set<string>();

  constructor(random: Prng) {
    this.#random = random;
  }

  /** Every run passes this kind, for instance while it starts. All other kinds are rare. */
  markCommon(kind: string): void {
    this.#common.add(kind);
  }

  /** Adds the points of a run. Those of a kind that an earlier run passed are not tried here again. */
  record(schedule: Schedule, points: Iterable<Point>): void {
    const byKind = new Map<string, Point[]>();
    for (const point of points) {
      const known = byKind.get(point.kind);
      if (known !== undefined) known.push(point);
      else if (point.faults.length > 0 && !Object.hasOwn(this.coverage, point.kind)) byKind.set(point.kind, [point]);
    }
    const kinds: Point[][] = [];
    for (const [kind, ofKind] of byKind) {
      for (let i = this.#weightOf(kind); i > 0; i--) kinds.push(ofKind);
      this.coverage[kind] = Object.fromEntries(ofKind[0]!.faults.map((fault) => [fault, 0]));
    }
    if (kinds.length > 0) this.#runs.push({ schedule, kinds });
  }

  /** Counts a fault that has struck, at a point of a recorded run. */
  countTried(point: Point, fault: string): void {
    this.coverage[point.kind]![fault]!++;
  }

  /** A fault for a recorded run, which is then repeated. Undefined if no run has passed a point. */
  next(): Placement<Schedule, Point> | undefined {
    if (this.#runs.length === 0) return undefined;
    const { schedule, kinds } = this.#random.chance(1, 3) ? this.#runs.at(-1)! : this.#runs[0]!;
    const point = this.#pick(this.#pick(kinds));
    return { schedule, point, fault: this.#pick(point.faults) };
  }

  /**
   * Places up to `count` faults while a run lasts, each in the recovery from the one before, which saves repeating the run
   * for each. The function takes every point as it is passed, and returns the fault that is to strike there, if any.
   */
  follow(count: number): (point: Point) => string | undefined {
    // With few faults to choose from, a run repeats them, as some bugs need.
    const allowed = new Map<string, boolean>();
    const isAllowed = (fault: string): boolean => {
      if (!allowed.has(fault)) allowed.set(fault, this.#random.chance(1, 2));
      return allowed.get(fault)!;
    };
    const passed = new Map<string, number>();
    let left = count;
    let distance = this.#random.below(RECOVERY_WEIGHT);
    return ({ kind, faults }) => {
      if (left === 0 || faults.length === 0) return undefined;
      const times = (passed.get(kind) ?? 0) + 1;
      passed.set(kind, times);
      distance -= this.#weightOf(kind) / times;
      if (distance > 0) return undefined;
      const choice = faults.filter(isAllowed);
      if (choice.length === 0) return undefined;
      left--;
      passed.clear();
      distance = this.#random.below(RECOVERY_WEIGHT);
      return this.#pick(choice);
    };
  }

  #weightOf(kind: string): number {
    return this.#common.has(kind) ? 1 : RARE_WEIGHT;
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#random.below(from.length)]!;
  }
}
