/** vitest keeps the real timers for `vi.waitFor`, `vi.waitUntil` and `expect.poll`. In a process they become the simulated ones. */
import { running } from "./process-actor.ts";

type Timers = Record<string, (...args: unknown[]) => unknown>;

const NAMES = ["setTimeout", "setInterval", "setImmediate", "clearTimeout", "clearInterval", "clearImmediate"];
const patched = new WeakSet<Timers>();

/** Idempotent. vitest replaces its timers for each test file. */
export function simulateVitestTimers(): void {
  const key = Object.getOwnPropertySymbols(globalThis).find(({ description }) => description === "vitest:SAFE_TIMERS");
  const timers = key && (Reflect.get(globalThis, key) as Timers);
  if (timers === undefined || patched.has(timers)) return;
  patched.add(timers);
  for (const name of NAMES) {
    const [real, simulated] = [timers[name]!, (globalThis as unknown as Timers)[name]!];
    // The simulated functions clear both kinds of timer.
    timers[name] = (...args) => (running() !== undefined || name.startsWith("clear") ? simulated : real)(...args);
  }
}
