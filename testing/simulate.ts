/**
 * `simulate`: runs a test against a simulated ensemble, seed after seed. The first failure is shrunk, reported and
 * saved. Faults are generated ("drawn") from the seed, or "placed" by a search at points in a process, such as its
 * requests.
 */
import { inspect } from "node:util";
import { KINDS_BY_NAME } from "./search/point-faults.ts";
import type { Millis } from "../core/actor.ts";
import "./register.ts";
import type { Summary } from "./coverage.ts";
import { Coverage } from "./coverage.ts";
import { GENERATED, scaled } from "./faults.ts";
import { validateOptions } from "./options.ts";
import { plural } from "../sim/base/text.ts";
import type { Regression } from "./regressions.ts";
import { bodyOf, describeUnstruck, faultsToSave, planOf, readRegressions, runRegression } from "./regressions.ts";
import { runChecks, selfCheck } from "./report/self-check.ts";
import { FileHistory } from "./runtime/file-history.ts";
import { simulateVitestTimers } from "./runtime/vitest-timers.ts";
import { isDrawn } from "./search/schedule.ts";
import { Search } from "./search/search.ts";
import type { ValueSource } from "./search/values.ts";
import { bodyWith, runSeed } from "./search/values.ts";
import { explain, replay } from "./report/explain.ts";
import { encodeValues, readRun } from "./report/saved-run.ts";
import { shrinkFaults } from "./report/shrink.ts";
import { SimulationError } from "./report/simulation-error.ts";
import type { Body, RunObserver, RunPlan } from "./run.ts";
import { FAULT_PERIOD } from "./run.ts";
import { keepDate } from "./runtime/globals.ts";
import { callers, realProcess } from "./runtime/platform.ts";
import { running } from "./runtime/runtime.ts";
import { toSeed } from "./seeds.ts";
import type { RealKind, Settings } from "./settings.ts";
import { currentTest, readSettings } from "./settings.ts";
import type { World } from "./world.ts";

/** Options of {@link simulate}. Durations are in virtual milliseconds, except `shrinkFor`. */
export interface SimulateOptions<Values = unknown> extends Omit<
  RunPlan,
  | "seed"
  | "latencies"
  | "listeners"
  | "drawn"
  | "jobsOnly"
  | "keepsContainers"
  | "earlierTcp"
  | "prolongsOnce"
  | "delaysFailover"
  | "learnedPeriod"
  | "search"
> {
  /** Default: the test's name in vitest or jest. */
  readonly name?: string;
  /** The number of seeds. Default 100. `VIVARIUM_RUNS` overrides any value but 1. */
  readonly runs?: number;
  /** The first seed, a number or text. Default 1. `VIVARIUM_SEED` overrides it. */
  readonly seed?: number | string;
  /** Use real server processes and real time. `VIVARIUM_REAL` overrides it. */
  readonly real?: RealKind;
  /** Real milliseconds to spend on shrinking the faults of a failure. Default 1500. */
  readonly shrinkFor?: Millis;
  /** Saved runs to run first, by path from the working directory or URL. Each must pass, and its faults must strike. */
  readonly regressions?: readonly (string | URL)[];
  /** Warnings fail the test, except those that a sound test may get too. */
  readonly strict?: boolean;
  /** Tries every single fault at every point of one seed, in at most `runs` runs (then by default 10000). */
  readonly exhaustive?: boolean;
  /** Generated data. It is passed to the body, saved with a failure, and restored on replay. */
  readonly values?: Values;
}

const RUNS = 100;
const EXHAUSTIVE_RUNS = 10_000;
/** The slow checks for real timers and shared promises run in the first 3 runs, and then in every 10th. */
const WATCHED_FIRST = 3;
const WATCHED_EVERY = 10;
const SHRINK_FOR: Millis = 1500;
const warned = new Set<string>();
/** The fast-check properties whose first example has had the slow checks. */
const watched = new Set<string>();

/**
 * Runs `body` against a simulated ensemble once per seed, with faults. Resolves with what the runs exercised. At the
 * first violation it shrinks the faults, saves the run in `.vivarium`, and rejects with a {@link SimulationError}.
 * Rejects with a TypeError for an invalid option.
 *
 * Inside a fast-check property it resolves with undefined, because fast-check takes an object for a failure.
 */
export async function simulate<Values = undefined>(
  options: SimulateOptions<Values>,
  body: (world: World, values: Values) => unknown,
): Promise<Summary & void> {
  const isExample =
    GENERATED.has(options?.faults as object) ||
    callers(30).some((site) => /node_modules.*fast-check[/\\]lib/.test(site));
  const summary = await runTest(options, body, { isExample });
  return (isExample ? undefined : summary) as Summary & void;
}

/** `isExample`: the call is one example of a fast-check property, so its coverage says little. */
export async function runTest<Values>(
  options: SimulateOptions<Values>,
  body: (world: World, values: Values) => unknown,
  { isExample = false, source }: { readonly isExample?: boolean; readonly source?: ValueSource<Values> },
): Promise<Summary> {
  if (running() !== undefined) throw new Error("a simulation cannot run in a process of another one");
  keepDate();
  validateOptions(options, body, FAULT_PERIOD);
  simulateVitestTimers();
  const test = currentTest();
  const {
    name = test?.name ?? "simulation",
    exhaustive = false,
    runs = exhaustive ? EXHAUSTIVE_RUNS : RUNS,
    seed: first = 1,
    shrinkFor = SHRINK_FOR,
    real,
    strict,
    values: given,
    regressions: files = [],
    ...plan
  } = options;
  if (typeof plan.faults?.[0] === "string")
    plan.faults = (plan.faults as string[]).flatMap((fault) => KINDS_BY_NAME.get(fault) ?? fault);
  const settings = readSettings(process.env);
  // Not an import, which jest would replace by a test's mock.
  if (settings.startedFile !== undefined)
    realProcess.getBuiltinModule("node:fs").writeFileSync(settings.startedFile, "");
  const from = settings.seed ?? toSeed(first);
  const requested = options.runs === 1 ? undefined : settings.runs;
  const kind = settings.real ?? real;
  const coverage = new Coverage(plan.known);
  const subject = { body, source, given };
  const regressions = readRegressions(files);

  const replayed = savedRunToReplay(
    settings.replay,
    name,
    test?.runner === "jest" ? (options.name ?? "simulation") : name,
  );
  // A replay is asked for to see the failure, also a known one.
  if (replayed !== undefined) plan.known = [];
  if (kind !== undefined) {
    const { simulateForReal } = await import("./backend/real-run.ts");
    const savedRuns = replayed === undefined ? [...regressions.map((one) => one.saved), undefined] : [replayed.saved];
    for (const saved of savedRuns) {
      const fixed = saved === undefined ? { ...plan, seed: from } : planOf(plan, saved);
      const seeds = seedsOfShard(fixed.seed, requested ?? 1, settings.shard);
      const bodyFor = (seed: number): Promise<Body> => bodyOf({ ...plan, seed }, subject, saved);
      await simulateForReal(name, fixed, bodyFor, { kind, seeds, coverage, slower: settings.slower ?? 1 });
    }
    warn(name, coverage.summary.warnings);
    return coverage.summary;
  }
  if (replayed !== undefined) {
    const { saved } = replayed;
    const run = await replay(name, planOf(plan, saved), await bodyOf({ ...plan, seed: saved.seed }, subject, saved));
    const what = describeUnstruck(replayed, run);
    if (what !== undefined) {
      const property = "no warnings";
      if (strict === true)
        throw new SimulationError(`${property}: ${what}.`, { property, what, at: 0 }, saved.seed, undefined);
      run.notes.add(`${what}.`);
      warn(name, [`${what}.`]);
    }
    coverage.add(run);
    return coverage.summary;
  }
  for (const regression of regressions) coverage.add(await runRegression(name, plan, subject, regression));

  const fileHistory = new FileHistory();
  const period = plan.faultPeriod ?? plan.troubleFor;
  const isGenerated = isDrawn(plan.faults);
  const search = new Search({
    first: from + settings.shard.nth - 1,
    step: settings.shard.of,
    count: Math.max(0, Math.ceil(((requested ?? runs) - settings.shard.nth + 1) / settings.shard.of)),
    isGenerated,
    mayPartition: (plan.faults as readonly unknown[] | undefined)?.includes("partition") ?? true,
    isExhaustive: exhaustive,
    needsEverySeed: !isGenerated && options.runs !== undefined,
    period: period ?? scaled(FAULT_PERIOD, plan),
    isPeriodSet: period !== undefined,
  });
  const plans = search.runs();
  for (let nth = 1, next = plans.next(); next.done !== true; nth++) {
    const { seed, learnedPeriod } = next.value;
    // The checks are slow, and a fast-check property calls `simulate` for each of its examples.
    const hasSlowChecks = isExample ? !watched.has(name) : nth <= WATCHED_FIRST || nth % WATCHED_EVERY === 0;
    if (isExample) watched.add(name);
    const observers = (): RunObserver[] => [runChecks(fileHistory), ...(hasSlowChecks ? [selfCheck()] : [])];
    const { values, outcome, foundWith } = await runSeed({ ...plan, ...next.value }, subject, observers);
    coverage.add(outcome.coverage);
    if (outcome.violation === undefined) {
      next = plans.next(outcome);
      continue;
    }
    const small = await shrinkFaults(
      { ...plan, seed, learnedPeriod },
      bodyWith(subject, values),
      outcome,
      performance.now() + shrinkFor,
    );
    const hasValues = source !== undefined || values !== undefined;
    const encoded = hasValues ? encodeValues(values) : undefined;
    const shrunkFrom = `${plural(small.tries, "more run")} shrank ${plural(outcome.faults.length, "scheduled fault")} to ${small.faults.length}`;
    const notes = [
      `Found in run ${nth}, with seed ${seed}${small.tries === 0 ? "" : `; ${shrunkFrom}`}.`,
      ...(hasValues ? [`Values: ${source?.describe(values) ?? inspect(values, { depth: 5 })}`] : []),
      ...outcome.coverage.notes,
    ];
    if (encoded === undefined && source === undefined && (isExample || hasValues)) {
      notes.push(
        "The saved run has the faults but no other generated values. To replay those, use forAll from vivarium/testing/fast-check, or pass plain data in the option values.",
      );
    }
    // With concurrent tests, the runner's current test may be another one.
    const origin = options.name === undefined ? test : test && { ...test, name: undefined };
    const shrunk = { ...plan, seed, learnedPeriod, faults: small.faults, drawn: small.drawn };
    const unshrunk = source !== undefined && encoded === undefined ? foundWith : undefined;
    throw await explain(
      shrunk,
      bodyWith(subject, values),
      { ...small, faults: faultsToSave(small) },
      { name, test: origin, notes, values: encoded, foundWith: unshrunk, keep: regressions.map(({ file }) => file) },
    );
  }
  coverage.addSearch(search);

  const { summary } = coverage;
  const fail = (property: string, what: string): Error => {
    const others = summary.warnings.filter((warning) => !warning.startsWith(what));
    return new SimulationError(
      [`${property}: ${what} (${summary.runs} ${summary.runs === 1 ? "run" : "runs"})`, ...others].join("\n\n"),
      { property, what, at: 0 },
      from,
      undefined,
    );
  };
  // With fewer runs than the test asks for, a rare state may be missed by chance.
  if (summary.runs - regressions.length >= runs || search.isComplete) {
    const [unmet] = isExample ? coverage.unmet("sometimes") : coverage.unmet("fault", "sometimes");
    if (unmet?.kind === "fault") throw fail("every armed fault strikes", unmet.unmet);
    if (unmet !== undefined) throw fail(unmet.name, unmet.unmet);
    const [warning] = coverage.strictWarnings;
    if (strict === true && warning !== undefined) throw fail("no warnings", warning);
  }
  if (strict === true && coverage.notes.length > 0) throw fail("no warnings", coverage.notes[0]!);
  warn(name, isExample ? coverage.notes : summary.warnings);
  return summary;
}

/** `formerName`: format 1 had no test names under jest. */
function savedRunToReplay(file: string | undefined, name: string, formerName: string): Regression | undefined {
  if (file === undefined) return undefined;
  const saved = readRun(file);
  if (saved.test === name || (saved.version === undefined && saved.test === formerName)) return { file, saved };
  console.warn(`${file} is a run of "${saved.test}". This is "${name}": not replaying it.`);
  return undefined;
}

/** Prints each warning once for a test. */
function warn(name: string, warnings: readonly string[]): void {
  for (const line of warnings.map((warning) => `vivarium: ${name}: ${warning}`)) {
    if (!warned.has(line)) console.warn(line);
    warned.add(line);
  }
}

function* seedsOfShard(first: number, count: number, { nth, of }: Settings["shard"]): Iterable<number> {
  for (let seed = first + nth - 1; seed < first + count; seed += of) yield seed;
}
