/**
 * Finds real timers, watchers and ports in simulated processes, which virtual time does not wait for. The async hook
 * that finds them is slow, so it is enabled only in some runs of a test.
 */
import { createHook } from "node:async_hooks";
import { callers, isOwnFile, userCaller } from "../platform/platform.ts";
import { userLine } from "./origin.ts";
import type { ProcessActor } from "./process-actor.ts";
import { isDateForeign } from "./runtime.ts";
import { running } from "./process-actor.ts";

/** Node's async resource types, in words. */
const KINDS: Readonly<Record<string, string>> = {
  Timeout: "a real timer",
  Immediate: "a real immediate",
  FSEVENTWRAP: "a file watcher",
  STATWATCHER: "a file watcher",
  GETADDRINFOREQWRAP: "real DNS",
  QUERYWRAP: "real DNS",
  MESSAGEPORT: "a message port",
  RANDOMBYTESREQUEST: "real randomness",
};
const TIMERS = ["Timeout", "Immediate"];
/** Node's modules that start a timer for their caller. */
const TIMER_HELPERS = /^node:(internal\/)?(async_hooks|timers|util\/(debounce|throttle))/;

/** `isFailure`: also warn of what is usually harmless, which a timer never is. Returns a function that ends the search. */
export function findRealWork(isOfRun: (process: ProcessActor) => boolean, isFailure: boolean): () => void {
  const hook = createHook({
    init(_id, type) {
      const process = type in KINDS ? running() : undefined;
      if (process === undefined || !process.alive || !isOfRun(process)) return;
      const isTimer = TIMERS.includes(type);
      const place = (isTimer ? isStartedByUser() : isFailure) ? userLine() : undefined;
      const facts = { name: process.name, resource: KINDS[type], place };
      if (place !== undefined) process.warnings.raise(isTimer ? "real-timer" : "real-resource", facts);
    },
  }).enable();
  return () => void hook.disable();
}

/** Node and the test runner start timers for themselves. */
function isStartedByUser(): boolean {
  const site = callers(12).find((one) => !isOwnFile(one) && !TIMER_HELPERS.test(one));
  return site !== undefined && site === userCaller();
}

/** The fake timers of vitest, jest and sinon replace the simulated ones. */
export function findFakeTimers(): string | undefined {
  if (!("clock" in setTimeout || isDateForeign())) return undefined;
  return "time is faked (vi.useFakeTimers, vi.setSystemTime), which hides virtual time: restore real timers before calling simulate";
}
