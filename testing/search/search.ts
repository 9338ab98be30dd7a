/**
 * Chooses the faults for each run of a test: a random schedule, a routine ("everyday") event such as a rolling restart,
 * or faults at fault points, which are places in a process such as a ZooKeeper request or a file write. The last run
 * repeats the first, to check that the test is deterministic.
 */
import { Prng } from "../../core/base/prng.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import type { Coverage } from "../../sim/search/coverage.ts";
import { OnlinePlanner } from "../../sim/search/online-planner.ts";
import type { Outcome, RunPlan } from "../run.ts";
import type { ProcessPoint, RunSearch } from "./schedule.ts";

/** What distinguishes a run from the others of its test. */
export type NextRun = Pick<RunPlan, "seed" | "search" | "faults" | "drawn" | "keepsContainers" | "earlierTcp">;

export interface SearchOptions {
  /** The first seed, the distance between two, and their number. */
  readonly first: number;
  readonly step: number;
  readonly count: number;
  readonly isGenerated: boolean;
  readonly isExhaustive: boolean;
  /** The test may depend on getting each of its seeds, so none is replaced by a repetition. */
  readonly needsEverySeed: boolean;
}

/** A test with fewer runs than this gets only random schedules, each decided by its seed alone. */
const PLANNED_FROM = 10;
/** The runs use these strategies round-robin. The first `points` run injects nothing and only records the points. */
const STRATEGIES = ["random", "points", "points", "everyday", "points", "random", "points", "points"] as const;
const ADVICE =
  "The code under test depends on something outside the seed, such as module state that outlives a run, so a failure may not replay. Start each process from a module to get fresh state.";

export class Search {
  readonly warnings: string[] = [];
  readonly #options: SearchOptions;
  readonly #planner: OnlinePlanner;
  #isComplete = false;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#planner = new OnlinePlanner(new Prng(options.first).fork("planner"));
  }

  get coverage(): Readonly<Coverage> {
    return this.#planner.coverage;
  }
  /** An exhaustive search has ended before its limit of runs. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Yields each run, and takes its outcome. */
  runs(): Generator<NextRun, void, Outcome> {
    return this.#options.isExhaustive ? this.#exhaustive() : this.#sample();
  }

  *#sample(): Generator<NextRun, void, Outcome> {
    const { first, step, count, isGenerated, needsEverySeed } = this.#options;
    const repeats = count >= PLANNED_FROM && !needsEverySeed;
    let firstHash: number | undefined;
    for (let i = 0; i < (repeats ? count - 1 : count); i++) {
      const { hash } = yield { seed: first + i * step, ...(isGenerated && { search: this.#searchForRun(i) }) };
      firstHash ??= hash;
    }
    if (repeats && (yield { seed: first }).hash !== firstHash)
      this.warnings.push(`Seed ${first} behaved differently when repeated. ${ADVICE}`);
  }

  #searchForRun(nth: number): RunSearch {
    const planner = this.#planner;
    const strategy = this.#options.count < PLANNED_FROM ? "random" : STRATEGIES[nth % STRATEGIES.length]!;
    if (strategy === "random") return { draws: "random", choose: planner.observe() };
    if (strategy === "everyday") return { draws: Math.floor(nth / STRATEGIES.length), choose: planner.observe() };
    return { draws: "nothing", choose: nth === 1 ? planner.observe() : planner.aim() };
  }

  *#exhaustive(): Generator<NextRun, void, Outcome> {
    const { first: seed, count } = this.#options;
    if (count === 0) return;
    const observe = this.#planner.observe();
    const placements: { readonly kind: string; readonly fault: string; readonly faults: ScheduledFault[] }[] = [];
    let late = 0;
    const choose: RunSearch["choose"] = (point: ProcessPoint, state) => {
      const isKnown = point.kind in this.coverage;
      if (state === "closed") late += isKnown ? 0 : 1;
      else
        for (const fault of new Set(point.faults))
          placements.push({ ...point, fault, faults: point.scheduleOf(fault) });
      return observe(point, state);
    };
    yield { seed, search: { draws: "nothing", isExhaustive: true, choose } };
    let missed = 0;
    for (const { kind, fault, faults } of placements.slice(0, count - 1)) {
      const { coverage } = yield { seed, faults, drawn: true };
      if (coverage.placed > 0) this.#planner.countTried(kind, fault);
      else missed++;
    }
    this.#isComplete = placements.length < count;
    const warn = (text: string): void => void this.warnings.push(text);
    if (missed > 0) warn(`Seed ${seed} missed ${missed} of its points when repeated. ${ADVICE}`);
    if (late > 0)
      warn(`${late} kinds of point come only after the fault period and were not tried. Raise faultPeriod.`);
    if (!this.#isComplete)
      warn(`The exhaustive search stopped after ${count} runs. It needs runs: ${placements.length + 1}.`);
  }
}
