/** Runs seeds on the worker pool and counts their outcomes in seed order, so that thread timing changes nothing. */
import type { Choices, Outcome } from "../../sim/explore/explore-seed.ts";
import type { Failure, Seeds } from "../../sim/explore/report.ts";
import type { Tally } from "../../sim/explore/tally.ts";
import { abortedOutcome } from "../../sim/explore/explore-seed.ts";
import { WorkerPool } from "../workers/pool.ts";
import type { SeedTask } from "./worker.ts";

export interface Plan {
  /** All that are to be done, those of earlier runs included; `count` is Infinity where time decides. */
  readonly seeds: Seeds;
  /** Milliseconds that are left. */
  readonly lasts: number;
  readonly keepGoing: boolean;
  readonly workers: number;
}

/** The scenario is that of the failing run; there is none if its worker hung. */
type OnFailure = (failure: Failure, scenario: Outcome["scenario"]) => void;

/** Thousands of times what a seed takes: beyond it, a handler is looping. */
const SEED_CPU_MS = 60_000;
/** Seeds queued per worker. */
const LOAD = 2;
/** How far the fastest may be ahead of a seed that takes long. */
const AHEAD_MAX = 5000;

export class Campaign {
  readonly #plan: Plan;
  readonly #tally: Tally;
  readonly #choices: Choices;
  readonly #pool: WorkerPool<SeedTask, Outcome>;
  readonly #onFailure: OnFailure;
  /** Done before their turn, by seed. */
  readonly #early: Map<number, Outcome> = new Map();
  readonly #began: number = performance.now();
  #handedOut: number;
  #running = 0;
  #stopping = false;
  #finish: () => void = () => {};

  /** `onFailure` gets the first failure of each kind, and the one that ends the campaign. */
  constructor(plan: Plan, choices: Choices, tally: Tally, onFailure: OnFailure) {
    this.#plan = plan;
    this.#tally = tally;
    this.#onFailure = onFailure;
    this.#handedOut = tally.count;
    this.#choices = choices;
    this.#pool = new WorkerPool(new URL("./worker.js", import.meta.url), {
      workers: plan.workers,
      cpuLimit: SEED_CPU_MS,
    });
  }

  /** Milliseconds of this run. */
  get lasted(): number {
    return performance.now() - this.#began;
  }
  /** Nothing of what was asked for is left to do. */
  get isFinished(): boolean {
    return this.#tally.count >= this.#plan.seeds.count || this.lasted >= this.#plan.lasts;
  }

  /** Resolves when it is over: finished, stopped, or ended by a failure. */
  async run(): Promise<void> {
    const over = new Promise<void>((resolve) => (this.#finish = resolve));
    this.#dispatch();
    await over;
    this.#pool.close();
  }

  /** Finishes the seeds that are under way. */
  stop(): void {
    this.#stopping = true;
    this.#dispatch();
  }

  #seedAt(index: number): number {
    const { first, every } = this.#plan.seeds;
    return first + index * every;
  }

  #dispatch(): void {
    while (this.#running < LOAD * Math.max(1, this.#plan.workers) && this.#hasMore()) {
      const seed = this.#seedAt(this.#handedOut++);
      this.#running++;
      void this.#pool
        .run([seed, this.#choices])
        .catch((error: unknown) => abortedOutcome(seed, String(error)))
        .then((outcome) => this.#take(outcome));
    }
    if (this.#running === 0) this.#finish();
  }

  #hasMore(): boolean {
    if (this.#stopping || this.#handedOut - this.#tally.count >= AHEAD_MAX) return false;
    return this.#handedOut < this.#plan.seeds.count && this.lasted < this.#plan.lasts;
  }

  #take(outcome: Outcome): void {
    this.#running--;
    this.#early.set(outcome.seed, outcome);
    for (;;) {
      const seed = this.#seedAt(this.#tally.count);
      const next = this.#early.get(seed);
      if (next === undefined) return this.#dispatch();
      this.#early.delete(seed);
      const failure = this.#tally.add(next);
      if (failure === undefined) continue;
      const isLast = !this.#plan.keepGoing || this.#tally.isFull;
      if (isLast || failure.times === 1) this.#onFailure(failure, next.scenario);
      // What others have found meanwhile belongs to seeds that come later.
      if (isLast) return this.#finish();
    }
  }
}
