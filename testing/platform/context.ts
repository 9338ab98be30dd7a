/** Node's async context tells which simulated process is running. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { RunWarnings } from "../warnings/collect.ts";

/** What the runtime and the network use of a `ProcessActor`. */
export interface RunningProcess {
  readonly name: string;
  readonly alive: boolean;
  /** Undefined for the test's body. */
  readonly variables: object | undefined;
  readonly warnings: RunWarnings;
  threw(error: unknown): void;
  deliverIo(callback: () => void): void;
}

/** The process whose code is running; undefined outside of simulations. */
export const RUNNING: AsyncLocalStorage<RunningProcess | undefined> = new AsyncLocalStorage();

/** Runs `body` with the real timers, sockets and randomness. */
export function outOfSimulation<T>(body: () => T): T {
  // Not `exit`, whose effect ends as soon as `body` enters a process.
  return RUNNING.run(undefined, body);
}
