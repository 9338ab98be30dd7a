/** Makes `vi.waitFor`, `vi.waitUntil` and `expect.poll` wait in virtual time, and fail the test when they time out. */
import { Origin, placeIn } from "../runtime/origin.ts";
import { wrapIfPresent } from "../runtime/patch.ts";
import { running } from "../runtime/process-actor.ts";
import { attempt } from "./attempts.ts";
import { noteCall } from "./expect-calls.ts";
import { reportMissing, runningTests, vitestExports } from "../platform/vitest.ts";
import { markFailure } from "../base/errors.ts";

type Timers = Record<string, (...args: unknown[]) => unknown>;

const NAMES = ["setTimeout", "setInterval", "setImmediate", "clearTimeout", "clearInterval", "clearImmediate"];
const patched = new WeakSet<object>();

/** Idempotent. */
export function simulateVitestWaits(): void {
  simulateTimers();
  const { vi, expect } = vitestExports() ?? {};
  observePoll(expect);
  // Reading the `expect` of a context would make vitest count that one's assertions in place of the global one's.
  for (const { context } of runningTests()) if (context?._local === true) observePoll(context.expect);
  if (vi === undefined || patched.has(vi)) return;
  patched.add(vi);
  // The first call starts a timer. Each wait calls this, so the first run with a wait would differ from its repetition.
  vi.isFakeTimers();
  wrapIfPresent(vi, "waitUntil", (_process, real, args) => real(...withAttempts(args)));
  // At its timeout, `vi.waitFor` rejects with the last error of its callback, which may be any error.
  wrapIfPresent(vi, "waitFor", (process, real, args) => {
    const origin = new Origin();
    const check = (value: unknown): unknown => {
      const place = value === false ? (placeIn(origin.stack) ?? process.name) : undefined;
      if (place !== undefined) process.warnings.raise("wait-for-false", { place });
      return value;
    };
    return (real(...withAttempts(args)) as Promise<unknown>).then(check, (error: unknown) =>
      Promise.reject(markFailure(error)),
    );
  });
}

function observePoll(expect: object | undefined): void {
  if (expect === undefined || patched.has(expect)) return;
  patched.add(expect);
  // vitest calls `expect` once, but each attempt runs the matcher.
  wrapIfPresent(expect, "poll", (_process, real, args) => real(...withAttempts(args, noteCall)));
}

/** The arguments of a wait, with a callback whose failed assertions are no findings. */
function withAttempts([callback, ...rest]: unknown[], onAttempt?: () => void): unknown[] {
  function attempting(this: unknown, ...args: unknown[]): unknown {
    onAttempt?.();
    return attempt(() => Reflect.apply(callback as () => unknown, this, args));
  }
  return [typeof callback === "function" ? attempting : callback, ...rest];
}

/** vitest keeps the real timers for its waits, and replaces them for each test file. */
function simulateTimers(): void {
  const key = Object.getOwnPropertySymbols(globalThis).find(({ description }) => description === "vitest:SAFE_TIMERS");
  const timers = key && (Reflect.get(globalThis, key) as Timers | undefined);
  if (timers === undefined)
    return reportMissing("SAFE_TIMERS", "vi.waitFor, vi.waitUntil and expect.poll may wait in real time");
  if (patched.has(timers)) return;
  patched.add(timers);
  for (const name of NAMES) {
    const [real, simulated] = [timers[name]!, (globalThis as unknown as Timers)[name]!];
    // The simulated functions clear both kinds of timer.
    timers[name] = (...args) => (running() !== undefined || name.startsWith("clear") ? simulated : real)(...args);
  }
}
