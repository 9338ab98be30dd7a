/** Draws the value of each run from a fast-check arbitrary, and shrinks the value of a run that fails. */
import type { Arbitrary, Value } from "fast-check";
import { Prng } from "../../core/base/prng.ts";
import { isSameFailure } from "../report/shrink.ts";
import type { Outcome } from "../run/run.ts";
import type { Draw, Found, ValueSource } from "../search/values.ts";
import { isPrecondition } from "../base/errors.ts";
import type { Library } from "./library.ts";
import { fixSchedulerCopies, randomnessOf, unusedCopy, withHooks } from "./library.ts";
import type { FastCheckParameters } from "./parameters.ts";
import { RunWarnings } from "../warnings/collect.ts";

/** Resolves with undefined if `fc.pre` rejects the value. */
type Attempt<T> = (value: T) => Promise<Outcome | undefined>;
/** Reading `Value.value` twice may give two objects, and shrinking needs the one that was run. */
type Candidate<T> = Pick<Value<T>, "value" | "context">;

const SKIPS_PER_SEED = 1000;

export class DrawnValues<T> implements ValueSource<T> {
  readonly warnings: RunWarnings = new RunWarnings();
  readonly #fc: Library;
  readonly #arbitrary: Arbitrary<T>;
  readonly #examples: readonly T[];
  readonly #parameters: FastCheckParameters<unknown>;
  /** How many more values `fc.pre` may reject in this test, if the test has limited them. */
  #skipsLeft: number | undefined;

  constructor(
    fc: Library,
    arbitrary: Arbitrary<T>,
    examples: readonly T[],
    parameters: FastCheckParameters<unknown>,
    runs: number,
  ) {
    this.#fc = fc;
    this.#arbitrary = arbitrary;
    this.#examples = examples;
    this.#parameters = parameters;
    this.#skipsLeft = parameters.maxSkipsPerRun && parameters.maxSkipsPerRun * runs;
  }

  get examples(): number {
    return this.#examples.length;
  }
  copy(value: T): T {
    return unusedCopy(value);
  }
  describe(value: T): string {
    return this.#fc.stringify(value);
  }
  readonly around = <Result>(run: () => Promise<Result>): Promise<Result> =>
    withHooks(this.#fc, run, () => this.warnings.raise("fast-check-plugins", {}));

  async search(draw: Draw, run: (value: T) => Promise<Outcome>): Promise<Found<T>> {
    const attempt: Attempt<T> = (value) =>
      run(value).catch((error: unknown) => (isPrecondition(error) ? undefined : Promise.reject(error)));
    let skips = 0;
    for await (const first of this.#candidates(draw)) {
      const outcome = await attempt(first.value);
      if (outcome?.violation !== undefined) return this.#shrink(first, outcome, attempt, draw);
      if (outcome !== undefined) return { values: first.value, outcome };
      skips++;
      if (this.#skipsLeft === undefined ? skips > SKIPS_PER_SEED : --this.#skipsLeft < 0) break;
    }
    const what = this.#skipsLeft === undefined ? `all ${skips} values for seed ${draw.seed}` : "too many values";
    throw new Error(`fc.pre rejected ${what}. Narrow the arbitrary, or raise maxSkipsPerRun.`);
  }

  async *#candidates({ seed, example }: Draw): AsyncIterable<Candidate<T>> {
    if (example !== undefined) {
      if (example >= this.examples) throw new RangeError(`the saved run needs examples.${example}, which is missing`);
      yield { value: this.copy(this.#examples[example]!), context: undefined };
      this.warnings.raise("rejected-example", { example });
    }
    const { randomType, unbiased = false } = this.#parameters;
    // A first value is biased toward small and extreme ones; most seeds should get an ordinary one.
    const isBiased = !unbiased && seed % 4 === 0;
    for await (const [random, bias] of randomnessOf({
      seed: new Prng(seed).next() | 0,
      ...(randomType && { randomType }),
    })) {
      const { value, context } = this.#arbitrary.generate(random, isBiased ? bias : undefined);
      fixSchedulerCopies(value);
      yield { value, context };
    }
  }

  /** As fast-check does: goes on from the first smaller value that fails in the same way. */
  async #shrink(first: Candidate<T>, failure: Outcome, attempt: Attempt<T>, draw: Draw): Promise<Found<T>> {
    const { endOnFailure = false, verbose = 0 } = this.#parameters;
    let [best, outcome, runs] = [first, failure, 0];
    const tried: string[] = [];
    const note = (value: T, fails: boolean): void => {
      if (Number(verbose) >= (fails ? 1 : 2)) tried.push(`  ${fails ? "fails" : "passes"}: ${this.describe(value)}`);
    };
    const found = (isCutShort: boolean): Found<T> => ({
      values: best.value,
      outcome,
      shrinking: { runs, isCutShort, tried },
    });
    note(first.value, true);
    const isExample = draw.example !== undefined && first.context === undefined;
    if (endOnFailure || (isExample && !this.#arbitrary.canShrinkWithoutContext(first.value))) return found(false);
    for (let from: Candidate<T> | undefined; from !== best;) {
      from = best;
      for (const { value, context } of this.#arbitrary.shrink(from.value, from.context)) {
        if (!draw.mayShrink(runs)) return found(true);
        runs++;
        const next = await attempt(value);
        const fails = next !== undefined && isSameFailure(next, outcome);
        note(value, fails);
        if (!fails) continue;
        [best, outcome] = [{ value, context }, next];
        break;
      }
    }
    return found(false);
  }
}
