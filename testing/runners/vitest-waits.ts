/** Makes `vi.waitFor`, `vi.waitUntil` and `expect.poll` wait in virtual time, and fail the test when they time out. */
import { wrapIfPresent } from "../runtime/patch.ts";
import { running } from "../runtime/process-actor.ts";
import { markFailure } from "./failures.ts";
import { reportMissing, vitestExports } from "./vitest.ts";

type Timers = Record<string, (...args: unknown[]) => unknown>;

const NAMES = ["setTimeout", "setInterval", "setImmediate", "clearTimeout", "clearInterval", "clearImmediate"];
const patched = new WeakSet<object>();

/** Idempotent. */
export function simulateVitestWaits(): void {
  simulateTimers();
  const { vi } = vitestExports() ?? {};
  if (vi === undefined || patched.has(vi)) return;
  patched.add(vi);
  // The first call starts a timer. Each wait calls this, so the first run with a wait would differ from its repetition.
  vi.isFakeTimers();
  // At its timeout, `vi.waitFor` rejects with the last error of its callback, which may be any error.
  wrapIfPresent(vi, "waitFor", (_process, real, args) =>
    (real(...args) as Promise<unknown>).catch((error: unknown) => Promise.reject(markFailure(error))),
  );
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
