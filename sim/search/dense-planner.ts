/**
 * Places many faults while one run lasts, at an even pace, with each kind of point about equally likely. It knows only
 * this run, so the run depends on its seed alone. See docs/internals/search.md.
 */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import type { Coverage } from "./coverage.ts";
import type { FaultPoint } from "./planner.ts";

export interface Pace {
  /** About how many faults to place. */
  readonly faults: number;
  readonly from: Millis;
  readonly until: Millis;
}

/** The run may be this many faults ahead of its pace, so that a fault can hit the recovery from the one before. */
const LEAD_MAX = 2.5;
/** The chance of a fault at a new kind of point, when the run is one fault short of its greatest lead. */
const BASE_CHANCE = 1 / 300;
const TWO_32 = 2 ** 32;

export class DensePlanner {
  readonly coverage: Coverage = {};
  readonly #prng: Prng;
  readonly #pace: Pace;
  readonly #passed = new Map<string, number>();
  /** As in swarm testing, each run has only some of the faults, so that they recur. */
  readonly #faults: readonly string[];
  readonly #untried: Readonly<Record<string, number>>;
  #placed = 0;

  constructor(prng: Prng, pace: Pace, faults: readonly string[]) {
    this.#prng = prng;
    this.#pace = pace;
    const chosen = new Set([...new Set(faults)].filter(() => prng.chance(1, 2)));
    this.#faults = chosen.size === 0 ? faults : faults.filter((fault) => chosen.has(fault));
    this.#untried = Object.fromEntries(faults.map((fault) => [fault, 0]));
  }

  /** Call it at every point. Returns the fault to inject there, if any. */
  choose({ kind }: FaultPoint, at: Millis): string | undefined {
    const { faults, from, until } = this.#pace;
    if (this.#faults.length === 0 || from >= until) return undefined;
    const times = (this.#passed.get(kind) ?? 0) + 1;
    this.#passed.set(kind, times);
    if (times === 1) this.coverage[kind] = { ...this.#untried };
    const room = (faults * (at - from)) / (until - from) - this.#placed + LEAD_MAX;
    // A kind that occurs a hundred times as often has a hundredth of the chance each time.
    if (at < from || room <= 0 || this.#prng.next() >= (TWO_32 * BASE_CHANCE * room * room) / times) return undefined;
    const fault = pick(this.#prng, this.#faults);
    this.#placed++;
    this.coverage[kind]![fault]!++;
    return fault;
  }
}
