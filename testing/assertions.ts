/**
 * Lets a condition state its claim with `expect` and return nothing, as in vitest. A condition that returns nothing for
 * another reason, such as a missing `return` or a missing node, must not pass, so the calls of `expect` are counted.
 */
import { types } from "node:util";
import type { Goal } from "./coverage.ts";
import { canCountExpects, countOfExpects, isResultOfExpect, isUntrackedOfJest } from "./runners/expect-calls.ts";
import type { Expectation } from "./runners/expectation.ts";
import { collectExpectations } from "./runners/expectation.ts";
import { reportInCondition } from "./runners/unused-expects.ts";
import type { World } from "./world.ts";

/** A `return` of anything but `true` or an assertion. */
const RETURNS_RESULT = /\breturn\b(?![ \t]*([;}\r\n]|true\b)|[\w \t(),.]*\bexpect\b)/;

function sourceOf(condition: () => unknown): string {
  return String(condition).replace(/\/\*[^]*?\*\/|(?<!:)\/\/.*/g, "");
}

/** Whether the function's body is a block that neither returns, throws nor asserts. */
export function lacksResult(condition: () => unknown): boolean {
  const source = sourceOf(condition);
  return /^[^={]*(=>\s*)?{/.test(source) && !/\b(return|throw|expect|assert|native code)\b/.test(source);
}

/** One condition of `always` or `eventually`. */
export class Condition {
  readonly #world: World;
  readonly #property: string;
  readonly #holds: () => unknown;
  /** It calls `expect`, at least at times. */
  #usesExpect: boolean;
  /** It has a `return` with an expression, so undefined is a result, such as a node that was not found. */
  readonly returnsResult: boolean;
  #goal: Goal | undefined;

  constructor(world: World, property: string, holds: () => unknown) {
    if (typeof holds !== "function") throw new TypeError(`${property}: expected a name, and then a function`);
    this.#world = world;
    this.#property = property;
    this.#holds = holds;
    const source = sourceOf(holds);
    this.#usesExpect = /\bexpect\b/.test(source);
    this.returnsResult = RETURNS_RESULT.test(source);
  }

  /**
   * Calls the condition. Once its result is there, `hasAsserted` says whether it called `expect`. What `expect` or a
   * matcher returns becomes true.
   */
  call(): { readonly result: unknown; readonly hasAsserted: () => boolean } {
    const before = countOfExpects();
    const returned = types.isAsyncFunction(this.#holds) ? this.#holds() : this.#callAndCheckMatchers();
    const result = types.isPromise(returned) ? returned.then((value) => this.#plain(value)) : this.#plain(returned);
    const atOnce = countOfExpects() > before || (this.#usesExpect && !canCountExpects());
    this.#usesExpect ||= atOnce;
    // While an async condition waits, other code may call `expect` too.
    return {
      result,
      hasAsserted: () => !this.returnsResult && (atOnce || (this.#usesExpect && countOfExpects() > before)),
    };
  }

  #callAndCheckMatchers(): unknown {
    const open = new Set<Expectation>();
    const result = collectExpectations(open, this.#holds);
    // After an `await` in a function that it calls, a matcher may still follow.
    if (!types.isPromise(result)) for (const { matcher } of open) this.#reportUnused(matcher);
    return result;
  }

  #plain(value: unknown): unknown {
    if (isUntrackedOfJest(value)) this.#reportUnused();
    return isResultOfExpect(value) || value;
  }

  #reportUnused(matcher?: string): void {
    reportInCondition(this.#world.runner.coverage.findings, this.#property, matcher);
  }

  /**
   * For a call of `always` that returned nothing. One without an assertion may have looped over no nodes yet, so it
   * passes if the condition uses `expect`. The test then fails unless some call makes an assertion.
   */
  passesWithoutResult(hasAsserted: boolean): boolean {
    if (!this.#usesExpect || this.returnsResult) return false;
    const unmet = `"${this.#property}" checked nothing: its condition never returned a result or called expect`;
    this.#goal ??= this.#world.runner.coverage.goal("assertion", this.#property, unmet);
    this.#goal.reached ||= hasAsserted;
    return true;
  }
}
