/** `forAll`: reads its arguments as `fc.asyncProperty` does, and runs the test with values from the arbitraries. */
import * as imported from "fast-check";
import { plural } from "../../sim/base/text.ts";
import type { Summary } from "../simulate/coverage.ts";
import { isPrecondition } from "../base/errors.ts";
import { failingOn } from "../properties/properties.ts";
import { runTest } from "../simulate/simulate.ts";
import type { World } from "../world/world.ts";
import { DrawnValues } from "./drawn-values.ts";
import { libraryOf } from "./library.ts";
import type { ForAllInput } from "./parameters.ts";
import { PARAMETER_NAMES, refuse, translate } from "./parameters.ts";

type Arbitraries<Values extends unknown[]> = { [Key in keyof Values]: imported.Arbitrary<Values[Key]> };
type Body<Values extends unknown[]> = (world: World, ...values: Values) => unknown;

const USAGE = "expected forAll(options, ...arbitraries, (world, ...values) => …), where the options may be left out";
const RUNS = 100;

/**
 * `simulate` with a value from each arbitrary for each seed. A body that returns false fails. A failure shrinks the
 * values and then the faults, and `VIVARIUM_REPLAY` replays both. `fc.pre` in the body draws other values.
 *
 * An option overrides a setting of `fc.configureGlobal`. A seed gives other values here than in `fc.assert`.
 */
export function forAll<Values extends [unknown, ...unknown[]]>(
  ...args: [...arbitraries: Arbitraries<Values>, body: Body<Values>]
): Promise<Summary>;
export function forAll<Values extends [unknown, ...unknown[]]>(
  options: ForAllInput<NoInfer<Values>>,
  ...args: [...arbitraries: Arbitraries<Values>, body: Body<Values>]
): Promise<Summary>;
export function forAll<Value>(
  options: ForAllInput<[NoInfer<Value>]>,
  arbitrary: imported.Arbitrary<Value>,
  body: (world: World, value: Value) => unknown,
): Promise<Summary>;
export async function forAll(...args: unknown[]): Promise<Summary> {
  const { given, arbitraries, body } = splitArguments(args);
  const library = libraryOf(arbitraries[0]);
  const fc = library ?? imported;
  const { options, parameters, warnings } = translate(given, fc.readConfigureGlobal(), arbitraries.length);
  // Saved runs hold the value of a single arbitrary without an array around it.
  const isSingle = arbitraries.length === 1;
  const arbitrary = isSingle ? arbitraries[0]! : fc.tuple(...arbitraries);
  const examples = (parameters.examples ?? []).map((example) => (isSingle ? example[0] : example));
  const runs = options.runs ?? (options.runFor !== undefined || options.exhaustive === true ? Infinity : RUNS);
  const source = new DrawnValues(fc, arbitrary, examples, parameters, runs);
  for (const warning of warnings) source.warnings.add(warning);
  if (library === undefined) source.warnings.raise("fast-check-copy", {});
  if (!isPrecondition(new fc.PreconditionFailure())) source.warnings.raise("fast-check-version", {});
  if (options.exhaustive === true) source.warnings.raise("exhaustive-one-value", {});

  const spread = (world: World, values: unknown): unknown => {
    if (isSingle) return body(world, values);
    if (Array.isArray(values) && values.length === arbitraries.length) return body(world, ...values);
    throw refuse(`the saved run does not have ${plural(arbitraries.length, "value")}: the test had other arbitraries`);
  };
  // fast-check also fails on a true value other than `true`, but a body often returns the process that it has started.
  const judged = failingOn((result) => !result && result !== undefined, spread);
  return runTest<unknown>(options, judged, {
    source,
    caller: { name: "forAll", options: PARAMETER_NAMES },
  });
}

function isArbitrary(value: unknown): value is imported.Arbitrary<unknown> {
  return typeof Object(value).generate === "function" && typeof Object(value).canShrinkWithoutContext === "function";
}

/** Throws a TypeError that names the mistake. */
function splitArguments(args: readonly unknown[]): {
  readonly given: object;
  readonly arbitraries: imported.Arbitrary<unknown>[];
  readonly body: Body<unknown[]>;
} {
  if (args.some((one) => typeof Object(one).generate === "function" && typeof Object(one).run === "function"))
    throw refuse(`${USAGE}; pass the arbitraries and the body without fc.property around them`);
  const hasOptions = !isArbitrary(args[0]) && typeof args[0] !== "function";
  const [given = {}, ...arbitraries] = hasOptions ? args : [{}, ...args];
  const body = arbitraries.pop();
  if (typeof arbitraries.at(-1) === "function" && typeof body === "object")
    throw refuse(`${USAGE}; the options come first`);
  if (typeof given !== "object" || typeof body !== "function") throw refuse(USAGE);
  const isNested = (one: unknown): boolean => !isArbitrary(one) && Object.values(Object(one)).some(isArbitrary);
  if (arbitraries.some(isNested) || (arbitraries.length === 0 && isNested(given)))
    throw refuse(`${USAGE}; combine the arbitraries of an object or array with fc.record or fc.tuple`);
  if (arbitraries.length === 0) throw refuse(`${USAGE}; for a test without arbitraries, use simulate`);
  const wrong = arbitraries.findIndex((one) => !isArbitrary(one));
  if (wrong >= 0) {
    const hint = typeof arbitraries[wrong] === "function" ? ", but a function: call it, as in fc.nat()" : "";
    throw refuse(`argument ${wrong + (hasOptions ? 2 : 1)} is not an arbitrary${hint}`);
  }
  const [name] = Object.entries(given ?? {}).find(([, value]) => isArbitrary(value)) ?? [];
  if (name !== undefined) throw refuse(`${name}: an option cannot be an arbitrary; use simulate in fc.asyncProperty`);
  return {
    given: given ?? {},
    arbitraries: arbitraries as imported.Arbitrary<unknown>[],
    body: body as Body<unknown[]>,
  };
}
