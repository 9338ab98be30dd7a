/**
 * Holds the smallest failing scenario so far, and tries smaller candidates. A candidate is accepted if it violates the
 * same invariant. Any change shifts all later latencies, so a candidate that passes may be retried with other seeds.
 * A candidate must also keep the cause: it passes without its faults, if the original does.
 * Trials take shortcuts, so a failure is confirmed by a full run of the saved file.
 */
import type { Millis } from "../../core/actor.ts";
import type { MutantName } from "../../core/mutants.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Fault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { problemsOf } from "../scenario/validate.ts";
import { readScenario, writeScenario } from "../scenario/file.ts";
import { ScenarioError } from "../scenario/scenario.ts";
import type { RunOptions, Violation } from "../run/report.ts";
import { runScenario } from "../replay/run-scenario.ts";
import type { Simulator } from "../faults/simulator.ts";
import { EXPECTED_RESULT } from "../workload/expect.ts";

/** The size of a scenario, by the effort of reading it. */
export interface Size {
  readonly steps: number;
  readonly faults: number;
  /** Faults other than crashes and partitions. */
  readonly odd: number;
  /** The length of its file, without the trailing zeros of numbers. */
  readonly text: number;
  /** The sum of all its times, in milliseconds. */
  readonly time: number;
}

/** A scenario that fails. */
export interface Failure {
  /** The scenario. */
  readonly scenario: Scenario;
  /** How it fails. */
  readonly violation: Violation;
  /** The measures that shrinking minimizes. */
  readonly size: Size;
  /** When each fault was injected. Faults that never were are absent. */
  readonly struck: ReadonlyMap<Fault, Micros>;
  /** When the violation was detected. */
  readonly lasted: Millis;
}

/** Options of `shrink`. */
export interface ShrinkOptions {
  /** The planted bugs that the scenario fails with. */
  readonly mutants?: ReadonlySet<MutantName>;
  /**
   * The maximum number of trial runs, not counting the 20 that measure `seeds`. With only this limit, the result is
   * deterministic. Default 10000.
   */
  readonly runs?: number;
  /** Called before every run; return false to stop, for example at a deadline. */
  readonly goOn?: () => boolean;
  /** Called before every run, also those after the search has stopped. */
  readonly onRun?: () => void;
  /** Called with each smaller scenario that still fails. */
  readonly onFound?: (failure: Failure, runs: number) => void;
}
type SearchOptions = ShrinkOptions & { readonly runs: number };

/** The faults that are easiest to understand. */
const COMMON: ReadonlySet<string> = new Set<Fault["kind"]>(["crash", "partition"]);
/** The number of seeds that measure how reliably the result fails. */
export const SEEDS = 20;
/** Candidates are compared on `COMPARED` seeds. One that fails with `RELIABLE` of them is reliable enough. */
const COMPARED = 10;
const RELIABLE = 7;
/** A scenario with at most this many steps and faults is cheap to try with several seeds. */
const SMALL = 6;

/** Virtual time that a trial gets beyond what the best failure suggests. */
const GRACE: Millis = 1000;

/** Ways to make a trial cheaper than a full run. `brief` skips the final check of an idle ensemble. */
interface Shortcuts {
  readonly brief?: boolean;
  /** A run that has not failed by then is abandoned. */
  readonly until?: Millis;
}
class Abandoned extends Error {}

/** Too many requests and faults to try them one by one. */
export function isLarge({ steps, faults }: Size): boolean {
  return steps + faults > 10;
}

export class Search {
  readonly #options: SearchOptions;
  readonly #invariant: string;
  readonly #brief: boolean;
  /** A scenario from code may have values that no file can hold. */
  readonly #hasFile: boolean;
  /** The controls that the original passes, and so must each candidate. */
  readonly #controls: readonly Control[];
  readonly #tried: Set<string> = new Set();
  #best: Failure;
  /** With how many of {@link COMPARED} seeds the best one fails, {@link RELIABLE} at most; undefined while it is large. */
  #reliability: number | undefined;
  #runs = 0;

  /** Undefined when the scenario does not fail. */
  static from(scenario: Scenario, options: SearchOptions): Search | undefined {
    const failure = fail(scenario, options);
    if (failure === undefined) return undefined;
    const brief =
      failure.lasted <= scenario.calmAt ||
      fail(scenario, options, { brief: true })?.violation.invariant === failure.violation.invariant;
    return new Search(failure, options, brief);
  }

  private constructor(failure: Failure, options: SearchOptions, brief: boolean) {
    this.#options = options;
    this.#invariant = failure.violation.invariant;
    this.#brief = brief;
    this.#hasFile = asSaved(failure.scenario) !== undefined;
    this.#controls = controlsOf(failure, options).filter((passes) => passes(failure.scenario));
    this.#best = failure;
  }

  get best(): Failure {
    return this.#best;
  }
  get runs(): number {
    return this.#runs;
  }
  /** A limit has ended the search. */
  get over(): boolean {
    return this.#runs >= this.#options.runs || (this.#options.goOn !== undefined && !this.#options.goOn());
  }

  /** Accepts `candidate` if it is smaller and fails in the same way. `extraSeeds`: how many other seeds to try. */
  try(candidate: Scenario, extraSeeds = 0): boolean {
    const size = sizeOf(candidate);
    if (!isSmaller(size, this.#best.size)) return false;
    if (procedureSettings(candidate) !== procedureSettings(this.#best.scenario)) return false;
    // The result is saved, so it must be a valid scenario file.
    const [problem] = problemsOf(candidate);
    return problem === undefined && this.#take(candidate, size, extraSeeds);
  }
  /** Accepts a reordered form of the best scenario if it fails in the same way, even after the search has ended. */
  rewrite(candidate: Scenario): void {
    this.#best = this.#confirm(candidate) ?? this.#best;
  }

  /** Runs the candidate as `replay` would: read back from its file, and without shortcuts. */
  #confirm(candidate: Scenario): Failure | undefined {
    const saved = this.#hasFile ? asSaved(candidate) : candidate;
    const failure = saved && fail(saved, this.#options);
    if (failure?.violation.invariant !== this.#invariant) return undefined;
    if (expectationOf(failure.violation) !== expectationOf(this.#best.violation)) return undefined;
    return this.#controls.every((passes) => passes(failure.scenario)) ? failure : undefined;
  }

  /** Whether a run with shortcuts violates the invariant. A large scenario has to fail about as soon as the best one. */
  #trial(candidate: Scenario, size: Size): boolean {
    this.#runs++;
    const { lasted, scenario } = this.#best;
    const until = Math.ceil(candidate.calmAt + 2 * Math.max(0, lasted - scenario.calmAt)) + GRACE;
    const shortcuts = { brief: this.#brief, ...(isLarge(size) && { until }) };
    return fail(candidate, this.#options, shortcuts)?.violation.invariant === this.#invariant;
  }

  #take(candidate: Scenario, size: Size, extraSeeds: number): boolean {
    const text = writeScenario({ ...candidate, seed: 0 });
    const own = candidate.seed;
    for (let seed = 0; seed <= extraSeeds; seed++) {
      if (this.over) return false;
      const key = `${seed === 0 ? own : seed} ${text}`;
      if (this.#tried.has(key)) continue;
      this.#tried.add(key);
      const seeded = seed === 0 ? candidate : { ...candidate, seed };
      const failure = this.#trial(seeded, size) ? this.#confirm(seeded) : undefined;
      if (failure === undefined) continue;
      if (!this.#isReliable(failure)) return false;
      this.#best = failure;
      this.#options.onFound?.(failure, this.#runs);
      return true;
    }
    return false;
  }

  /**
   * Whether a small candidate fails with as many seeds as the best one. The smallest schedules often depend on exact
   * latencies, and such a scenario would stop failing after any change of the code.
   */
  #isReliable(failure: Failure): boolean {
    if (failure.size.steps + failure.size.faults > SMALL) return true;
    // The last runs of the limit cannot pay for a comparison, and go to further reductions.
    if (this.#options.runs - this.#runs < (this.#reliability === undefined ? 2 : 1) * COMPARED) return true;
    this.#reliability ??= this.failingSeeds(this.#best, COMPARED, RELIABLE);
    const reliability = this.failingSeeds(failure, COMPARED, RELIABLE, this.#reliability);
    if (reliability < this.#reliability) return false;
    this.#reliability = reliability;
    return true;
  }

  /** With how many of `of` seeds it fails in the same way. Stops at `enough`, or when `least` is out of reach. */
  failingSeeds({ scenario, size }: Failure, of: number, enough: number = of, least = 0): number {
    let failing = 0;
    for (let seed = 1; seed <= of && failing < enough && failing + of - seed + 1 >= least; seed++) {
      if (this.#trial({ ...scenario, seed }, size)) failing++;
    }
    return failing;
  }

  /** Repeats `pass` until it finds nothing smaller. */
  repeat(pass: () => void): void {
    for (let before: Failure | undefined; before !== this.#best && !this.over; pass()) before = this.#best;
  }

  descend(propose: (failure: Failure) => Iterable<Scenario>, extraSeeds = 0): void {
    this.repeat(() => this.pass(propose, extraSeeds));
  }

  /** Tries each candidate once. After a success it continues with the candidates of the smaller scenario. */
  pass(propose: (failure: Failure) => Iterable<Scenario>, extraSeeds = 0): void {
    let at = 0;
    while (at >= 0 && !this.over) at = this.#tryFrom(at, propose(this.#best), extraSeeds);
  }

  /** Tries the candidates from index `first` on. Returns the index of the first that is accepted, or -1. */
  #tryFrom(first: number, candidates: Iterable<Scenario>, extraSeeds: number): number {
    let at = 0;
    for (const candidate of candidates) {
      if (at >= first && this.try(candidate, extraSeeds)) return at;
      if (this.over) return -1;
      at++;
    }
    return -1;
  }
}

/** Unmet expectations share one id. Their subjects tell those of events, of nodes and of the leader apart. */
function expectationOf({ invariant, subjects }: Violation): "event" | "node" | "other" | undefined {
  if (invariant !== EXPECTED_RESULT) return undefined;
  if (subjects?.watches !== undefined) return "event";
  return subjects?.paths === undefined ? "other" : "node";
}

/** Whether a failing scenario passes once a possible cause of its failure is taken away. */
type Control = (scenario: Scenario) => boolean;

function controlsOf({ violation }: Failure, options: SearchOptions): Control[] {
  const withoutFaults: Control = (scenario) =>
    scenario.faults.length > 0 && fail({ ...scenario, faults: [] }, options) === undefined;
  const withoutBugs: Control = (scenario) => fail(scenario, { ...options, mutants: new Set() }) === undefined;
  // Correct servers violate no invariant, but they do fail an expectation whose premise was removed.
  const needsBugs = violation.invariant === EXPECTED_RESULT && (options.mutants?.size ?? 0) > 0;
  return needsBugs ? [withoutFaults, withoutBugs] : [withoutFaults];
}

/** The outcome that a procedure expects depends on these settings, so without them it would fail for another reason. */
function procedureSettings({ procedure, ensemble }: Scenario): string {
  return procedure === undefined ? "" : `${ensemble.standaloneEnabled} ${ensemble.recoverFromBestCopy}`;
}

function fail(
  scenario: Scenario,
  { mutants, onRun }: SearchOptions,
  { brief = false, until }: Shortcuts = {},
): Failure | undefined {
  onRun?.();
  const struck = new Map<Fault, Micros>();
  let world: Simulator | undefined;
  const violation = violationOf(scenario, {
    ...(mutants !== undefined && { mutants }),
    ...(brief && { brief }),
    attach(simulator) {
      world = simulator;
      if (until === undefined) return;
      simulator.at(until, () => {
        throw new Abandoned();
      });
    },
    listeners: [{ onFault: (_fault, scheduled) => void struck.set(scheduled, world!.now) }],
  });
  const lasted = (world?.now ?? 0) / MICROS_PER_MILLI;
  return violation && { scenario, violation, size: sizeOf(scenario), struck, lasted };
}

/** An exception of the simulator counts as a failure too, and is shrunk like one. */
function violationOf(scenario: Scenario, options: RunOptions): Violation | undefined {
  try {
    return runScenario(scenario, options).violation;
  } catch (error) {
    if (error instanceof Abandoned) return undefined;
    return { invariant: "simulator", what: error instanceof Error ? error.message : String(error), at: Infinity };
  }
}

/** Undefined if `replay` would refuse its file. */
function asSaved(scenario: Scenario): Scenario | undefined {
  try {
    return readScenario(writeScenario(scenario));
  } catch (error) {
    if (error instanceof ScenarioError) return undefined;
    throw error;
  }
}

export function sizeOf(scenario: Scenario): Size {
  const { clients, faults, calmAt } = scenario;
  const steps = clients.flatMap((client) => client.steps);
  const instants = faults.map(({ when }) => ("at" in when ? when.at : when.nth));
  const time = calmAt + [...steps.map(({ at }) => at), ...instants].reduce((sum, at) => sum + at, 0);
  const text = writeScenario({ ...scenario, name: "", about: "", seed: 0 }).replace(/(?<=[1-9])0+\b/g, "").length;
  const odd = faults.filter(({ fault }) => !COMMON.has(fault.kind)).length;
  return { steps: steps.length, faults: faults.length, odd, text, time };
}

/** Compares the number of steps and faults first, then unusual faults, then the file's length, then times. */
function isSmaller(one: Size, than: Size): boolean {
  const items = one.steps + one.faults - than.steps - than.faults;
  if (items !== 0) return items < 0;
  if (one.odd !== than.odd) return one.odd < than.odd;
  return one.text === than.text ? one.time < than.time : one.text < than.text;
}
