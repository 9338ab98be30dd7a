/**
 * Lets a condition state its claim with `expect` and return nothing, as in vitest. A condition that returns nothing for
 * another reason, such as a missing `return` or a missing node, must not pass, so the calls of `expect` are counted.
 */
import type { Goal } from "./coverage.ts";
import type { World } from "./world.ts";

const VITEST_STATES = Symbol.for("matchers-object");
const JEST_STATE = Symbol.for("$$jest-matchers-object");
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

/** One condition of `always` or `eventually`. */
export class Condition {
  readonly #world: World;
  readonly #property: string;
  readonly #holds: () => unknown;
  /** It calls `expect`, at least at times. */
  #usesExpect: boolean;
  #goal: Goal | undefined;

  constructor(world: World, property: string, holds: () => unknown) {
    if (typeof holds !== "function") throw new TypeError(`${property}: expected a name, and then a function`);
    this.#world = world;
    this.#property = property;
    this.#holds = holds;
    this.#usesExpect = /\bexpect\b/.test(String(holds).replace(/\/\*[^]*?\*\/|(?<!:)\/\/.*/g, ""));
  }

  /** Calls the condition. Once its result is there, `hasAsserted` says whether it called `expect`. */
  call(): { readonly result: unknown; readonly hasAsserted: () => boolean } {
    const before = countOfExpects();
    const result = this.#holds();
    const atOnce = countOfExpects() > before;
    this.#usesExpect ||= atOnce;
    // While an async condition waits, other code may call `expect` too.
    return { result, hasAsserted: () => atOnce || (this.#usesExpect && countOfExpects() > before) };
  }

  /**
   * For a call of `always` that returned nothing. One without an assertion may have looped over no nodes yet, so it
   * passes if the condition uses `expect`. The test then fails unless some call makes an assertion.
   */
  passesWithoutResult(hasAsserted: boolean): boolean {
    if (!this.#usesExpect) return false;
    const unmet = `"${this.#property}" checked nothing: its condition never returned a result or called expect`;
    this.#goal ??= this.#world.runner.coverage.goal("assertion", this.#property, unmet);
    this.#goal.reached ||= hasAsserted;
    return true;
  }
}
