/** Lets a test await, crash, stop or pause one of its simulated processes. */
import type { Millis } from "../../core/actor.ts";
import type { Environment } from "./environment.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import { running } from "../runtime/process-actor.ts";
import { outOfSimulation } from "../platform/context.ts";
import { requireKnownOptions } from "../../core/base/options.ts";

/**
 * A process's main function, called at each start. Its result resolves {@link SimulatedProcess.done}.
 *
 * The process normally ends when `main` returns. It runs on in the fault period, until it is idle, if `main` is not
 * async, if the process listens on a port, or if `main` does not await its last connect, client call or `sleep`.
 */
export type Main<T = unknown> = (environment: Environment) => T | Promise<T>;

/** Options of {@link World.process}. */
export interface ProcessOptions {
  /** A service: it runs through the whole fault period and at least another second, and need not finish. */
  readonly daemon?: boolean;
  /**
   * Restarts the process so many milliseconds after an error or a non-zero exit, which otherwise fail the test. Its
   * session is left to expire. A failed assertion or a programming error fails the test regardless. Any other error
   * that no fault explains gives a note.
   *
   * The replay command in that note fails at the error, and prints a full report.
   *
   * These fail the test regardless:
   *
   * - a failed assertion of node:assert, vitest, jest or a fast-check model, or a `world.until` that times out;
   * - a `TypeError` other than a network error of `fetch`, a `ReferenceError`, `SyntaxError`, `RangeError`,
   *   `BADARGUMENTS` or a missing module;
   * - an error that wraps one of these, as its `cause`, in an `AggregateError` or in a `SuppressedError`;
   * - a process that still crashes at every start after the faults have healed.
   *
   * In a run with a fault, the kit judges an error by its code and origin, also inside a wrapper. It judges the reason
   * of an `AbortSignal` at the moment of the abort. A lost connection, an expired session, a network error and a
   * `LostError` are always explained. Of the other codes of ZooKeeper and the system, only `NONODE` for the process's
   * own ephemeral node is explained, after a loss. Any other error is explained at these times:
   *
   * - after a lost connection or session, or in a long outage, until the process gets another reply, other than to its
   *   close or to the deletion of its ephemeral node;
   * - after a recipe has lost its lock, until the process creates or sets a node;
   * - at a time limit or a timer of at least 100 ms, if a reply is overdue, or if a fault or the recovery from it
   *   reached into the second half of that time;
   * - on reading a clock that was set back, until the clock has caught up.
   *
   * A connection that was soon restored explains no error at a time limit, or after a timer of 2 s or more. A plain
   * `Error` from your own check can be explained too, so write checks as assertions.
   */
  readonly restartAfter?: Millis;
  /** Added to its copy of `process.env`; undefined removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** `process.argv` from index 2. */
  readonly args?: readonly string[];
  /** Every `require` in the process loads fresh modules at each start. Implied when it starts from a module. */
  readonly freshModules?: boolean;
}

const PROCESS_OPTIONS = { daemon: true, restartAfter: true, env: true, args: true, freshModules: true } as const;

/** Throws a TypeError for unusable arguments. */
export function validateProcess(name: string, main: unknown, options: ProcessOptions): void {
  if (typeof name !== "string" || !(typeof main === "function" || typeof main === "string" || main instanceof URL)) {
    throw new TypeError("world.process: expected a name, and then a function or the URL or path of a module");
  }
  if (!((options.restartAfter ?? 0) >= 0))
    throw new TypeError("world.process: restartAfter must be 0 or more milliseconds");
  requireKnownOptions("world.process", options, PROCESS_OPTIONS);
}

export interface ProcessControl {
  crash(name: string, down: Millis): void;
  stop(name: string, down: Millis): void;
  pause(name: string, lasts: Millis): void;
  expire(process: ProcessActor): Promise<void>;
}

/** The test's handle on a process, from {@link World.process}. It stays valid across restarts. */
export class SimulatedProcess<T = unknown> {
  /** The name of the process and its host. */
  readonly name: string;
  /** The options that it was started with. */
  readonly options: ProcessOptions;
  readonly #done: Promise<T>;
  readonly #world: ProcessControl;
  #settle: { readonly resolve: (value: T) => void; readonly reject: (error: unknown) => void } | undefined;
  #ended = false;
  /** The error that ended its latest start, if any. */
  failure: string | undefined;
  /** @internal The test has asked for {@link done}. */
  isAwaited = false;
  /** @internal {@link done} has its result. */
  isSettled = false;
  /** @internal The current or latest start. */
  actor: ProcessActor | undefined;

  /** @internal */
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
    this.isAwaited = true;
    const caller = running();
    if (caller?.variables === undefined) return this.#done;
    // Another process gets the result only while it is alive and not paused.
    return new Promise((resolve, reject) => {
      const inCaller =
        <Value>(settle: (value: Value) => void) =>
        (value: Value) =>
          caller.whenAwake(() => settle(value));
      outOfSimulation(() => void this.#done.then(inCaller(resolve), inCaller(reject)));
    });
  }
  /** Whether it has ended and will not restart. */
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
  /** Ends its current sessions on the servers, and resolves when they are closed. */
  expire(): Promise<void> {
    return this.#world.expire(this.actor!);
  }

  /** @internal It will not restart. */
  abandon(): void {
    this.#ended = true;
  }
  /** @internal */
  finish(result: { readonly value: T } | { readonly error: unknown }): void {
    this.#ended = this.isSettled = true;
    if ("value" in result) this.#settle!.resolve(result.value);
    else this.#settle!.reject(result.error);
  }
}

/** The process that runs the test body. Generated faults spare it. */
export const TEST = "test";
