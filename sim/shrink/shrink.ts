import type { MutantName } from "../../core/mutants.ts";
import type { ScheduledFault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { largeRemovals } from "./coarse.ts";
import { dropFaults, dropSteps, fewerHosts, onlyStruck } from "./drop.ts";
import { plainClients, plainSettings, plainSurroundings, withoutClosingPhases } from "./plainer.ts";
import type { Failure } from "./search.ts";
import { isLarge, Search, SEEDS } from "./search.ts";
import { plainFaults, simplerFaults, simplerSteps } from "./simpler.ts";
import { sketches, varied } from "./vary.ts";
import { rounderInstants, sooner, untilFailure } from "./sooner.ts";

/** Options of {@link shrink}. */
export interface ShrinkOptions {
  /** The planted bugs that the scenario fails with. */
  readonly mutants?: ReadonlySet<MutantName>;
  /** The maximum number of runs. With only this limit, the result is deterministic. Default 10000. */
  readonly runs?: number;
  /** Called before every run; return false to stop, for example at a deadline. */
  readonly goOn?: () => boolean;
  /** Called with each smaller scenario that still fails. */
  readonly onFound?: (failure: Failure, runs: number) => void;
}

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
/** So many requests can be tried one by one in every round. */
const FEW_STEPS = 30;
/** Scenarios of a few of the requests and faults, per round. */
const SKETCHES = 10;
/** Other seeds for a candidate that removes something, and for one that only simplifies. */
const SEEDS_TO_REMOVE = 8;
const SEEDS_TO_SIMPLIFY = 2;
/** Attempts with something else for each thing that is left. */
const VARIATIONS = 20;

/**
 * Minimizes a failing scenario: fewer faults, requests, clients and servers, default settings, earlier times. The
 * result violates the same invariant. Returns undefined if the scenario does not fail.
 */
export function shrink(scenario: Scenario, options: ShrinkOptions = {}): Shrunk | undefined {
  const { runs = RUNS, goOn = () => true, onFound = () => {}, ...rest } = options;
  const search = Search.from(scenario, { ...rest, runs, goOn, onFound });
  if (search === undefined) return undefined;
  removeLargeParts(search);
  settle(search, () => reduce(search, 0));
  settle(search, () => {
    settle(search, () => reduce(search, SEEDS_TO_REMOVE));
    settle(search, () => simplify(search, SEEDS_TO_SIMPLIFY));
    search.descend((failure) => varied(failure, VARIATIONS));
  });
  search.rewrite(inOrder(search.best));
  const done = !search.over;
  return { ...search.best, runs: search.runs, done, seeds: search.failingSeeds(search.best, SEEDS) };
}

/** Removes what cannot have mattered: it came after the violation, or never happened. */
function cut(search: Search): void {
  search.pass(untilFailure);
  search.pass(onlyStruck);
  search.pass(withoutClosingPhases);
}

function removeLargeParts(search: Search): void {
  cut(search);
  for (let round = 0, idle = 0; idle < IDLE_ROUNDS && isLarge(search.best.size) && !search.over; round++) {
    const before = search.best;
    search.pass((failure) => (isLarge(failure.size) ? largeRemovals(failure, round) : []));
    search.pass((failure) => (isLarge(failure.size) ? sketches(failure, SKETCHES, round) : []));
    // With its own seed a scenario changes least. What has been tried on it before costs nothing.
    search.pass((failure) => (isLarge(failure.size) ? largeRemovals(failure, 0) : []));
    if (search.best.size.steps <= FEW_STEPS) {
      reduce(search, 0);
      search.pass(plainSurroundings);
    }
    idle = before === search.best ? idle + 1 : 0;
    cut(search);
  }
}

/** Faults as they struck. */
function inOrder({ scenario, struck }: Failure): Scenario {
  const at = ({ fault }: ScheduledFault): number => struck.get(fault) ?? Infinity;
  return { ...scenario, faults: scenario.faults.toSorted((a, b) => at(a) - at(b)) };
}

/** Until nothing helps. */
function settle(search: Search, pass: () => void): void {
  for (let before: Failure | undefined; before !== search.best && !search.over;) {
    before = search.best;
    pass();
  }
}

/** Less of everything. */
function reduce(search: Search, luck: number): void {
  cut(search);
  dropFaults(search, luck);
  dropSteps(search, luck);
  search.descend(fewerHosts, luck);
}

/** And what is left in plain words. */
function simplify(search: Search, luck: number): void {
  search.descend(plainSurroundings, luck);
  search.descend(plainFaults, luck);
  search.descend(plainSettings, luck);
  search.descend(plainClients, luck);
  search.descend(simplerFaults, luck);
  search.descend(simplerSteps, luck);
  search.descend(sooner, luck);
  search.descend(rounderInstants, luck);
}
