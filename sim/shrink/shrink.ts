import type { ScheduledFault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { largeRemovals } from "./coarse.ts";
import { dropFaults, dropSteps, fewerHosts, onlyStruck } from "./drop.ts";
import { defaultClients, defaultSettings, defaultEnvironment, withoutClosingPhases } from "./defaults.ts";
import type { Failure, ShrinkOptions } from "./search.ts";
import { isLarge, Search, SEEDS } from "./search.ts";
import { commonFaults, simplerFaults, simplerSteps } from "./simpler.ts";
import { sketches, varied } from "./vary.ts";
import { rounderInstants, sooner, untilFailure } from "./sooner.ts";

/** The result of {@link shrink}. */
export interface Shrunk extends Failure {
  /** The number of runs used. */
  readonly runs: number;
  /** With how many of a sample of other seeds it also fails. If few, it depends on timing and is fragile. */
  readonly seeds: number;
  /** True if no further reduction works; false if a limit ended the search. */
  readonly done: boolean;
}

const RUNS = 10_000;
/** Rounds of large removals that may pass without a success. */
const IDLE_ROUNDS = 20;
/** Up to this many requests are tried one by one in every round. */
const FEW_STEPS = 30;
/** The number of tiny random scenarios (sketches) that each round builds from the failing one's steps and faults. */
const SKETCHES = 10;
/** Other seeds for a candidate that removes something, and for one that only simplifies. */
const SEEDS_TO_REMOVE = 8;
const SEEDS_TO_SIMPLIFY = 2;
/** The number of random variations for each remaining step or fault. */
const VARIATIONS = 20;

/** api/functions.ts describes it. */
export function shrink(scenario: Scenario, options: ShrinkOptions = {}): Shrunk | undefined {
  const search = Search.from(scenario, { ...options, runs: options.runs ?? RUNS });
  if (search === undefined) return undefined;
  const found = search.best;
  removeLargeParts(search);
  search.repeat(() => reduce(search, 0));
  search.repeat(() => {
    search.repeat(() => reduce(search, SEEDS_TO_REMOVE));
    search.repeat(() => simplify(search, SEEDS_TO_SIMPLIFY));
    search.descend((failure) => varied(failure, VARIATIONS));
  });
  // The description was that of the larger scenario.
  search.rewrite({ ...inOrder(search.best), ...(search.best !== found && { about: "" }) });
  const done = !search.over;
  return { ...search.best, runs: search.runs, done, seeds: search.failingSeeds(search.best, SEEDS) };
}

/** Removes what cannot have caused the violation: it came later, or never happened. */
function dropIrrelevant(search: Search): void {
  search.pass(untilFailure);
  search.pass(onlyStruck);
  search.pass(withoutClosingPhases);
}

function removeLargeParts(search: Search): void {
  dropIrrelevant(search);
  for (let round = 0, idle = 0; idle < IDLE_ROUNDS && isLarge(search.best.size) && !search.over; round++) {
    const before = search.best;
    search.pass((failure) => (isLarge(failure.size) ? largeRemovals(failure, round) : []));
    search.pass((failure) => (isLarge(failure.size) ? sketches(failure, SKETCHES, round) : []));
    // Round 0 keeps the seed, which changes the run least. Candidates that were already tried are skipped.
    search.pass((failure) => (isLarge(failure.size) ? largeRemovals(failure, 0) : []));
    if (search.best.size.steps <= FEW_STEPS) {
      reduce(search, 0);
      search.pass(defaultEnvironment);
    }
    idle = before === search.best ? idle + 1 : 0;
    dropIrrelevant(search);
  }
}

/** Sorts the faults by the time at which they were injected (`struck`). */
function inOrder({ scenario, struck }: Failure): Scenario {
  const at = ({ fault }: ScheduledFault): number => struck.get(fault) ?? Infinity;
  return { ...scenario, faults: scenario.faults.toSorted((a, b) => at(a) - at(b)) };
}

/** Removes faults, steps and hosts. */
function reduce(search: Search, extraSeeds: number): void {
  dropIrrelevant(search);
  dropFaults(search, extraSeeds);
  dropSteps(search, extraSeeds);
  search.descend(fewerHosts, extraSeeds);
}

/** Simplifies what remains. */
function simplify(search: Search, extraSeeds: number): void {
  for (const propose of [defaultEnvironment, commonFaults, defaultSettings, defaultClients])
    search.descend(propose, extraSeeds);
  for (const propose of [simplerFaults, simplerSteps, sooner, rounderInstants]) search.descend(propose, extraSeeds);
}
