/** The test's handle on a process. */
import type { Millis } from "../core/actor.ts";
import type { Environment } from "./environment.ts";
import type { ProcessActor } from "./runtime/process-actor.ts";
import { outOfSimulation, running } from "./runtime/runtime.ts";

export type Main<T = unknown> = (environment: Environment) => T | Promise<T>;

export interface ProcessOptions {
  /** A service: it runs through the whole fault period, and need not finish. */
  readonly daemon?: boolean;
  /**
   * Restarts the process so many milliseconds after an operational error or a non-zero exit, which otherwise fail the test. Its
   * session is left to expire. A failed assertion or a programming error fails the test regardless.
   */
  readonly restartAfter?: Millis;
  /** Added to its copy of `process.env`; undefined removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** `process.argv` from index 2. */
  readonly args?: readonly string[];
  /** Every `require` in the process loads fresh modules at each start. Implied when it starts from a module. */
  readonly freshModules?: boolean;
}

export interface ProcessControl {
  crash(name: string, down: Millis): void;
  stop(name: string, down: Millis): void;
  pause(name: string, lasts: Millis): void;
  expire(process: ProcessActor): Promise<void>;
}

export class SimulatedProcess<T = unknown> {
  readonly name: string;
  readonly options: ProcessOptions;
  readonly #done: Promise<T>;
  readonly #world: ProcessControl;
  #settle: { readonly resolve: (value: T) => void; readonly reject: (error: unknown) => void } | undefined;
  #ended = false;
  /** What ended its last run, if something was thrown. */
  failure: string | undefined;
  /** The run that goes on, or was the last. */
  actor: ProcessActor | undefined;

  constructor(name: string, options: ProcessOptions, world: ProcessControl) {
    this.name = name;
    this.options = options;
    this.#world = world;
    this.#done = outOfSimulation(() => {
      const done = new Promise<T>((resolve, reject) => (this.#settle = { resolve, reject }));
      done.catch(() => {});
      return done;
    });
  }

  /** The result of `main`, from the first start that finishes. */
  get done(): Promise<T> {
    const caller = running();
    if (caller?.variables === undefined) return this.#done;
    // Another process hears of it only while it can run.
    return new Promise((resolve, reject) => {
      const inCaller =
        <Value>(settle: (value: Value) => void) =>
        (value: Value) =>
          caller.whenAwake(() => settle(value));
      outOfSimulation(() => void this.#done.then(inCaller(resolve), inCaller(reject)));
    });
  }
  get ended(): boolean {
    return this.#ended;
  }
  /** SIGKILL: its session is left to expire. It is started again after `down` milliseconds; by default it is not. */
  crash(down: Millis = Infinity): void {
    this.#world.crash(this.name, down);
  }
  /** SIGTERM. It restarts `down` milliseconds after it has exited; by default it does not. */
  stop(down: Millis = Infinity): void {
    this.#world.stop(this.name, down);
  }
  /** SIGSTOP, or a long garbage collection pause. */
  pause(lasts: Millis): void {
    this.#world.pause(this.name, lasts);
  }
  /** The servers end the sessions that it has now. Resolves when they have. */
  expire(): Promise<void> {
    return this.#world.expire(this.actor!);
  }

  // For the supervisor.

  /** It will not restart. */
  abandon(): void {
    this.#ended = true;
  }
  finish(result: { readonly value: T } | { readonly error: unknown }): void {
    this.#ended = true;
    if ("value" in result) this.#settle!.resolve(result.value);
    else this.#settle!.reject(result.error);
  }
}
