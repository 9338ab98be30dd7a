/**
 * Lets a condition state its claim with `expect` and return nothing, as in vitest. A condition that returns nothing for
 * another reason, such as a missing `return` or a missing node, must not pass, so the calls of `expect` are counted.
 */
import type { Goal } from "./coverage.ts";
import type { World } from "./world.ts";

const VITEST_STATES = Symbol.for("matchers-object");
const JEST_STATE = Symbol.for("$$jest-matchers-object");
/** A `return` of anything but `true` or an assertion. */
const RETURNS_RESULT = /\breturn\b(?![ \t]*([;}\r\n]|true\b)|[\w \t(),.]*\bexpect\b)/;
const counted = new WeakSet<object>();
let vitestCalls = 0;

/** A number that grows with each call of vitest's or jest's `expect`. */
function countOfExpects(): number {
  const states: unknown = Reflect.get(globalThis, VITEST_STATES);
  if (!(states instanceof WeakMap)) return Object(Reflect.get(globalThis, JEST_STATE)).state?.assertionCalls ?? 0;
  // In vitest, a test's context has an `expect` with a count of its own. Each call of any of them updates this map.
  if (!counted.has(states)) {
    counted.add(states);
    states.set = (key, state) => (vitestCalls++, WeakMap.prototype.set.call(states, key, state) as typeof states);
  }
  return vitestCalls;
}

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

  /** Calls the condition. Once its result is there, `hasAsserted` says whether it called `expect`. */
  call(): { readonly result: unknown; readonly hasAsserted: () => boolean } {
    const before = countOfExpects();
    const result = this.#holds();
    const atOnce = countOfExpects() > before;
    this.#usesExpect ||= atOnce;
    // While an async condition waits, other code may call `expect` too.
    return {
      result,
      hasAsserted: () => !this.returnsResult && (atOnce || (this.#usesExpect && countOfExpects() > before)),
    };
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
