/** Observes the calls of vitest's and jest's `expect` in simulated processes. */
import { patchValue, wrap } from "../runtime/patch.ts";
import { running } from "../runtime/process-actor.ts";
import { Attempt, attemptSync, isInAttempt } from "./attempts.ts";
import type { Dialect } from "./expectation.ts";
import { Expectation, isTracked } from "./expectation.ts";
import { noteFailure, noteRejects } from "./failed-assertions.ts";
import { jestMatchers, jestState } from "../platform/jest.ts";
import { isVitest, reportMissing, runningTests, vitestExports } from "../platform/vitest.ts";
import { isLoss } from "../base/errors.ts";

type WithTest = (this: object, test: object) => object;
type MatcherContext = { readonly isNot?: boolean; readonly error?: Error; readonly promise?: string };

const patched = new WeakSet<object>();
let isJestPatched = false;
let calls = 0;
let lastOfRunner = 0;

/** Idempotent. */
export function observeExpects(): void {
  if (isVitest()) observeVitest();
  else if (jestState() !== undefined) observeJest();
}

/** Inside a test, vitest calls `withTest` on the result of each `expect`, also of the one in the test's context. */
function observeVitest(): void {
  const { Assertion } = vitestExports()?.chai ?? {};
  if (Assertion === undefined || patched.has(Assertion)) return;
  const prototype = Assertion.prototype as { withTest?: WithTest };
  const { withTest } = prototype;
  if (withTest === undefined) {
    const consequence = "the kit cannot tell whether a condition calls expect, or whether an expect has a matcher";
    return reportMissing("withTest", consequence);
  }
  patched.add(Assertion);
  observeChaiAssert(vitestExports()!.chai.assert, prototype);
  const withSubject = (assertion: object, _obj: unknown): object => Object.assign(assertion, { _obj });
  const isAssertion = (value: unknown): boolean => value instanceof Assertion;
  prototype.withTest = function (test) {
    const assertion = withTest.call(this, test);
    const process = running();
    if (process === undefined) return assertion;
    noteCall();
    // vitest would wait for the async assertions of every run, including those of a process that has been killed.
    const detach = (target: object): readonly (() => void)[] => {
      const onFinished: (() => void)[] = [];
      withTest.call(target, Object.assign(Object.create(test), { promises: [], onFinished }));
      return onFinished;
    };
    return new Expectation(process, { isAssertion, withSubject, detach }, Reflect.get(this, "_obj")).track(assertion);
  };
}

/** The `assert` that vitest exports. */
function observeChaiAssert(assert: object, prototype: object): void {
  const observe = (call: () => unknown): unknown => {
    noteCall();
    try {
      return attemptSync(call);
    } catch (error) {
      noteFailure(error);
      throw error;
    }
  };
  for (const [name, method] of Object.entries(assert))
    if (typeof method === "function") wrap(assert, name, (_process, real, args) => observe(() => real(...args)));
  // `assert(value)` cannot be replaced. It names itself as the start of the stack.
  wrap<{ readonly __flags?: { readonly ssfi?: unknown } }>(prototype, "assert", (_process, real, args, { __flags }) =>
    __flags?.ssfi === assert ? observe(() => real(...args)) : real(...args),
  );
}

/** Only the global `expect` can be replaced, not the one from "@jest/globals". */
function observeJest(): void {
  if (isJestPatched) return;
  isJestPatched = true;
  observeJestCount(jestState()!);
  observeJestMatchers();
  const real: unknown = Reflect.get(globalThis, "expect");
  if (typeof real !== "function") return;
  const dialect: Dialect = { isAssertion: () => false, withSubject: (_, subject) => real(subject) as object };
  const expect = new Proxy(real, {
    apply(target, self, args) {
      const matchers = Reflect.apply(target, self, args) as object;
      const process = running();
      return process === undefined ? matchers : new Expectation(process, dialect, args[0]).track(matchers);
    },
  });
  const inProcesses = { expect };
  patchValue(globalThis, "expect", () => inProcesses);
}

/** jest counts the matchers of every `expect` in its state. */
function observeJestCount(state: { readonly assertionCalls?: number }): void {
  let count = state.assertionCalls ?? 0;
  const set = (next: number): void => {
    if (next > count) noteCall();
    count = next;
  };
  Object.defineProperty(state, "assertionCalls", { get: () => count, set, enumerable: true, configurable: true });
}

/** Sees the failures of the `expect` from "@jest/globals". A snapshot matcher counts stack frames, and is left alone. */
function observeJestMatchers(): void {
  const matchers = jestMatchers();
  for (const name of Object.keys(matchers).filter((one) => !one.endsWith("Snapshot"))) {
    wrap<MatcherContext>(matchers, name, (_process, real, args, context) => {
      const result = attemptSync(() => real(...args)) as { readonly pass?: boolean; message?(): string } | undefined;
      if (context.promise === "rejects" && !context.isNot && (result?.pass !== false || isLoss(args[0]))) {
        noteRejects(context.error, result?.pass === false ? args[0] : undefined);
        if (result?.pass === false) throw args[0];
      }
      if (result?.pass === (context.isNot === true) && !isInAttempt())
        noteFailure(context.error ?? new Error(result.message?.()));
      return result;
    });
  }
}

export function noteCall(): void {
  calls++;
  for (const attempt of Attempt.current) attempt.hasAsserted = true;
}

/** Whether each call of `expect` is credited to its {@link Attempt}. Outside a test, vitest only counts the calls. */
export function canFollowExpects(): boolean {
  return !isVitest() || (canCountExpects() && runningTests().length > 0);
}

/** False under a vitest whose calls of `expect` cannot all be counted. */
export function canCountExpects(): boolean {
  return !isVitest() || patched.has(vitestExports()?.chai.Assertion ?? {});
}

/** A number that grows with the calls of `expect`. */
export function countOfExpects(): number {
  // The runner's own count restarts in each test. In vitest it leaves out the `expect` of a test's context.
  const ofRunner = (vitestExports()?.expect.getState() ?? jestState())?.assertionCalls ?? 0;
  if (ofRunner > lastOfRunner) calls++;
  lastOfRunner = ofRunner;
  return calls;
}

/** What `expect` or one of vitest's matchers returns. */
export function isResultOfExpect(value: unknown): boolean {
  if (Object(value) !== value) return false;
  // The second test is for an assertion of chai, which may also be the user's own copy.
  return isTracked(value as object) || "__flags" in (value as object) || isUntrackedOfJest(value);
}

/** The result of jest's `expect` without a matcher, where the kit has not seen the call. */
export function isUntrackedOfJest(value: unknown): boolean {
  if (typeof value !== "object" || value === null || isTracked(value)) return false;
  return Object.hasOwn(value, "resolves") && Object.hasOwn(value, "toBe");
}
