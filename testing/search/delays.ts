/**
 * Places random short delays at fault points, for the races that no run shows (see races.ts):
 * those that need several delays, a timer, or the recovery from a fault.
 */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../../sim/base/random.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import type { Coverage } from "../../sim/search/coverage.ts";
import type { RunState } from "../../sim/search/online-planner.ts";
import { longestDelayAt } from "../faults/point-faults.ts";
import type { ProcessPoint } from "../faults/run-search.ts";

/** Returns the faults to inject at a point, if any. */
export type Delayer = (point: ProcessPoint, state: RunState) => readonly ScheduledFault[];

const DELAYS_MAX = 24;
/** A process that acts on what it has read is the most likely to be wrong after a delay. */
const WEIGHTS: Readonly<Partial<Record<ProcessPoint["type"], number>>> = { read: 4, written: 2, event: 2, arrival: 2 };
const weightOf = ({ type }: Pick<ProcessPoint, "type">): number => WEIGHTS[type] ?? 1;

export class Delays {
  /** How often each kind of point was delayed. */
  readonly coverage: Coverage = Object.create(null) as Coverage;
  readonly #prng: Prng;
  /** `passes`: the most times that one run passed the kind of point before any fault. */
  readonly #kinds = new Map<string, { readonly type: ProcessPoint["type"]; passes: number }>();

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  get hasPoints(): boolean {
    return this.#kinds.size > 0;
  }
  countTried(kind: string): void {
    (this.coverage[kind] ??= { delay: 0 })["delay"]!++;
  }

  /** For a run without delays: only learns its points. */
  observe(): Delayer {
    return this.#delayer(() => false);
  }

  /** A few delays anywhere. A loop's many passes share the chance of its kind, and untried kinds are preferred. */
  scattered(): Delayer {
    const count = 2 + this.#prng.below(4);
    const shareOf = (kind: string): number =>
      weightOf(this.#kinds.get(kind)!) * (this.coverage[kind]!["delay"] === 0 ? 4 : 1);
    const total = [...this.#kinds].reduce((sum, [kind, { passes }]) => sum + (passes > 0 ? shareOf(kind) : 0), 1);
    return this.#delayer(
      ({ kind }) => this.#prng.below(total * Math.max(1, this.#kinds.get(kind)!.passes)) < count * shareOf(kind),
    );
  }

  /**
   * Delays one process in the recovery from other faults: one that `mayBeSlow` accepts. Prefers the first calls of a
   * session, and those shortly before another session expires.
   */
  afterFaults(mayBeSlow: (process: string) => boolean = () => true): Delayer {
    const sinceSession = new Map<string, number>();
    let slow: string | undefined;
    return this.#delayer((point, state) => {
      const { process, type } = point;
      if (state === "fresh" || process !== (slow ?? process) || !mayBeSlow(process)) return false;
      const calls = type === "connected" ? 0 : (sinceSession.get(process) ?? Infinity) + (type === "request" ? 1 : 0);
      sinceSession.set(process, calls);
      const weight = weightOf(point);
      // The delay must span the expiry, so it is kept for a reply.
      const isDue =
        untilExpiries(point).length > 0
          ? this.#prng.chance(weight * weight, 20)
          : this.#prng.chance(weight, calls <= 3 ? 10 : 40);
      if (isDue) slow = process;
      return isDue;
    });
  }

  #delayer(isDue: (point: ProcessPoint, state: RunState) => boolean): Delayer {
    const passed = new Map<string, number>();
    let left = DELAYS_MAX;
    return (point, state) => {
      const { kind, type, delays } = point;
      if (state === "closed" || delays.length === 0) return [];
      this.coverage[kind] ??= { delay: 0 };
      if (!this.#kinds.has(kind)) this.#kinds.set(kind, { type, passes: 0 });
      const known = this.#kinds.get(kind)!;
      passed.set(kind, (passed.get(kind) ?? 0) + 1);
      if (state === "fresh") known.passes = Math.max(known.passes, passed.get(kind)!);
      if (left === 0 || !isDue(point, state)) return [];
      left--;
      this.countTried(kind);
      return point.scheduleOf(pick(this.#prng, delays), this.#drawLength(point));
    };
  }

  #drawLength(point: ProcessPoint): Millis {
    const prng = this.#prng;
    const longest = longestDelayAt(point);
    const expiries = untilExpiries(point);
    // Other processes need time to react to the expiry.
    if (expiries.length > 0) return Math.min(longest, pick(prng, expiries) + prng.below(Math.ceil(longest / 2)));
    if (prng.chance(1, 2)) return longest;
    // Each power of two is about as likely.
    return 1 + prng.below(Math.max(1, longest >> prng.below(Math.max(1, 29 - Math.clz32(longest)))));
  }
}

/** The times until the expiries that a delay at the point can span. */
function untilExpiries(point: ProcessPoint): Millis[] {
  const lengths = point.expiries().map((at) => at - point.at);
  return lengths.filter((length) => length > 0 && length <= longestDelayAt(point));
}
