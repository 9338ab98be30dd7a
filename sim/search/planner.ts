/**
 * Chooses where to place faults, among the points that runs pass. The caller supplies the points, adds the faults to
 * the schedule and runs it. See docs/internals/search.md.
 */
import type { Prng } from "../../core/base/prng.ts";
import type { Coverage } from "./coverage.ts";

export interface FaultPoint {
  /** The type of the point, without ids and numbers, so that a rare step counts as much as a thousand pings. */
  readonly kind: string;
  /** The names of the faults that can be placed there; the same for all points of a kind. Repeat one to make it likelier. */
  readonly faults: readonly string[];
}

export interface Placement<Schedule, Point> {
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

export class Planner<Schedule, Point extends FaultPoint> {
  readonly coverage: Coverage = {};
  readonly #prng: Prng;
  readonly #runs: Recorded<Schedule, Point>[] = [];
  readonly #common = new Set<string>();

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** Declares that every run passes this kind of point, for instance while it starts. All other kinds are rare. */
  markCommon(kind: string): void {
    this.#common.add(kind);
  }

  /** Records the points of a run, except those of kinds that an earlier run has passed. */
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

  /** Counts a fault that was injected at a point of a recorded run. */
  countTried(point: Point, fault: string): void {
    this.coverage[point.kind]![fault]!++;
  }

  /** A fault for a recorded run, which is then repeated. Undefined if no run has passed a point. */
  next(): Placement<Schedule, Point> | undefined {
    if (this.#runs.length === 0) return undefined;
    const { schedule, kinds } = this.#prng.chance(1, 3) ? this.#runs.at(-1)! : this.#runs[0]!;
    const point = this.#pick(this.#pick(kinds));
    return { schedule, point, fault: this.#pick(point.faults) };
  }

  #weightOf(kind: string): number {
    return this.#common.has(kind) ? 1 : RARE_WEIGHT;
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#prng.below(from.length)]!;
  }
}
