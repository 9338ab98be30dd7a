/**
 * The smallest failing scenario so far, and trials of smaller ones. A trial counts when the same invariant is violated,
 * whatever else is different. A small change also changes every latency after it, and may save a run by luck alone: then
 * the same scenario is tried with other seeds. Trials take shortcuts, so each that fails is confirmed by a full run of its file.
 */
import type { Millis } from "../../core/actor.ts";
import type { MutantName } from "../../core/mutants.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Fault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { complaintsAbout, readScenario, ScenarioError, writeScenario } from "../scenario/scenario.ts";
import type { RunOptions, Violation } from "../run/report.ts";
import { runScenario } from "../replay/run-scenario.ts";
import type { Simulator } from "../faults/simulator.ts";

/** What people have to read. */
export interface Size {
  readonly steps: number;
  readonly faults: number;
  /** Faults that need explaining. */
  readonly odd: number;
  /** Characters of its file; 3000 is as short as 3. */
  readonly text: number;
  /** Milliseconds, of all instants together. */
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
  /** When each fault struck; those that are not here never did. */
  readonly struck: ReadonlyMap<Fault, Micros>;
  /** When the violation was detected. */
  readonly lasted: Millis;
}

export interface SearchOptions {
  readonly mutants?: ReadonlySet<MutantName>;
  /** Runs at most. */
  readonly runs: number;
  /** Asked before every run. */
  readonly goOn: () => boolean;
  readonly onFound: (failure: Failure, runs: number) => void;
}

/** What everybody knows that happens to servers. */
const PLAIN: ReadonlySet<string> = new Set<Fault["kind"]>(["crash", "partition"]);
/** Seeds that tell how much luck a failure takes. */
export const SEEDS = 20;
/** As many are enough to compare, and whoever fails with so many of these is steady. */
const COMPARED = 10;
const STEADY = 7;
/** Scenarios of so many things are small, and quickly tried. */
const SMALL = 6;

/** Virtual time that a trial gets beyond what the best failure suggests. */
const GRACE: Millis = 1000;

/** What makes a trial cheaper than a replay. */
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
  /** What was tried, with its seed. */
  readonly #tried: Set<string> = new Set();
  #best: Failure;
  /** With how many of {@link COMPARED} seeds the best one fails, {@link STEADY} at most; undefined while it is large. */
  #steadiness: number | undefined;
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
    this.#best = failure;
  }

  get best(): Failure {
    return this.#best;
  }
  get runs(): number {
    return this.#runs;
  }
  /** There is no time left. */
  get over(): boolean {
    return this.#runs >= this.#options.runs || !this.#options.goOn();
  }

  /** Takes a scenario that is smaller and fails in the same way. `luck`: other seeds that it may be tried with. */
  try(candidate: Scenario, luck = 0): boolean {
    const size = sizeOf(candidate);
    if (!isSmaller(size, this.#best.size)) return false;
    if (procedureSettings(candidate) !== procedureSettings(this.#best.scenario)) return false;
    // What is found is written to a file, which has to be one that can be read.
    const [complaint] = complaintsAbout(candidate);
    return complaint === undefined && this.#take(candidate, size, luck);
  }
  /** Takes the same scenario written otherwise, if it fails in the same way; also when there is no time left. */
  rewrite(candidate: Scenario): void {
    this.#best = this.#confirm(candidate) ?? this.#best;
  }

  /** Runs the candidate as `replay` would: read back from its file, and without shortcuts. */
  #confirm(candidate: Scenario): Failure | undefined {
    const saved = this.#hasFile ? asSaved(candidate) : candidate;
    const failure = saved && fail(saved, this.#options);
    return failure?.violation.invariant === this.#invariant ? failure : undefined;
  }

  /** Whether a run with shortcuts violates the invariant. A large scenario has to fail about as soon as the best one. */
  #trial(candidate: Scenario, size: Size): boolean {
    this.#runs++;
    const { lasted, scenario } = this.#best;
    const until = Math.ceil(candidate.calmAt + 2 * Math.max(0, lasted - scenario.calmAt)) + GRACE;
    const shortcuts = { brief: this.#brief, ...(isLarge(size) && { until }) };
    return fail(candidate, this.#options, shortcuts)?.violation.invariant === this.#invariant;
  }

  #take(candidate: Scenario, size: Size, luck: number): boolean {
    const text = writeScenario({ ...candidate, seed: 0 });
    const own = candidate.seed;
    for (let seed = 0; seed <= luck; seed++) {
      if (this.over) return false;
      const key = `${seed === 0 ? own : seed} ${text}`;
      if (this.#tried.has(key)) continue;
      this.#tried.add(key);
      const seeded = seed === 0 ? candidate : { ...candidate, seed };
      const failure = this.#trial(seeded, size) ? this.#confirm(seeded) : undefined;
      if (failure === undefined) continue;
      if (!this.#isSteady(failure)) return false;
      this.#best = failure;
      this.#options.onFound(failure, this.#runs);
      return true;
    }
    return false;
  }

  /**
   * The smallest schedules race with latencies, and the next change of anything saves them. Less is no better where it
   * takes more luck.
   */
  #isSteady(failure: Failure): boolean {
    if (failure.size.steps + failure.size.faults > SMALL) return true;
    this.#steadiness ??= this.failingSeeds(this.#best, COMPARED, STEADY);
    const steadiness = this.failingSeeds(failure, COMPARED, STEADY, this.#steadiness);
    if (steadiness < this.#steadiness) return false;
    this.#steadiness = steadiness;
    return true;
  }

  /** With how many of so many seeds it fails in the same way. Stops at `enough`, and where `least` is out of reach. */
  failingSeeds({ scenario, size }: Failure, of: number, enough: number = of, least = 0): number {
    let failing = 0;
    for (let seed = 1; seed <= of && failing < enough && failing + of - seed + 1 >= least; seed++) {
      if (this.#trial({ ...scenario, seed }, size)) failing++;
    }
    return failing;
  }

  /** Takes whatever `propose` has to offer, from its beginning to its end, for as long as something helps. */
  descend(propose: (failure: Failure) => Iterable<Scenario>, luck = 0): void {
    for (let before: Failure | undefined; before !== this.#best && !this.over;) {
      before = this.#best;
      this.pass(propose, luck);
    }
  }

  /** Goes through what `propose` offers once. After a success it goes on with what the smaller scenario offers. */
  pass(propose: (failure: Failure) => Iterable<Scenario>, luck = 0): void {
    let at = 0;
    while (at >= 0 && !this.over) at = this.#tryFrom(at, propose(this.#best), luck);
  }

  /** Tries the candidates from the given one on. Returns where to go on with what the smaller scenario offers; -1: nowhere. */
  #tryFrom(first: number, candidates: Iterable<Scenario>, luck: number): number {
    let at = 0;
    for (const candidate of candidates) {
      if (at >= first && this.try(candidate, luck)) return at;
      if (this.over) return -1;
      at++;
    }
    return -1;
  }
}

/** What a procedure expects depends on these, so without them it would fail for another reason. */
function procedureSettings({ procedure, ensemble }: Scenario): string {
  return procedure === undefined ? "" : `${ensemble.standaloneEnabled} ${ensemble.recoverFromBestCopy}`;
}

function fail(
  scenario: Scenario,
  { mutants }: SearchOptions,
  { brief = false, until }: Shortcuts = {},
): Failure | undefined {
  const struck = new Map<Fault, Micros>();
  let world: Simulator | undefined;
  const violation = violationOf(scenario, {
    ...(mutants !== undefined && { mutants }),
    ...(brief && { brief }),
    attach(its) {
      world = its;
      if (until === undefined) return;
      its.at(until, () => {
        throw new Abandoned();
      });
    },
    listeners: [{ fact() {}, struck: (fault, scheduled = fault) => void struck.set(scheduled, world!.now) }],
  });
  const lasted = (world?.now ?? 0) / MICROS_PER_MILLI;
  return violation && { scenario, violation, size: sizeOf(scenario), struck, lasted };
}

/** What the simulator itself throws is a failure like any other, and worth as much to have it small. */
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
  const odd = faults.filter(({ fault }) => !PLAIN.has(fault.kind)).length;
  return { steps: steps.length, faults: faults.length, odd, text, time };
}

/** Fewer things first, then plainer ones, then fewer words, then less time. */
function isSmaller(one: Size, than: Size): boolean {
  const things = one.steps + one.faults - than.steps - than.faults;
  if (things !== 0) return things < 0;
  if (one.odd !== than.odd) return one.odd < than.odd;
  return one.text === than.text ? one.time < than.time : one.text < than.text;
}
