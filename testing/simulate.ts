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
import { GENERATED } from "./faults.ts";
import { validateOptions } from "./options.ts";
import { plural } from "../sim/base/text.ts";
import { muted } from "./report/console-output.ts";
import { runChecks, selfCheck } from "./report/self-check.ts";
import { FileHistory } from "./runtime/file-history.ts";
import { simulateVitestTimers } from "./runtime/vitest-timers.ts";
import { isDrawn } from "./search/schedule.ts";
import type { NextRun } from "./search/search.ts";
import { Search } from "./search/search.ts";
import { explain, replay } from "./report/explain.ts";
import { decodeValues, encodeValues, readRun } from "./report/saved-run.ts";
import { shrinkFaults } from "./report/shrink.ts";
import { SimulationError } from "./report/simulation-error.ts";
import type { Body, Outcome, RunPlan } from "./run.ts";
import { runOnce, FAULT_PERIOD } from "./run.ts";
import { keepDate } from "./runtime/globals.ts";
import { callers } from "./runtime/platform.ts";
import { running } from "./runtime/runtime.ts";
import { toSeed } from "./seeds.ts";
import type { RealKind, Settings } from "./settings.ts";
import { currentTest, readSettings } from "./settings.ts";
import { isPrecondition } from "./violation.ts";
import type { World } from "./world.ts";

/** Options of {@link simulate}. Durations are in virtual milliseconds, except `shrinkFor`. */
export interface SimulateOptions<Values = unknown> extends Omit<
  RunPlan,
  "seed" | "latencies" | "listeners" | "drawn" | "jobsOnly" | "keepsContainers" | "earlierTcp" | "search"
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
  /** Warnings fail the test. */
  readonly strict?: boolean;
  /** Tries every single fault at every point of one seed, in at most `runs` runs (then by default 10000). */
  readonly exhaustive?: boolean;
  /** Generated data. It is passed to the body, saved with a failure, and restored on replay. */
  readonly values?: Values;
}

/** Where the body's values come from. */
export interface ValueSource<Values> {
  /** Runs one seed. After a failure, resolves with the smallest values that still fail. */
  search(seed: number, run: (values: Values) => Promise<Outcome>): Promise<{ values: Values; outcome: Outcome }>;
  describe(values: Values): string;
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
    ...plan
  } = options;
  if (typeof plan.faults?.[0] === "string")
    plan.faults = (plan.faults as string[]).flatMap((fault) => KINDS_BY_NAME.get(fault) ?? fault);
  const settings = readSettings(process.env);
  const from = settings.seed ?? toSeed(first);
  const requested = options.runs === 1 ? undefined : settings.runs;
  const kind = settings.real ?? real;
  const coverage = new Coverage();
  const bodyWith = (values: Values): Body => {
    // A body that consumes its values must not change them for shrinking and replay.
    const isPlain = typeof values === "object" && encodeValues(values) !== undefined;
    return (world) => body(world, isPlain ? structuredClone(values) : values);
  };
  const fileHistory = new FileHistory();
  /** Runs a seed. With generated values, a failure is repeated to shrink them. */
  const runSeed = async (next: NextRun, hasSlowChecks = false): Promise<{ values: Values; outcome: Outcome }> => {
    let failed: Outcome | undefined;
    const run = async (values: Values): Promise<Outcome> => {
      // Reuse the faults of the failed run, because the search would choose others each time.
      const placed = failed && isPlaced(next) && { seed: next.seed, faults: failed.faults, drawn: true };
      const observers =
        failed !== undefined ? [muted()] : [runChecks(fileHistory), ...(hasSlowChecks ? [selfCheck()] : [])];
      const again = failed === undefined ? next : placed || { ...next, search: undefined };
      const outcome = await runOnce({ ...plan, ...again }, bodyWith(values), ...observers);
      if (isPrecondition(outcome.violation?.error)) throw outcome.violation!.error;
      if (outcome.violation !== undefined) failed ??= outcome;
      return outcome;
    };
    return source?.search(next.seed, run) ?? { values: given!, outcome: await run(given!) };
  };

  let saved = settings.replay === undefined ? undefined : readRun(settings.replay);
  // Format 1 had no test names under jest.
  const isUnnamed =
    test?.runner === "jest" && saved?.version === undefined && saved?.test === (options.name ?? "simulation");
  if (saved !== undefined && saved.test !== name && !isUnnamed) {
    console.warn(`${settings.replay} is a run of "${saved.test}". This is "${name}": not replaying it.`);
    saved = undefined;
  }
  if (saved !== undefined || kind !== undefined) {
    const format = saved === undefined ? Infinity : (saved.version ?? 1);
    const fixed = {
      ...plan,
      seed: from,
      ...saved,
      jobsOnly: format === 1,
      keepsContainers: format < 3,
      earlierTcp: format < 4,
    };
    const found = saved?.foundWith && { faults: saved.foundWith, drawn: true };
    // Values that could not be saved are generated and shrunk again from the seed.
    const bodyFor = async (seed: number): Promise<Body> =>
      bodyWith(
        saved?.values === undefined
          ? source === undefined
            ? given!
            : (await runSeed({ seed, keepsContainers: fixed.keepsContainers, earlierTcp: fixed.earlierTcp, ...found }))
                .values
          : (decodeValues(saved.values) as Values),
      );
    if (kind === undefined) coverage.add(await replay(name, { ...fixed, ...saved! }, await bodyFor(fixed.seed)));
    else {
      const { simulateForReal } = await import("./backend/real-run.ts");
      const seeds = seedsOfShard(fixed.seed, requested ?? 1, settings.shard);
      await simulateForReal(name, fixed, bodyFor, { kind, seeds, coverage, slower: settings.slower ?? 1 });
      warn(name, coverage.summary.warnings);
    }
    return coverage.summary;
  }

  const isGenerated = isDrawn(plan.faults);
  const search = new Search({
    first: from + settings.shard.nth - 1,
    step: settings.shard.of,
    count: Math.max(0, Math.ceil(((requested ?? runs) - settings.shard.nth + 1) / settings.shard.of)),
    isGenerated,
    isExhaustive: exhaustive,
    needsEverySeed: !isGenerated && options.runs !== undefined,
  });
  const plans = search.runs();
  for (let nth = 1, next = plans.next(); next.done !== true; nth++) {
    const { seed } = next.value;
    // The checks are slow, and a fast-check property calls `simulate` for each of its examples.
    const hasSlowChecks = isExample ? !watched.has(name) : nth <= WATCHED_FIRST || nth % WATCHED_EVERY === 0;
    if (isExample) watched.add(name);
    const { values, outcome } = await runSeed(next.value, hasSlowChecks);
    coverage.add(outcome.coverage);
    if (outcome.violation === undefined) {
      next = plans.next(outcome);
      continue;
    }
    const small = await shrinkFaults({ ...plan, seed }, bodyWith(values), outcome, performance.now() + shrinkFor);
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
    const shrunk = { ...plan, seed, faults: small.faults, drawn: small.drawn };
    const foundWith =
      source !== undefined && encoded === undefined && isPlaced(next.value) ? outcome.faults : undefined;
    throw await explain(shrunk, bodyWith(values), small, { name, test: origin, notes, values: encoded, foundWith });
  }
  coverage.addSearch(search.coverage, search.warnings);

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
  if (summary.runs >= runs || search.isComplete) {
    const [unmet] = isExample ? coverage.unmet("sometimes") : coverage.unmet("fault", "sometimes");
    if (unmet?.kind === "fault") throw fail("every armed fault strikes", unmet.unmet);
    if (unmet !== undefined) throw fail(unmet.name, unmet.unmet);
    if (strict === true && summary.warnings.length > 0) throw fail("no warnings", summary.warnings[0]!);
  }
  if (strict === true && coverage.notes.length > 0) throw fail("no warnings", coverage.notes[0]!);
  warn(name, isExample ? coverage.notes : summary.warnings);
  return summary;
}

/** True if the seed alone does not determine the run's faults. */
function isPlaced({ search, faults }: NextRun): boolean {
  return search === undefined ? faults !== undefined : search.draws !== "random";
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
