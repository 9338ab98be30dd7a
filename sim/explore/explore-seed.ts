/**
 * Generates, runs and checks the scenarios of one seed. The same seed and choices give the same outcome on every
 * machine and in every thread; the last run of every hundredth seed is repeated to verify that. `FIRST_RUNS`
 * and `FURTHER_RUNS` say which runs a seed has.
 */
import { Prng } from "../../core/base/prng.ts";
import type { MutantName } from "../../core/mutants.ts";
import { PROCEDURE_FAULTS } from "../scenario/procedure.ts";
import { findDivergence, formatDivergence } from "../replay/determinism.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Report, RunOptions, Violation } from "../run/report.ts";
import { runScenario } from "../replay/run-scenario.ts";
import type { Coverage } from "../search/coverage.ts";
import type { Choices } from "./choices.ts";
import { allowsAny, drawOptions, hasDefaults } from "./choices.ts";
import { drawBusy } from "./draw-busy.ts";
import { drawProbe } from "./draw-probe.ts";
import { drawDeadSession } from "./draw-dead-session.ts";
import type { DenseRun } from "./draw-dense.ts";
import { drawDense, drawStandaloneDense } from "./draw-dense.ts";
import { drawProcedure } from "./draw-procedure.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawScenario } from "./draw-scenario.ts";
import { drawSmall } from "./draw-small.ts";
import { drawStandalone } from "./draw-standalone.ts";
import { deposedLeaderOf, drawProfiled, electionOf, incidentOf, loadOf, removalsOf } from "./occasional-runs.ts";
import { PROCEDURE_FROM } from "./procedure-draft.ts";
import { runSafeguard } from "./safeguards.ts";
import type { SearchOptions, Triggered } from "./search-seed.ts";
import { SeedSearch } from "./search-seed.ts";
import { isSurveySeed, PERIOD, surveyOf } from "./survey.ts";
import { CONFORMANCE_NAMES } from "../scenario/probe-names.ts";

/** Plain data, so that it can be posted between threads. */
export interface Outcome {
  readonly seed: number;
  readonly runs: readonly Omit<Report, "violation" | "conformance">[];
  /** The trace hash of the last run, which is the one that failed if any did. */
  readonly hash: number;
  readonly violation: Violation | undefined;
  readonly scenario?: Scenario;
  readonly coverage: Coverage;
  readonly triggered: Triggered;
}

const REPEAT_EVERY = 100;
/** A prime, so that shards and the determinism check get their share. */
const STANDALONE_EVERY = 13;
/** The seeds with this remainder, modulo `STANDALONE_EVERY`, have a dead-session scenario. */
const DEAD_SESSION_AT = 4;
/** Also a prime. `--shard 7/7` has these seeds. */
const PROCEDURE_EVERY = 7;
const BUSY_EVERY = 19;
const STANDALONE_DENSE_EVERY = 3;
/** One in this many of the remaining seeds has a random schedule. The others have small scenarios. */
const RANDOM_ONE_IN = 2;
/** Where a seed is one run, the probes have the seeds from this one on. */
const LONE_PROBES_FROM = 21;
/** The planner's budget of simulator events: about four runs of a procedure. */
const EVENTS_PER_SEED = 10_000;
/** No dense run starts once a seed's dense runs have had this many events. They then have about two thirds of its time. */
const DENSE_EVENTS = 13_000;

/** What the rows of the two tables decide and draw from. */
interface Draw {
  readonly seed: number;
  readonly choices: Choices;
  /** Without the planner, a seed is one run. */
  readonly hasPlanner: boolean;
  /** The choices, with a number of voters. */
  readonly options: DrawOptions;
  /** The stream that has drawn that number. */
  readonly prng: Prng;
}

/** Absent `events`: the planner derives no runs. */
type Planning = Partial<Pick<SearchOptions, "from" | "events" | "only">>;

interface FirstRun {
  readonly when: (draw: Draw) => boolean;
  /** Undefined if the seed has no such scenario, or the choices rule it out. */
  readonly draw: (draw: Draw) => Scenario | undefined;
  readonly planning?: Planning;
}

/** A seed's first run is that of the first row that gives a scenario, and otherwise has a random schedule. */
const FIRST_RUNS: readonly FirstRun[] = [
  {
    when: ({ hasPlanner }) => !hasPlanner,
    draw: drawLoneProbe,
  },
  {
    when: ({ hasPlanner }) => !hasPlanner,
    draw: ({ seed, choices }) => removalsOf(seed, choices),
  },
  {
    when: ({ hasPlanner }) => !hasPlanner,
    draw: ({ seed, choices }) => drawProfiled(seed, choices),
  },
  {
    when: ({ seed, choices }) =>
      choices.standalone ?? (hasDefaults(choices) && seed % STANDALONE_EVERY === STANDALONE_EVERY - 1),
    draw: ({ seed, choices }) => drawStandalone(seed, choices),
    planning: { events: EVENTS_PER_SEED / 4 },
  },
  {
    when: ({ seed }) => seed % STANDALONE_EVERY === DEAD_SESSION_AT,
    draw: ({ seed, options }) => drawDeadSession(seed, Math.floor(seed / STANDALONE_EVERY), options),
  },
  {
    when: ({ seed, choices, hasPlanner }) => hasPlanner && allowsAny(choices) && seed % PROCEDURE_EVERY === 0,
    draw: ({ seed }) => drawProcedure(seed),
    planning: { from: PROCEDURE_FROM, events: EVENTS_PER_SEED, only: PROCEDURE_FAULTS },
  },
  {
    when: ({ seed, choices, hasPlanner }) => hasPlanner && allowsAny(choices) && seed % BUSY_EVERY === 0,
    draw: ({ seed }) => drawBusy(seed),
  },
  {
    when: ({ hasPlanner, prng }) => hasPlanner && !prng.chance(1, RANDOM_ONE_IN),
    draw: ({ seed, options }) => drawSmall(seed, options),
  },
];

interface FurtherRuns {
  /** Absent: in every campaign. */
  readonly when?: (draw: Draw) => boolean;
  readonly run: (search: SeedSearch, draw: Draw) => void;
}

/** With the planner, the runs of each row follow in this order, until one fails. Most rows have none for most seeds. */
const FURTHER_RUNS: readonly FurtherRuns[] = [
  {
    run: runSurvey,
  },
  {
    when: ({ choices }) => choices.standalone !== true,
    run: runDenseEnsembles,
  },
  {
    when: ({ seed, choices }) =>
      choices.standalone !== false && hasDefaults(choices) && seed % STANDALONE_DENSE_EVERY === 0,
    run: (search, { seed }) => runDense(search, drawStandaloneDense(seed)),
  },
  {
    run: (search, { seed, choices }) => runAlone(search, removalsOf(seed, choices)),
  },
  {
    run: (search, { seed, choices }) => runAlone(search, drawProfiled(seed, choices)),
  },
  {
    when: ({ choices }) => choices.standalone !== true,
    run: (search, { seed, choices }) => runAlone(search, deposedLeaderOf(seed, choices)),
  },
  {
    run: (search, { seed, choices }) => runAlone(search, incidentOf(seed, choices)),
  },
  {
    run: (search, { seed, choices }) => runDense(search, loadOf(seed, choices)),
  },
  {
    when: ({ choices }) => choices.standalone !== true,
    run: (search, { seed, choices }) => runDense(search, electionOf(seed, choices)),
  },
  {
    when: ({ choices }) => hasDefaults(choices),
    run: (search, { seed, choices }) => runSafeguard(search, seed, choices.standalone),
  },
];

/** The seed's first scenario. */
export function scenarioOf(seed: number, choices: Choices): Scenario {
  return failingFast(firstRunOf(drawOf(seed, choices)).scenario);
}

function drawOf(seed: number, choices: Choices): Draw {
  const prng = new Prng(seed).fork("servers");
  return { seed, choices, hasPlanner: choices.planner !== false, options: drawOptions(choices, prng), prng };
}

function firstRunOf(draw: Draw): { readonly scenario: Scenario; readonly planning?: Planning } {
  for (const row of FIRST_RUNS) {
    const scenario = row.when(draw) ? row.draw(draw) : undefined;
    if (scenario !== undefined) return { scenario, ...(draw.hasPlanner && row.planning && { planning: row.planning }) };
  }
  return { scenario: drawScenario(draw.seed, draw.options) };
}

function drawLoneProbe({ seed, choices, options }: Draw): Scenario | undefined {
  const name = CONFORMANCE_NAMES[(seed % PERIOD) - LONE_PROBES_FROM];
  return name && drawProbe(seed, name, options, choices.standalone === true);
}

function runSurvey(search: SeedSearch, { seed, choices, options }: Draw): void {
  const servers = allowsAny(choices) ? "any" : choices.standalone === true ? "standalone" : "ensemble";
  for (const one of surveyOf(seed, options, servers)) if (!search.hasFailed) search.runAlone(one);
}

/** Adds dense runs to a seed's other runs, until they have spent their budget or one fails. */
function runDenseEnsembles(search: SeedSearch, { seed, choices }: Draw): void {
  const prng = new Prng(seed).fork("dense servers");
  for (let nth = 0, spent = 0; (isSurveySeed(seed) ? nth < 2 : spent < DENSE_EVENTS) && !search.hasFailed; nth++) {
    runDense(search, drawDense(seed, nth, drawOptions(choices, prng)));
    spent += search.reports.at(-1)!.events;
  }
}

function runDense(search: SeedSearch, dense: DenseRun | undefined): void {
  if (dense !== undefined) search.runDense({ ...dense, scenario: failingFast(dense.scenario) });
}

function runAlone(search: SeedSearch, scenario: Scenario | undefined): void {
  if (scenario !== undefined) search.runAlone(failingFast(scenario));
}

function failingFast(scenario: Scenario): Scenario {
  return { ...scenario, failFast: true };
}

/** The scenario that fails in this seed with these planted bugs, or else its first one. */
export function scenarioToReplay(
  seed: number,
  choices: Choices,
  mutants: ReadonlySet<MutantName>,
  onRun?: () => void,
): Scenario {
  return (
    (choices.planner === false ? undefined : exploreSeed(seed, choices, mutants, onRun).scenario) ??
    scenarioOf(seed, choices)
  );
}

/** `onRun` is called at the start of each run. */
export function exploreSeed(
  seed: number,
  choices: Choices,
  mutants: ReadonlySet<MutantName> = new Set(choices.mutant && [choices.mutant]),
  onRun: () => void = () => {},
): Outcome {
  const options = { mutants, attach: () => onRun() };
  let search: SeedSearch | undefined;
  try {
    const draw = drawOf(seed, choices);
    const { scenario: first, planning } = firstRunOf(draw);
    search = new SeedSearch(failingFast(first), { ...options, only: choices.only, from: 0, events: 0, ...planning });
    search.run();
    for (const { when, run } of draw.hasPlanner ? FURTHER_RUNS : [])
      if (!search.hasFailed && (when?.(draw) ?? true)) run(search, draw);
    const { reports, scenario, coverage, triggered } = search;
    const last = reports.at(-1)!;
    const violation =
      (seed % REPEAT_EVERY === 0 ? findNondeterminism(scenario, runScenario(scenario, options), options) : undefined) ??
      last.violation;
    const runs = reports.map(({ violation: _violation, wrongStep: _step, conformance: _probes, ...run }) => run);
    return { seed, runs, hash: last.hash, violation, coverage, triggered, ...(violation && { scenario }) };
  } catch (error) {
    // An actor's exception is a violation within the run. This one comes from the simulator itself.
    const what = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    return { ...abortedOutcome(seed, what), ...(search && { scenario: search.scenario }) };
  }
}

/** In place of an invariant, for a seed that did not finish. */
export const ABORTED = "the simulator";

export function abortedOutcome(seed: number, what: string): Outcome {
  const violation = { invariant: ABORTED, what, at: 0 };
  return { seed, runs: [], hash: 0, violation, coverage: {}, triggered: { generated: 0, struck: 0 } };
}

/** Repeats a run. If the two differ, the violation says where. */
export function findNondeterminism(scenario: Scenario, first: Report, options: RunOptions): Violation | undefined {
  const { hash, lasted } = runScenario(scenario, options);
  if (hash === first.hash) return undefined;
  const found = findDivergence((attach) => {
    runScenario(scenario, {
      ...options,
      attach(world, history, truth) {
        attach(world.trace);
        options.attach?.(world, history, truth);
      },
    });
  });
  const what =
    found === undefined
      ? "the same seed gave two different runs, but the difference did not recur"
      : formatDivergence(found);
  return { invariant: "determinism", what, at: lasted };
}
