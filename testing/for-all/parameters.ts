/** Translates fast-check's parameters, in the options of `forAll` or in `fc.configureGlobal`, to the kit's options. */
import type { WithFaultInputs } from "../../sim/faults/input.ts";
import type { PlannedFault } from "../faults/faults.ts";
import type { Parameters } from "fast-check";
import * as v from "valibot";
import { count, natural, plain, read } from "../../sim/base/schema.ts";
import type { SimulateOptions } from "../simulate/options.ts";
import { warning } from "../warnings/warning.ts";
import type { Warning } from "../warnings/warning.ts";

/** The parameters of fast-check that `forAll` takes. */
export interface FastCheckParameters<Values> {
  /**
   * The same as `runs`. A test with the option `exhaustive` or `runFor` ignores a global `numRuns`.
   */
  readonly numRuns?: number;
  /**
   * Values to try before the generated ones, each as an array with one value for each arbitrary. They count as runs.
   *
   * For two arbitraries, write `[[7, "a"], [0, ""]]`. Each example gets one run, with faults.
   */
  readonly examples?: readonly Readonly<Values>[];
  /** Reports the first failure without shrinking it. */
  readonly endOnFailure?: boolean;
  /** The report lists the values that failed during shrinking. With 2, it also lists those that passed. */
  readonly verbose?: boolean | number;
  /** No run prefers small and extreme values. By default every fourth run does. */
  readonly unbiased?: boolean;
  /** How many values `fc.pre` may reject, on average for each run. By default it may reject 1000 in each run. */
  readonly maxSkipsPerRun?: number;
  /** The same as `runFor`, except that `runs` keeps its default. */
  readonly interruptAfterTimeLimit?: number;
  /** The generator from which arbitraries draw. */
  readonly randomType?: Parameters["randomType"];
}

/**
 * Options of `forAll`: those of `simulate`, and fast-check's parameters.
 *
 * The global settings `baseSize` and `defaultSizeToMaxWhenMaxSpecified` apply to the arbitraries as usual. The global
 * hooks `beforeEach` and `afterEach`, and their async forms, surround every run, including the runs that shrink or
 * repeat a failure.
 *
 * A global plugin sees each run as a property of its own. So `fc.beforeEach`, `fc.afterEach` and `fc.timeout` work. A
 * plugin that spans several runs, such as `fc.interruptAfterTimeLimit`, does not work. `forAll` cannot tell plugins
 * apart, so any global plugin causes a warning.
 *
 * `forAll` does not support the following parameters. It refuses them in its options, and warns if you set them
 * globally:
 *
 * - Instead of `path`, use the saved run, in `VIVARIUM_REPLAY` or `regressions`.
 * - Instead of `timeout` or `markInterruptAsFailure`, use `doneWithin` for virtual time, and the test runner's timeout
 *   for real time.
 * - Instead of `skipAllAfterTimeLimit`, use `runFor`.
 * - Instead of `reporter`, `asyncReporter` or `noDefaultPlugins`, use `catch`: a `SimulationError` has the violation,
 *   the seed and the saved run.
 * - Instead of `plugins` or `noGlobalPlugins`, use set-up code at the start of the body, or a global plugin.
 * - `skipEqualValues` and `ignoreEqualValues` have no replacement, because the same value meets other faults in each
 *   run.
 *
 * `logger` and `includeErrorInReport` are refused as options too. `forAll` has no statistics to log, and its report
 * always has the error.
 */
export type ForAllOptions<Values = unknown[]> = Omit<SimulateOptions, "values"> & FastCheckParameters<Values>;

/** {@link ForAllOptions} to pass in. */
export type ForAllInput<Values> = WithFaultInputs<ForAllOptions<Values>, PlannedFault>;

export interface Translated {
  readonly options: SimulateOptions<never>;
  readonly parameters: FastCheckParameters<unknown[]>;
  /** About global settings that have no effect here. */
  readonly warnings: readonly Warning[];
}

const flag = v.boolean("expected true or false");
const SUPPORTED = {
  numRuns: v.optional(count),
  examples: v.optional(v.array(v.unknown(), "expected a list of examples")),
  endOnFailure: v.optional(flag),
  verbose: v.optional(v.union([flag, natural], "expected true, false, or a level from 0 to 2")),
  unbiased: v.optional(flag),
  maxSkipsPerRun: v.optional(natural),
  interruptAfterTimeLimit: v.optional(count),
  randomType: v.optional(v.unknown()),
} satisfies Record<keyof FastCheckParameters<unknown>, unknown>;
export const PARAMETER_NAMES: readonly string[] = Object.keys(SUPPORTED);

const REPORTER = "catch the SimulationError, which has the violation, the seed and the saved run";
const EQUAL_VALUES = "leave it out, because the same value meets other faults in each run";
const HOOK = "set up at the start of the body, or pass the hook to fc.configureGlobal or fc.installGlobalPlugin";
/** What to do instead of using each of the other parameters. */
const ALTERNATIVES: Readonly<Record<string, string>> = {
  path: "replay the saved run with VIVARIUM_REPLAY, or name it in regressions",
  timeout: "limit virtual time with doneWithin, and real time with the test runner's timeout",
  skipAllAfterTimeLimit: "use runFor",
  markInterruptAsFailure: "limit real time with the test runner's timeout",
  skipEqualValues: EQUAL_VALUES,
  ignoreEqualValues: EQUAL_VALUES,
  reporter: REPORTER,
  asyncReporter: REPORTER,
  logger: "print the Summary that forAll resolves with, or pass the arbitrary to fc.statistics",
  includeErrorInReport: "leave it out, because the report always has the error",
  plugins: "set up at the start of the body, and limit real time with runFor",
  noDefaultPlugins: REPORTER,
  noGlobalPlugins: "leave it out, because the global plugins surround every run",
  beforeEach: HOOK,
  afterEach: HOOK,
  values: "pass fc.constant(value) as one more arbitrary",
};
/** As global settings these work, or ask for what `forAll` does anyway. */
const FINE_IF_GLOBAL = ["beforeEach", "afterEach", "includeErrorInReport", "logger"];
const RUNS = 100;

export function refuse(problem: string): Error {
  return new TypeError(`forAll: ${problem}`);
}

/** `arity`: the number of arbitraries. Throws a TypeError for a parameter that is invalid or has no counterpart. */
export function translate(given: object, global: object, arity: number): Translated {
  const isSet = ([, value]: [string, unknown]): boolean => value !== undefined;
  const entries = Object.entries(given).filter(isSet);
  for (const [name] of entries)
    if (Object.hasOwn(ALTERNATIVES, name)) throw refuse(`${name} is not supported: ${ALTERNATIVES[name]}`);
  const warnings = Object.entries(global)
    .filter(([name, value]) => value && Object.hasOwn(ALTERNATIVES, name) && !FINE_IF_GLOBAL.includes(name))
    .map(([name]) => warning("fast-check-setting", { name, alternative: ALTERNATIVES[name] }));

  const isParameter = ([name]: [string, unknown]): boolean => PARAMETER_NAMES.includes(name);
  const own: FastCheckParameters<unknown[]> = Object.fromEntries(entries.filter(isParameter));
  const options: SimulateOptions<never> = Object.fromEntries(entries.filter((entry) => !isParameter(entry)));
  if (own.numRuns !== undefined && options.runs !== undefined) throw refuse("numRuns and runs are the same: pass one");
  if (own.interruptAfterTimeLimit !== undefined && options.runFor !== undefined)
    throw refuse("interruptAfterTimeLimit and runFor are the same: pass one");
  const inherited: FastCheckParameters<unknown[]> = Object.fromEntries(
    Object.entries(global).filter((entry) => isSet(entry) && isParameter(entry)),
  );
  // These options have limits of their own, which a setting for ordinary properties should not lower.
  const hasOwnLimit = options.runs !== undefined || options.runFor !== undefined || options.exhaustive === true;
  const parameters = { ...inherited, ...(hasOwnLimit && { numRuns: undefined }), ...own };
  const runFor = options.runFor ?? parameters.interruptAfterTimeLimit;
  const isEndless = parameters.numRuns === Infinity && runFor !== undefined;
  const checked = { ...parameters, numRuns: isEndless ? undefined : plain("", parameters.numRuns) };
  read(v.object(SUPPORTED), checked, refuse);
  for (const [i, example] of (parameters.examples ?? []).entries()) {
    if (!Array.isArray(example) || example.length !== arity)
      throw refuse(`examples.${i}: expected an array with one value for each arbitrary, so of length ${arity}`);
  }

  const keepsDefault = runFor !== undefined && !hasOwnLimit ? RUNS : undefined;
  const runs = isEndless ? undefined : (options.runs ?? parameters.numRuns ?? keepsDefault);
  const seed = seedOf(options.seed ?? (global as Parameters).seed);
  return {
    options: {
      ...(parameters.endOnFailure === true && { shrinkFor: 0 }),
      ...options,
      ...(runs !== undefined && { runs }),
      ...(runFor !== undefined && { runFor }),
      ...(seed !== undefined && { seed }),
    },
    parameters: parameters as FastCheckParameters<unknown[]>,
    warnings,
  };
}

/** fast-check's seeds may be negative or fractional. The kit hashes text to a seed. */
function seedOf(seed: number | string | undefined): number | string | undefined {
  const isOnlyFastChecks = Number.isFinite(seed) && !(Number.isSafeInteger(seed) && Number(seed) >= 0);
  return isOnlyFastChecks ? `fast-check ${seed}` : seed;
}
