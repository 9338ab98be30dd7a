/**
 * A campaign of `vivarium explore`: runs one simulation for each seed on a pool of processes, and counts the
 * outcomes in seed order, so that their timing changes nothing.
 */
import type { Choices } from "../../sim/explore/choices.ts";
import type { Outcome } from "../../sim/explore/explore-seed.ts";
import type { Failure, Seeds } from "../../sim/explore/report.ts";
import type { Tally } from "../../sim/explore/tally.ts";
import { abortedOutcome } from "../../sim/explore/explore-seed.ts";
import { WorkerPool } from "../workers/pool.ts";
import type { SeedTask } from "./worker.ts";
import { programFile } from "../../real/program.ts";

export interface Plan {
  /** All seeds, including those done before a resume. `count` is Infinity if the campaign has a time limit instead. */
  readonly seeds: Seeds;
  /** Milliseconds that are left. */
  readonly lasts: number;
  readonly keepGoing: boolean;
  readonly workers: number;
  /** The CPU time after which one run counts as hung. */
  readonly hangSeconds: number;
}

/** `scenario` is the failing run's input; undefined if it hung or ended its worker. */
type OnFailure = (failure: Failure, scenario: Outcome["scenario"]) => void;

const QUEUED_PER_WORKER = 2;
/** How many seeds the workers may run ahead of one slow seed. */
const AHEAD_MAX = 5000;

export class Campaign {
  readonly #plan: Plan;
  readonly #tally: Tally;
  readonly #choices: Choices;
  readonly #pool: WorkerPool<SeedTask, Outcome>;
  readonly #onFailure: OnFailure;
  /** Outcomes that arrived before those of earlier seeds, keyed by seed. */
  readonly #outOfOrder: Map<number, Outcome> = new Map();
  readonly #began: number = performance.now();
  #dispatched: number;
  #running = 0;
  #stopping = false;
  #finish: () => void = () => {};

  /** `onFailure` gets the first failure of each kind, and the one that ends the campaign. */
  constructor(plan: Plan, choices: Choices, tally: Tally, onFailure: OnFailure) {
    this.#plan = plan;
    this.#tally = tally;
    this.#onFailure = onFailure;
    this.#dispatched = tally.count;
    this.#choices = choices;
    this.#pool = new WorkerPool(programFile("cli/explore/worker"), {
      workers: plan.workers,
      hangSeconds: plan.hangSeconds,
    });
  }

  /** Milliseconds since this process started or resumed the campaign. */
  get lasted(): number {
    return performance.now() - this.#began;
  }
  /** All seeds have run, or the time limit has passed. */
  get isFinished(): boolean {
    return this.#tally.count >= this.#plan.seeds.count || this.lasted >= this.#plan.lasts;
  }

  /** Resolves when the campaign has finished, was stopped, or was ended by a failure. */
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
    while (this.#running < QUEUED_PER_WORKER * Math.max(1, this.#plan.workers) && this.#hasMore()) {
      const seed = this.#seedAt(this.#dispatched++);
      this.#running++;
      void this.#pool
        .run([seed, this.#choices])
        .catch((error: Error) => abortedOutcome(seed, error.message))
        .then((outcome) => this.#onOutcome(outcome));
    }
    if (this.#running === 0) this.#finish();
  }

  #hasMore(): boolean {
    if (this.#stopping || this.#dispatched - this.#tally.count >= AHEAD_MAX) return false;
    return this.#dispatched < this.#plan.seeds.count && this.lasted < this.#plan.lasts;
  }

  #onOutcome(outcome: Outcome): void {
    this.#running--;
    this.#outOfOrder.set(outcome.seed, outcome);
    for (;;) {
      const seed = this.#seedAt(this.#tally.count);
      const next = this.#outOfOrder.get(seed);
      if (next === undefined) return this.#dispatch();
      this.#outOfOrder.delete(seed);
      const failure = this.#tally.add(next);
      if (failure === undefined) continue;
      const isLast = !this.#plan.keepGoing || this.#tally.isFull;
      if (isLast || failure.times === 1) this.#onFailure(failure, next.scenario);
      // Discard the outcomes that other workers have delivered meanwhile: they belong to later seeds.
      if (isLast) return this.#finish();
    }
  }
}
