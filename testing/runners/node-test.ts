/** Finds the running test of node:test, and makes its `t.waitFor` wait in virtual time. */
import { wrapIfPresent } from "../runtime/patch.ts";
import { realProcess } from "../platform/platform.ts";
import { attempt } from "./attempts.ts";
import { markFailure } from "../base/errors.ts";

interface TestContext {
  /** Aborted when the test ends. */
  readonly signal: AbortSignal;
}

interface WaitOptions {
  readonly interval?: number;
  readonly timeout?: number;
}

const patched = new WeakSet<object>();

/** The `t` of the running test. Undefined under another runner. */
export function nodeTestContext(): TestContext | undefined {
  // Loading node:test takes time, and is of no use unless the test file has done it.
  const loaded = Reflect.get(realProcess, "moduleLoadList") as readonly string[] | undefined;
  if (loaded?.includes("NativeModule test") === false) return undefined;
  return realProcess.getBuiltinModule("node:test").getTestContext();
}

/** Idempotent. Node's `t.waitFor` keeps the real timers. */
export function simulateNodeWaits(): void {
  const prototype: object | null = Object.getPrototypeOf(nodeTestContext() ?? Object.create(null));
  if (prototype === null || patched.has(prototype)) return;
  patched.add(prototype);
  wrapIfPresent(prototype, "waitFor", (_process, real, [condition, options]) =>
    // Node rejects an invalid argument.
    typeof condition === "function" ? waitFor(condition as () => unknown, Object(options)) : real(condition, options),
  );
}

function waitFor(condition: () => unknown, { interval = 50, timeout = 1000 }: WaitOptions): Promise<unknown> {
  return new Promise((resolve, reject) => {
    let last: ErrorOptions | undefined;
    let retry: NodeJS.Timeout | undefined;
    let hasTimedOut = false;
    const deadline = setTimeout(() => {
      hasTimedOut = true;
      clearTimeout(retry);
      reject(markFailure(new Error("waitFor() timed out", last)));
    }, timeout);
    const poll = async (): Promise<void> => {
      try {
        resolve(await attempt(condition));
        clearTimeout(deadline);
      } catch (cause) {
        last = { cause };
        if (!hasTimedOut) retry = setTimeout(() => void poll(), interval);
      }
    };
    void poll();
  });
}
