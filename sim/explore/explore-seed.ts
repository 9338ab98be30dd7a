/**
 * Generates, runs and checks the scenarios of one seed. The same seed and choices give the same outcome on every
 * machine and in every thread; the last run of every hundredth seed is repeated to verify that. Dense runs follow
 * a seed's first scenario. The planner repeats a procedure or a standalone server's scenario with faults.
 */
import { Prng } from "../../core/base/prng.ts";
import type { MutantName } from "../../core/mutants.ts";
import { PROCEDURE_FAULTS } from "../scenario/procedure.ts";
import { findDivergence, formatDivergence } from "../replay/determinism.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Report, RunOptions, Violation } from "../run/report.ts";
import { runScenario } from "../replay/run-scenario.ts";
import type { Coverage } from "../search/coverage.ts";
import { drawBusy } from "./draw-busy.ts";
import { drawConformance } from "./draw-conformance.ts";
import { drawDeadSession } from "./draw-dead-session.ts";
import { drawDense, drawStandaloneDense } from "./draw-dense.ts";
import { drawDeposedLeader } from "./draw-deposed-leader.ts";
import { drawIncident } from "./draw-incident.ts";
import { drawProcedure } from "./draw-procedure.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawScenario } from "./draw-scenario.ts";
import type { Profile } from "./draw-settings.ts";
import { drawSmall } from "./draw-small.ts";
import { drawStandalone } from "./draw-standalone.ts";
import { PROCEDURE_FROM } from "./procedure-draft.ts";
import type { SearchOptions, Triggered } from "./search-seed.ts";
import { SeedSearch } from "./search-seed.ts";
import { isSurveySeed, PERIOD, surveyOf } from "./survey.ts";
import { CONFORMANCE_NAMES } from "../scenario/probe-names.ts";
import { withRemovals } from "./draw-removals.ts";

/** The options of a campaign, which apply to all its scenarios. */
export interface Choices extends Omit<DrawOptions, "servers"> {
  /** The range of the number of voters. Absent: the seed decides. */
  readonly servers?: readonly [least: number, most: number];
  /** A bug to plant in the servers. */
  readonly mutant?: MutantName;
  /** A standalone server instead of an ensemble. Absent: in some seeds, unless servers, faults or settings are chosen. */
  readonly standalone?: boolean;
  /** False: each seed is one run with a random schedule. */
  readonly planner?: boolean;
}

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
/** These seeds end with a dense run of a standalone server. */
const STANDALONE_DENSE_EVERY = 3;
/** One seed in this many ends with a run in which files are removed. Where a seed is one run, that run has them. */
const REMOVALS_ONE_IN = 8;
/** Seeds with these remainders, modulo a prime, end with a run of that profile. Where a seed is one run, it is that one. */
const PROFILES: Readonly<Partial<Record<number, Profile>>> = { 0: "storage", 6: "production", 8: "storage" };
const PROFILES_EVERY = 11;
const BUSY_EVERY = 19;
/** One seed in this many ends with a run in which a deposed leader has clients. */
const DEPOSED_ONE_IN = 4;
/** One seed in this many ends with an incident of production size. They may take a tenth of a campaign's time. */
const INCIDENT_ONE_IN = 5;
/** One in this many of the remaining seeds has a random schedule. The others have small scenarios. */
const RANDOM_ONE_IN = 2;
/** Where a seed is one run, the probes have the seeds from this one on. */
const LONE_PROBES_FROM = 21;
/** The planner's budget of simulator events: about four runs of a procedure. */
const EVENTS_PER_SEED = 10_000;
/** No dense run starts once a seed's dense runs have had this many events. They then have about two thirds of its time. */
const DENSE_EVENTS = 13_000;

/** The seed's first scenario. */
export function scenarioOf(seed: number, choices: Choices): Scenario {
  return { ...generate(seed, choices).scenario, failFast: true };
}

function generate(seed: number, choices: Choices): Partial<SearchOptions> & { scenario: Scenario } {
  const { servers, planner = true, ...rest } = choices;
  const prng = new Prng(seed).fork("servers");
  const options = { ...rest, ...drawServers(prng, servers) };
  const name = planner ? undefined : CONFORMANCE_NAMES[(seed % PERIOD) - LONE_PROBES_FROM];
  const probe = name && drawConformance(seed, name, options, choices.standalone === true);
  if (probe !== undefined) return { scenario: probe };
  if (!planner && hasRemovals(seed, choices)) return { scenario: drawWithRemovals(seed, choices) };
  const profiled = planner ? undefined : drawProfiled(seed, choices);
  if (profiled !== undefined) return { scenario: profiled };
  const events = planner ? EVENTS_PER_SEED : 0;
  const isDefault = hasDefaults(choices);
  if (choices.standalone ?? (isDefault && seed % STANDALONE_EVERY === STANDALONE_EVERY - 1))
    return { scenario: drawStandalone(seed, choices), from: 0, events: events / 4 };
  const nth = Math.floor(seed / STANDALONE_EVERY);
  const dead = seed % STANDALONE_EVERY === DEAD_SESSION_AT ? drawDeadSession(seed, nth, options) : undefined;
  if (dead !== undefined) return { scenario: dead };
  const isUnconstrained = isDefault && planner && choices.standalone === undefined;
  if (isUnconstrained && seed % PROCEDURE_EVERY === 0)
    return { scenario: drawProcedure(seed), from: PROCEDURE_FROM, events, only: PROCEDURE_FAULTS };
  if (isUnconstrained && seed % BUSY_EVERY === 0) return { scenario: drawBusy(seed) };
  const small = planner && !prng.chance(1, RANDOM_ONE_IN) ? drawSmall(seed, options) : undefined;
  return { scenario: small ?? drawScenario(seed, options) };
}

function hasRemovals(seed: number, { only }: Choices): boolean {
  return only?.includes("removeFiles") ?? new Prng(seed).fork("has removals").chance(1, REMOVALS_ONE_IN);
}

function drawWithRemovals(seed: number, choices: Choices): Scenario {
  const prng = new Prng(seed).fork("removals");
  const { servers, standalone = hasDefaults(choices) && prng.chance(1, 5), ...rest } = choices;
  const options = { ...rest, ...drawServers(prng, servers) };
  const drawEnsemble = (): Scenario =>
    prng.chance(1, 2) ? drawDense(seed, 0, options).scenario : drawScenario(seed, options);
  return withRemovals(standalone ? drawStandalone(seed, options) : drawEnsemble(), prng, choices.only);
}

/** Undefined for the seeds outside of {@link PROFILES}. */
export function drawProfiled(seed: number, choices: Choices): Scenario | undefined {
  const profile = PROFILES[Math.abs(seed) % PROFILES_EVERY];
  if (profile === undefined) return undefined;
  const prng = new Prng(seed).fork("profile");
  const { servers, standalone = hasDefaults(choices) && prng.chance(1, 6), ...rest } = choices;
  const options = { ...rest, ...drawServers(prng, servers) };
  const drawn = standalone ? drawStandalone(seed, options, profile) : drawScenario(seed, options, profile);
  const mayRemove = choices.only?.includes("removeFiles") ?? true;
  return mayRemove && prng.chance(1, 5) ? withRemovals(drawn, prng, choices.only) : drawn;
}

function drawDeposed(seed: number, { servers, standalone, planner, ...rest }: Choices): Scenario | undefined {
  const prng = new Prng(seed).fork("has a deposed leader");
  if (standalone === true || planner === false || !prng.chance(1, DEPOSED_ONE_IN)) return undefined;
  return drawDeposedLeader(seed, { ...rest, ...drawServers(prng, servers) });
}

/** Undefined for most seeds, and if the campaign has its own settings, which need not suit a wide-area network. */
export function incidentOf(seed: number, choices: Choices): Scenario | undefined {
  const { servers, only, planner, config, ensemble } = choices;
  if (!new Prng(seed).fork("has an incident").chance(1, INCIDENT_ONE_IN)) return undefined;
  if (planner === false || (config ?? ensemble) !== undefined) return undefined;
  const prng = new Prng(seed).fork("incident servers");
  const { standalone = hasDefaults(choices) && prng.chance(1, 10) } = choices;
  return drawIncident(seed, { ...(only && { only }), ...drawServers(prng, servers) }, standalone);
}

function hasDefaults({ servers, only, config, ensemble }: Choices): boolean {
  return [servers, only, config, ensemble].every((one) => one === undefined);
}

function runSurvey(search: SeedSearch, seed: number, choices: Choices): void {
  const { servers, standalone, ...rest } = choices;
  const options = { ...rest, ...drawServers(new Prng(seed).fork("servers"), servers) };
  const isAny = standalone === undefined && hasDefaults(choices);
  for (const one of surveyOf(seed, options, isAny ? "any" : standalone === true ? "standalone" : "ensemble"))
    if (!search.hasFailed) search.runAlone(one);
}

/** Adds dense runs to a seed's other runs, until they have spent their budget or one fails. */
function runDense(search: SeedSearch, seed: number, { servers, ...rest }: Choices): void {
  const prng = new Prng(seed).fork("dense servers");
  for (let nth = 0, spent = 0; (isSurveySeed(seed) ? nth < 2 : spent < DENSE_EVENTS) && !search.hasFailed; nth++) {
    const dense = drawDense(seed, nth, { ...rest, ...drawServers(prng, servers) });
    search.runDense({ ...dense, scenario: { ...dense.scenario, failFast: true } });
    spent += search.reports.at(-1)!.events;
  }
}

function drawServers(prng: Prng, range: Choices["servers"]): Pick<DrawOptions, "servers"> {
  return range === undefined ? {} : { servers: range[0] + prng.below(range[1] - range[0] + 1) };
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
    const { scenario: first, ...limits } = generate(seed, choices);
    search = new SeedSearch(
      { ...first, failFast: true },
      { ...options, only: choices.only, from: 0, events: 0, ...limits },
    );
    search.run();
    if (choices.planner !== false) runSurvey(search, seed, choices);
    if (choices.planner !== false && choices.standalone !== true) runDense(search, seed, choices);
    const isAny = choices.planner !== false && choices.standalone !== false && hasDefaults(choices);
    if (isAny && seed % STANDALONE_DENSE_EVERY === 0 && !search.hasFailed) {
      const dense = drawStandaloneDense(seed);
      search.runDense({ ...dense, scenario: { ...dense.scenario, failFast: true } });
    }
    if (choices.planner !== false && hasRemovals(seed, choices) && !search.hasFailed)
      search.runAlone({ ...drawWithRemovals(seed, choices), failFast: true });
    const profiled = choices.planner === false || search.hasFailed ? undefined : drawProfiled(seed, choices);
    if (profiled !== undefined) search.runAlone({ ...profiled, failFast: true });
    const deposed = search.hasFailed ? undefined : drawDeposed(seed, choices);
    if (deposed !== undefined) search.runAlone({ ...deposed, failFast: true });
    const incident = search.hasFailed ? undefined : incidentOf(seed, choices);
    if (incident !== undefined) search.runAlone({ ...incident, failFast: true });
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
