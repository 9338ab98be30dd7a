/** Follows one call of `expect` in a simulated process, until its matcher has run. */
import { types } from "node:util";
import { Origin, placeIn } from "../runtime/origin.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import { isThenable } from "../base/violation.ts";
import { attemptSync, isInAttempt } from "./attempts.ts";
import { noteExpected, noteFailure, noteRejects } from "./failed-assertions.ts";
import { isLoss, isProgrammingError, markFailure } from "../base/errors.ts";

/** What differs between vitest and jest. */
export interface Dialect {
  /** Whether the value is an assertion of chai. */
  readonly isAssertion: (value: unknown) => boolean;
  /** The same assertion about another subject. */
  readonly withSubject: (assertion: object, subject: unknown) => object;
  /** Makes vitest's test forget this assertion. Returns the checks that vitest would make when the test ends. */
  readonly detach?: (assertion: object) => readonly (() => void)[];
}

/** The properties that only qualify a matcher. Any other property of chai, such as `to.be.true`, is a matcher itself. */
const QUALIFIERS = new Set(
  `not resolves rejects to be been is and has have with that which at of same but does still also
  deep nested own ordered any all itself`.split(/\s+/),
);
/** The matchers that give the same result for every promise. */
const TRUTHINESS = /^toBe(Truthy|Falsy|Defined|Undefined|Null|Nullable)$/;
const TRACKED = Symbol("tracked");
const openByRun = new WeakMap<object, Set<Expectation>>();
let collected: Set<Expectation> | undefined;

/** The expectations of a run whose matcher has not been called, or has not finished. */
export function openExpectations(runId: object): Set<Expectation> {
  if (!openByRun.has(runId)) openByRun.set(runId, new Set());
  return openByRun.get(runId)!;
}

/**
 * Calls `condition`. Its open expectations go to `open` instead of the run's, and have no stack, which would be slow in
 * a condition that is called after every step.
 */
export function collectExpectations<T>(open: Set<Expectation>, condition: () => T): T {
  const outer = collected;
  collected = open;
  try {
    return condition();
  } finally {
    collected = outer;
  }
}

export function isTracked(value: object): boolean {
  return Reflect.has(value, TRACKED);
}

export class Expectation {
  readonly process: ProcessActor;
  /** Undefined in a condition of `always`. */
  readonly origin: Origin | undefined;
  /** The matcher that has been read from it. */
  matcher: string | undefined;
  /** "resolves" or "rejects". */
  promise: string | undefined;
  /** Its matcher has been called, and waits for the promise. */
  isPending = false;
  /** For `expect.poll`: one function for each call of a matcher, which throws unless that call was awaited. */
  pollChecks: readonly (() => void)[] | undefined;
  readonly #dialect: Dialect;
  #open: Set<Expectation>;
  readonly #subject: unknown;
  #isSoft = false;
  #isNegated = false;
  /** The lost connection or session with which the subject of `resolves` or `rejects` has rejected. */
  #loss: unknown;

  constructor(process: ProcessActor, dialect: Dialect, subject: unknown) {
    this.#subject = subject;
    noteExpected(subject);
    this.process = process;
    this.origin = collected === undefined ? new Origin() : undefined;
    this.#dialect = dialect;
    this.#open = (collected ?? openExpectations(process.runId)).add(this);
  }

  /** The runner would have waited for it at the end of the test. */
  get isDetached(): boolean {
    return this.#dialect.detach !== undefined;
  }

  /** Returns a proxy of a part of the chain `expect(x).not.toBe`. A function was read from `owner`, as `name`. */
  track(part: object, owner?: object, name?: string): object {
    return new Proxy(part, {
      has: (target, key) => key === TRACKED || Reflect.has(target, key),
      get: (target, key) => (typeof key === "string" ? this.#read(target, key) : Reflect.get(target, key)),
      apply: (target, _self, args) =>
        name === "withContext"
          ? this.#withContext(owner!, args[0])
          : this.#match(() => Reflect.apply(target as () => unknown, owner, args)),
    });
  }

  #read(target: object, key: string): unknown {
    this.#isNegated ||= key === "not";
    if (key === "resolves" || key === "rejects") {
      this.promise = key;
      this.#dialect.detach?.(target);
      if (typeof this.#subject === "function")
        target = this.#dialect.withSubject(target, this.#observing(this.#subject as () => unknown));
    }
    let value: unknown;
    try {
      value = Reflect.get(target, key);
    } catch (error) {
      this.#open.delete(this);
      noteFailure(error);
      throw error;
    }
    if (QUALIFIERS.has(key) && Object(value) === value) return this.track(value as object);
    if (typeof value !== "function" || key === "constructor") {
      if (!this.#dialect.isAssertion(value)) return value;
      this.#open.delete(this);
      return this.track(value as object);
    }
    if (key !== "withContext") this.matcher = key;
    if (!key.endsWith("InlineSnapshot")) return this.track(value, target, key);
    // An inline snapshot finds its place in the source by counting stack frames, so the kit must add none.
    this.#open.delete(this);
    return value;
  }

  /** vitest makes `expect.soft` and `expect.poll` this way. */
  #withContext(assertion: object, { soft, ...context }: { readonly soft?: boolean; readonly poll?: boolean }): object {
    const result = (assertion as { withContext(context: object): object }).withContext(context);
    // vitest would add the failure to its test, and the run would go on as if it had passed.
    this.#isSoft ||= soft === true;
    if (context.poll !== true) return this.track(result);
    this.pollChecks = this.#dialect.detach?.(result);
    this.#keepUntilRunEnds();
    return result;
  }

  #match(call: () => unknown): unknown {
    this.#open.delete(this);
    const subject = this.#subject;
    if (types.isPromise(subject)) {
      if (this.promise !== undefined) this.#follow(subject);
      else if (TRUTHINESS.test(this.matcher!)) this.#reportPromise();
    }
    let result: unknown;
    try {
      result = attemptSync(call);
    } catch (error) {
      return this.#fail(error);
    }
    // In chai, further matchers may follow.
    if (this.#dialect.isAssertion(result)) return this.track(result as object);
    if (!isThenable(result) || (this.promise === undefined && !this.#isSoft)) return result;
    this.isPending = true;
    this.#keepUntilRunEnds();
    const passed = (value: unknown): unknown => (this.promise === "rejects" && noteRejects(this.origin), value);
    return Promise.resolve(result)
      .then(passed, (error: unknown) => this.#fail(error))
      .finally(() => this.#open.delete(this));
  }

  /** In `expect(function).rejects`, the runner calls the function itself. */
  #observing(subject: () => unknown): () => unknown {
    return () => {
      const result = subject();
      if (types.isPromise(result)) this.#follow(result);
      return result;
    };
  }

  #follow(promise: Promise<unknown>): void {
    promise.catch((reason: unknown) => {
      if (this.promise === "rejects") noteExpected(reason);
      // If `rejects.not` fails, the test has ruled out this very error.
      if (isLoss(reason) && !(this.promise === "rejects" && this.#isNegated)) this.#loss = reason;
    });
  }

  #reportPromise(): void {
    const place = placeIn((this.origin ?? new Origin()).stack) ?? this.process.name;
    this.process.warnings.raise("expect-of-promise", { place, matcher: this.matcher }, `expect of a promise ${place}`);
  }

  /** Only the end of the run shows whether an async assertion was awaited. */
  #keepUntilRunEnds(): void {
    this.#open.delete(this);
    this.#open = openExpectations(this.process.runId).add(this);
  }

  /** A soft assertion does not throw, so it fails the run directly. A condition or a wait handles its own errors. */
  #fail(error: unknown): void {
    // As in `expect(await call)`, no assertion has been made.
    if (this.#loss !== undefined && !isProgrammingError(error)) {
      if (this.promise === "rejects") noteRejects(this.origin, this.#loss);
      throw (noteExpected(error), this.#loss);
    }
    if (this.#isSoft && this.origin !== undefined && !isInAttempt())
      return this.process.threw(markFailure(error, "matcher"));
    noteFailure(error);
    throw error;
  }
}
