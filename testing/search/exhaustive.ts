/**
 * The faults of an exhaustive search, in the order of their runs: each fault at each point of a run without faults, the
 * races of that run, and then the faults at the points that the code passes only while it recovers from one of those.
 */
import type { ScheduledFault } from "../../sim/faults/table.ts";
import type { Race } from "./races.ts";
import type { ProcessPoint } from "../faults/run-search.ts";

export interface Placement {
  /** The schedule of the run: the faults that lead to the point, and then the new one. */
  readonly faults: readonly ScheduledFault[];
  /** The kind of the point. */
  readonly kind: string;
  /** The name of the new fault, or undefined for the delay of a race. */
  readonly name: string | undefined;
  /** The number of points at which faults strike. */
  readonly depth: number;
}

/** A fault, one in the recovery from it, and one in the recovery from that. */
export const DEPTH_MAX = 3;

const requestOf = (kind: string): string => kind.replace(": reply to ", ": ");

export class Placements {
  readonly queue: Placement[] = [];
  /** The number of placements that need no other fault and are no race. */
  readonly singleFaults: number;
  /** The kinds of point that come only after `DEPTH_MAX` faults. */
  readonly tooDeep: Set<string> = new Set();
  /** The kinds of point that the run without faults passes. */
  readonly #usual: ReadonlySet<string>;
  readonly #struck = new Set<string>();
  readonly #queued = new Set<string>();

  constructor(points: readonly ProcessPoint[], races: readonly Race[]) {
    this.#usual = new Set(points.map(({ kind }) => kind));
    for (const point of points) for (const name of new Set(point.faults)) this.#add(point, name);
    this.singleFaults = this.queue.length;
    for (const { point, schedule } of races)
      this.queue.push({ faults: schedule(), kind: point.kind, name: undefined, depth: 1 });
  }

  /** A new kind of point, or the retry of a request that was lost. A ping is left out, because any wait causes one. */
  isOfRecovery({ kind, type }: ProcessPoint, after: Placement): boolean {
    const isRetry = after.name?.startsWith("lost-") === true && requestOf(kind) === requestOf(after.kind);
    return isRetry || (type !== "idle" && !this.#usual.has(kind));
  }

  /**
   * Queues the faults for a point of a recovery. The same request can have another meaning after another fault, so each
   * kind of point is struck once for each name of a fault that leads to it.
   */
  addRecovery(point: ProcessPoint, after: Placement): void {
    for (const name of new Set(point.faults)) {
      const key = `${after.name} ${point.kind} ${name}`;
      if (this.#queued.has(key)) continue;
      if (after.depth < DEPTH_MAX) {
        this.#queued.add(key);
        this.#add(point, name, after);
      } else if (!this.#struck.has(point.kind)) this.tooDeep.add(point.kind);
    }
  }

  #add(point: ProcessPoint, name: string, after?: Placement): void {
    const faults = [...(after?.faults ?? []), ...point.scheduleOf(name)];
    this.#struck.add(point.kind);
    this.queue.push({ faults, kind: point.kind, name, depth: (after?.depth ?? 0) + 1 });
  }
}
