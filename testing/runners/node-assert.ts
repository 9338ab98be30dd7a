/** Observes the failures of node:assert in simulated processes. */
import assert from "node:assert";
import { types } from "node:util";
import { put, wrap } from "../runtime/patch.ts";
import { callers, isUserSite } from "../platform/platform.ts";
import { running } from "../runtime/process-actor.ts";
import { attempt, attemptSync } from "./attempts.ts";
import { noteExpected, noteFailure, noteRejects } from "./failed-assertions.ts";
import { isLoss, isProgrammingError } from "../base/errors.ts";
import { Origin } from "../runtime/origin.ts";

const ASSERT_FRAME = /^node:(internal\/)?(assert|test_runner)|[/\\](node-assert|runtime[/\\]patch)\.[jt]s:/;
const REAL = { rejects: assert.rejects, doesNotReject: assert.doesNotReject };
let isObserved = false;

/** Idempotent. */
export function observeNodeAssert(): void {
  if (isObserved) return;
  isObserved = true;
  // The function `assert` itself cannot be replaced. The constructor of its error assigns this property.
  Object.defineProperty(assert.AssertionError.prototype, "generatedMessage", {
    configurable: true,
    set(this: Error, value: unknown) {
      put(this, "generatedMessage", value);
      if (running() !== undefined && isAssertionOfUser(callers(12))) noteFailure(this);
    },
  });
  for (const owner of [assert, assert.strict]) {
    wrap(owner, "throws", (_process, real, [subject, ...rest]) =>
      real(isCallback(subject) ? () => attemptSync(subject) : subject, ...rest),
    );
    for (const name of ["rejects", "doesNotReject"] as const) put(owner, name, assertRejection.bind(undefined, name));
  }
}

/** If the call has lost its connection and the assertion does not expect that, rejects with the loss, as `await` does. */
async function assertRejection(name: keyof typeof REAL, subject: unknown, ...rest: unknown[]): Promise<void> {
  const origin = running() && name === "rejects" ? new Origin() : undefined;
  let reason: unknown;
  const follow = (call: unknown): unknown => {
    if (types.isPromise(call)) call.catch((error: unknown) => noteExpected((reason = error)));
    return call;
  };
  const observed = running() && (isCallback(subject) ? () => follow(attempt(subject)) : follow(subject));
  try {
    await Reflect.apply(REAL[name], assert, [observed ?? subject, ...rest]);
    if (origin !== undefined) noteRejects(origin);
  } catch (error) {
    const isRuledOut = name === "doesNotReject" && typeof (rest[0] ?? "") !== "string";
    if (isLoss(reason) && !isRuledOut && !isProgrammingError(error)) {
      if (origin !== undefined) noteRejects(origin, reason);
      throw (noteExpected(error), reason);
    }
    if (!(error instanceof assert.AssertionError)) throw error;
    // Node chooses this word by comparing its own function with that of `assert`, which is now this one.
    for (const key of error.operator === name ? (["message", "stack"] as const) : [])
      error[key] = error[key]!.replace(/(Missing expected|Got unwanted) exception/, "$1 rejection");
    // The caller may no longer have been on the stack.
    noteFailure(error);
    throw error;
  }
}

function isCallback(value: unknown): value is () => unknown {
  return typeof value === "function";
}

/** An error made with `new` may never be thrown, and Node and libraries handle failures of their own assertions. */
function isAssertionOfUser([, ...sites]: readonly string[]): boolean {
  const at = sites.findIndex((site) => !ASSERT_FRAME.test(site) && !site.startsWith("node:internal/process/"));
  return at > 0 && isUserSite(sites[at]) && !sites[at]!.includes("node_modules");
}
