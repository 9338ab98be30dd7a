/** Observes the calls of vitest's and jest's `expect` in simulated processes. */
import { patchValue } from "../runtime/patch.ts";
import { running } from "../runtime/process-actor.ts";
import type { Dialect } from "./expectation.ts";
import { Expectation, isTracked } from "./expectation.ts";
import { jestState } from "./jest.ts";
import { isVitest, reportMissing, vitestExports } from "./vitest.ts";

type WithTest = (this: object, test: object) => object;

const JEST: Dialect = { isAssertion: () => false };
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
  const isAssertion = (value: unknown): boolean => value instanceof Assertion;
  prototype.withTest = function (test) {
    const assertion = withTest.call(this, test);
    const process = running();
    if (process === undefined) return assertion;
    calls++;
    // vitest would wait for the async assertions of every run, including those of a process that has been killed.
    const detach = (target: object): readonly (() => void)[] => {
      const onFinished: (() => void)[] = [];
      withTest.call(target, Object.assign(Object.create(test), { promises: [], onFinished }));
      return onFinished;
    };
    return new Expectation(process, { isAssertion, detach }, Reflect.get(this, "_obj")).track(assertion);
  };
}

/** Only the global `expect` can be replaced, not the one from "@jest/globals". */
function observeJest(): void {
  const real: unknown = Reflect.get(globalThis, "expect");
  if (isJestPatched || typeof real !== "function") return;
  isJestPatched = true;
  const expect = new Proxy(real, {
    apply(target, self, args) {
      const matchers = Reflect.apply(target, self, args) as object;
      const process = running();
      return process === undefined ? matchers : new Expectation(process, JEST, args[0]).track(matchers);
    },
  });
  const inProcesses = { expect };
  patchValue(globalThis, "expect", () => inProcesses);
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
