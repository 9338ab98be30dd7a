/**
 * Makes a failing scenario small enough to be read: fewer faults, requests, clients and servers, plainer surroundings,
 * sooner and at rounder instants. What fails at the end is what failed at the beginning, by the id of its invariant.
 */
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

export interface ShrinkOptions {
  readonly mutants?: ReadonlySet<MutantName>;
  /** Runs at most. With this bound alone the result is always the same. */
  readonly runs?: number;
  /** Asked before every run: the time is somebody else's to know. */
  readonly goOn?: () => boolean;
  /** Told of everything smaller that still fails. */
  readonly onFound?: (failure: Failure, runs: number) => void;
}

export interface Shrunk extends Failure {
  readonly runs: number;
  /** Of {@link SEEDS} other seeds, those with which it fails too. Few: it takes luck, and may pass after any change. */
  readonly seeds: number;
  /** Nothing that is tried makes it smaller any more. */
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

/** Undefined when the scenario does not fail. */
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
