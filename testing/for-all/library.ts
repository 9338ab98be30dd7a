/**
 * The parts of fast-check that `forAll` uses, in a way that works with its versions 4 and 5. `forAll` does not leave the
 * loop to `fc.assert`, because the fault search chooses the seeds and runs some of them several times.
 */
import RealModule from "node:module";
import * as imported from "fast-check";
import { cloneMethod, hasCloneMethod } from "fast-check";

export type Library = typeof imported;

/** Each of these has a counterpart in `forAll`, which applies it to the whole test. */
const NEUTRAL = {
  numRuns: 1,
  examples: [],
  path: undefined,
  timeout: undefined,
  interruptAfterTimeLimit: undefined,
  skipAllAfterTimeLimit: undefined,
  reporter: undefined,
  asyncReporter: undefined,
} as unknown as imported.Parameters<unknown>;

/**
 * The copy of fast-check that made an arbitrary, and so holds the test's global settings. `require` and `import` load
 * different copies of version 4. Undefined for a third copy.
 */
export function libraryOf(arbitrary: unknown): Library | undefined {
  if (arbitrary instanceof imported.Arbitrary) return imported;
  const required = RealModule.createRequire(import.meta.url)("fast-check") as Library;
  return arbitrary instanceof required.Arbitrary ? required : undefined;
}

/** What an arbitrary's `shrink` returns: an iterator, or in version 4 of fast-check a stream. */
export type Shrinks<T> = ReturnType<imported.Arbitrary<T>["shrink"]>;

export function streamOf<T>(values: IteratorObject<imported.Value<T>>): Shrinks<T> {
  const { stream } = imported as { readonly stream?: (values: unknown) => Shrinks<T> };
  return stream?.(values) ?? values;
}

/** What an arbitrary generates a value from. */
export type Randomness = readonly [random: imported.Random, bias: number | undefined];

type Sampling = Pick<imported.Parameters, "seed" | "randomType">;

class RandomnessArbitrary extends imported.Arbitrary<Randomness> {
  override generate(random: imported.Random, bias: number | undefined): imported.Value<Randomness> {
    return new imported.Value([random.clone(), bias], undefined);
  }
  override canShrinkWithoutContext(_value: unknown): _value is Randomness {
    return false;
  }
  override shrink(): never {
    throw new Error("randomness is never shrunk");
  }
}

/** The endless sequence with which `fc.assert` would generate values for these parameters. */
export async function* randomnessOf(parameters: Sampling): AsyncIterable<Randomness> {
  for (let done = 0, count = 1; ; done = count, count *= 2) yield* (await sample(parameters, count)).slice(done);
}

function sample(parameters: Sampling, numRuns: number): Randomness[] | Promise<Randomness[]> {
  // Version 4 refuses the global hooks of async properties here, and version 5 would call the global plugins.
  const isolated = { ...parameters, numRuns, noGlobalPlugins: true };
  const settings = imported.readConfigureGlobal();
  imported.resetConfigureGlobal();
  try {
    return imported.sample(new RandomnessArbitrary(), isolated);
  } finally {
    imported.configureGlobal(settings);
  }
}

/**
 * An unused copy of a value that records its use, such as that of `fc.gen()`. fast-check's own copy of a tuple or record
 * loses the fields after the last such value, so these are copied here. What a test has mapped from a tuple cannot be
 * copied safely, and is reused.
 */
export function unusedCopy<T>(value: T): T {
  if (!hasCloneMethod(value)) return value;
  if (Array.isArray(value)) return value.map(unusedCopy) as T;
  const isMapped = Object.getOwnPropertyDescriptor(value, cloneMethod)?.get !== undefined;
  if (!isMapped) return value[cloneMethod]();
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return value;
  const fields = Object.entries(value).map(([key, field]) => [key, unusedCopy(field)]);
  return Object.setPrototypeOf(Object.fromEntries(fields), prototype);
}

/**
 * Makes every copy of an `fc.scheduler()` in `value` choose the same order, so that a failure can be repeated. In
 * fast-check, the copies of one scheduler share their randomness, and only a copy of the newest copy starts afresh.
 */
export function fixSchedulerCopies(value: unknown): void {
  const parts = new Set([value]);
  for (const part of parts) {
    if (!hasCloneMethod(part)) continue;
    if (!("scheduleSequence" in part)) {
      for (const inner of Object.values(part)) parts.add(inner);
      continue;
    }
    let newest = part[cloneMethod]() as typeof part;
    const copy = (): typeof part => {
      const fresh = newest;
      newest = fresh[cloneMethod]() as typeof part;
      return Object.assign(fresh, { [cloneMethod]: copy });
    };
    part[cloneMethod] = copy;
  }
}

/**
 * Calls `run` as the only run of a property, so that the global hooks and plugins surround it. `onPlugins` is called if
 * there are global plugins.
 */
export async function withHooks<T>(fc: Library, run: () => Promise<T>, onPlugins: () => void): Promise<T> {
  let running: Promise<T> | undefined;
  const property = fc.asyncProperty(fc.constant(undefined), async () => {
    await (running = run()).catch(() => {});
  });
  const last = (index: number): object => (index > 0 && onPlugins(), {});
  try {
    await fc.assert(property, { ...NEUTRAL, plugins: [last] });
  } finally {
    // A plugin with a time limit does not wait for the run, and two runs must never overlap.
    await running?.catch(() => {});
  }
  return running!;
}
