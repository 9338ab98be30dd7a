/** Observes the failures of node:assert in simulated processes. */
import assert from "node:assert";
import { types } from "node:util";
import { put, wrap } from "../runtime/patch.ts";
import { callers, isUserSite } from "../platform/platform.ts";
import { running } from "../runtime/process-actor.ts";
import { attempt, attemptSync } from "./attempts.ts";
import { noteExpected, noteFailure } from "./failed-assertions.ts";

const ASSERT_FRAME = /^node:(internal\/)?(assert|test_runner)|[/\\](node-assert|runtime[/\\]patch)\.[jt]s:/;
const realRejects = assert.rejects;

export function observeNodeAssert(): void {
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
    put(owner, "rejects", rejects);
  }
}

async function rejects(subject: unknown, ...rest: unknown[]): Promise<void> {
  if (types.isPromise(subject)) subject.catch(noteExpected);
  const observed = isCallback(subject) && running() !== undefined ? () => attempt(subject) : subject;
  try {
    await Reflect.apply(realRejects, assert, [observed, ...rest]);
  } catch (error) {
    if (!(error instanceof assert.AssertionError)) throw error;
    // Node chooses this word by comparing its own function with `assert.rejects`, which is now this one.
    for (const key of error.operator === "rejects" ? (["message", "stack"] as const) : [])
      error[key] = error[key]!.replace("Missing expected exception", "Missing expected rejection");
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
