/**
 * Lets a condition state its claim with `expect` and return nothing, as in vitest. A condition that returns nothing for
 * another reason, such as a missing `return` or a missing node, must not pass. So its assertions are observed as it runs,
 * and its syntax tells whether undefined is a result.
 */
import { matchKnown } from "../base/known.ts";
import { Attempt } from "../runners/attempts.ts";
import {
  canCountExpects,
  canFollowExpects,
  countOfExpects,
  isResultOfExpect,
  isUntrackedOfJest,
} from "../runners/expect-calls.ts";
import type { Expectation } from "../runners/expectation.ts";
import { collectExpectations } from "../runners/expectation.ts";
import { Callees } from "../syntax/callees.ts";
import type { Returns } from "../syntax/returns.ts";
import { returnsOf } from "../syntax/returns.ts";
import { describeValue, isThenable, valueOf } from "../base/violation.ts";
import type { World } from "../world/world.ts";
import type { Goal } from "../state/run-coverage.ts";
import { outOfSimulation } from "../platform/context.ts";

/** One condition of `always`, `never` or `eventually`. A call that passes by its assertions has the result true. */
export class Condition {
  readonly #world: World;
  readonly #property: string;
  readonly #holds: () => unknown;
  /** For `always`, in any call of this run. For `eventually`, in the last call. */
  #hasAsserted = false;
  /** A call has returned something like a node or its data. */
  #hasFoundValue = false;
  #syntax: Returns | undefined;
  #followed: Callees | undefined;
  #goal: Goal | undefined;

  constructor(world: World, property: string, holds: () => unknown) {
    if (typeof holds !== "function") throw new TypeError(`${property}: expected a name, and then a function`);
    this.#world = world;
    this.#property = property;
    this.#holds = holds;
  }

  /** A call without a result or an assertion may have looped over no nodes yet, so it passes if another call asserts. */
  callForAlways(): unknown {
    const before = countOfExpects();
    const open = new Set<Expectation>();
    const value = this.#plain(valueOf(() => collectExpectations(open, this.#holds)));
    for (const { matcher } of open) this.#reportUnused(matcher);
    this.#hasAsserted ||= this.#hasCountedSince(before);
    if (this.#hasAsserted) this.#assertionGoal.reached = true;
    this.#hasFoundValue ||= value !== undefined && value !== true;
    if (value !== undefined) return value;
    if (this.#hasAsserted) return this.#resultAfterAssertions();
    const { meaning, hasBraces, namesExpect } = this.#returns;
    if ((meaning === "value" && hasBraces) || (!namesExpect && (meaning === "value" || this.#hasFoundValue)))
      return undefined;
    if (!namesExpect && this.#isUndefinedKnown && !this.#callees.mayExpect) return undefined;
    // Without any sign of an assertion, a small number of runs is no excuse.
    this.#assertionGoal.isRequired ??= () => !namesExpect && !this.#callees.mayExpect;
    return true;
  }

  callForNever(): unknown {
    const before = countOfExpects();
    const value = valueOf(this.#holds);
    // A function that the condition calls may rightly return nothing, as a hook or a validator does, so that passes `strict`.
    const id = value === undefined && this.#returns.lacksReturn ? "no-return" : "only-undefined";
    const goal = (this.#goal ??= this.#world.runner.coverage.goal(id, { name: this.#property }));
    goal.reached ||= value !== undefined || this.#returns.meaning === "value" || this.#hasCountedSince(before);
    if (!goal.reached) goal.applies ??= () => this.#callees.lacksOutcome;
    return value;
  }

  /** Returns a promise if the condition does. */
  callForEventually(): unknown {
    const before = countOfExpects();
    const attempt = new Attempt();
    const judge = (value: unknown): unknown => {
      if (value !== undefined) return this.#plain(value);
      this.#hasAsserted = attempt.hasAsserted || (!canFollowExpects() && this.#hasCountedSince(before));
      return this.#hasAsserted ? this.#resultAfterAssertions() : undefined;
    };
    return attempt.run(() => {
      const returned = this.#holds();
      attempt.hasAsserted ||= this.#hasCountedSince(before);
      return isThenable(returned) ? Promise.resolve(returned).then(judge) : judge(returned);
    });
  }

  /** For the report of a result that counts as false. */
  describe(value: unknown): string {
    return `${describeValue(value)}${value === undefined && !this.#hasAsserted ? ", and did not call expect" : ""}`;
  }

  describeForAlways(value: unknown): string {
    return `the condition became false${value === false ? "" : ` (${this.describe(value)})`}`;
  }

  /** A known finding must end its run, so its verdict cannot wait for the assertions of later runs. */
  get #isUndefinedKnown(): boolean {
    const { known } = this.#world.runner.plan;
    if (known === undefined) return false;
    return (
      matchKnown(known, { property: this.#property, what: this.describeForAlways(undefined), at: 0 }) !== undefined
    );
  }

  /** For a condition that has asserted, and has returned undefined. */
  #resultAfterAssertions(): true | undefined {
    const { meaning, hasBraces } = this.#returns;
    if (meaning === "nothing") return true;
    if (meaning === "value" && hasBraces) return undefined;
    this.#world.runner.coverage.warnings.raise("ambiguous-undefined", { property: this.#property });
    return true;
  }

  get #returns(): Returns {
    return (this.#syntax ??= returnsOf(this.#holds));
  }

  get #callees(): Callees {
    return (this.#followed ??= outOfSimulation(() => new Callees(this.#holds, this.#world)));
  }

  get #assertionGoal(): Goal {
    return (this.#goal ??= this.#world.runner.coverage.goal("never-asserted", { name: this.#property }));
  }

  #hasCountedSince(before: number): boolean {
    return countOfExpects() > before || (!canCountExpects() && this.#returns.namesExpect);
  }

  /** What `expect` or a matcher returns becomes true. */
  #plain(value: unknown): unknown {
    if (isUntrackedOfJest(value)) this.#reportUnused();
    return isResultOfExpect(value) || value;
  }

  #reportUnused(matcher?: string): void {
    const where = `in the condition of "${this.#property}"`;
    this.#world.runner.coverage.warnings.raise(matcher ? "uncalled-matcher" : "no-matcher", { where, matcher }, where);
  }
}
