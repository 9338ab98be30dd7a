/**
 * Runs the code of simulated processes between the events of the simulator, one task at a time, each followed by its
 * microtasks.
 */
import { AsyncResource } from "node:async_hooks";
import { NotSimulatedError } from "../base/errors.ts";
import type { RecipeListener } from "../../core/client/recipe-listener.ts";
import type { Addresses } from "./addresses.ts";
import { PendingImports } from "./pending-imports.ts";
import type { FileHistory } from "./file-history.ts";
import type { Passed } from "./points.ts";
import type { TrafficListener } from "../../sim/timeline/traffic-log.ts";
import type { RunningProcess } from "../platform/context.ts";
import { RUNNING } from "../platform/context.ts";
import { RunWarnings } from "../warnings/collect.ts";

/** Above Linux's highest pid, so that a simulated pid never names a real process. */
const PID_MAX = 2 ** 22;
const realImmediate: typeof setImmediate = setImmediate;
const { setTimeout: realTimeout, clearTimeout: realClearTimeout } = globalThis;
/** Real milliseconds that virtual time waits for one file, crypto or import operation. */
const IO_TIMEOUT = 30_000;
/** After this many event loop turns without a write, no HTTP/2 session has a write pending. */
const NATIVE_TURNS = 3;
const realNextTick: typeof process.nextTick = process.nextTick.bind(process);

/** Whether something, such as fake timers, has replaced the test kit's `Date`. */
export function isDateForeign(): boolean {
  const wall = -1;
  return RUNNING.run({ readClock: () => wall } as unknown as RunningProcess, () => Date.now() !== wall);
}

/**
 * Calls `act` outside a microtask, as Node calls callbacks, so that `process.nextTick` runs before promises. Resolves
 * when both queues are empty.
 */
function turn(act: () => void): Promise<void> {
  return new Promise((resolve) => {
    realNextTick(() => {
      act();
      realImmediate(resolve);
    });
  });
}

/** After an uncaught exception, Node may still be in the async context of the process that threw. */
export function leaveSimulation(): void {
  RUNNING.enterWith(undefined);
}

interface Task {
  readonly process: RunningProcess;
  readonly run: () => void;
}

interface Io {
  readonly process: RunningProcess;
  readonly name: string;
  /** Resolves with the callback that delivers the result. */
  readonly start: () => Promise<() => void>;
}

export class Runtime<Process extends RunningProcess> {
  /** Identifies the run without keeping it in memory. */
  readonly id: object = {};
  readonly #io: Io[] = [];
  readonly #imports = new PendingImports();
  onListen: (process: Process) => void = () => {};
  warnings: RunWarnings = new RunWarnings();
  onLog: (process: string, text: string) => void = () => {};
  onStop: (process: Process) => void = () => {};
  onSignal: (pid: number, signal: string | number) => boolean = () => false;
  /** Called where a fault can be injected, such as at a reply. True if the data that has just arrived is lost. */
  onPoint: (process: Process, passed: Passed) => boolean = () => false;
  /** See `Process.noteTimer`. */
  onTimer: (process: Process, delay: number, isOfModule: boolean) => (() => void) | undefined = () => undefined;
  /** Called from within each reading of a wall clock. Only a run from which the search learns has it. */
  onWallReading: ((process: Process) => void) | undefined;
  /** Console output. Returns true if it must not be printed. */
  onOutput: (process: string, text: string) => boolean = () => false;
  /** The files that the test's earlier runs wrote. */
  fileHistory: FileHistory | undefined;
  /** The option `allowAddons`. */
  allowedAddons: readonly string[] = [];
  /** A callback of the test is running, such as a condition. */
  isObserving = false;
  /** Short sleeps record their place too. Only the runs with the slow checks do that. */
  tracesAllSleeps = false;
  /** Open HTTP/2 sessions. */
  nativeSessions = 0;
  /** Counts the readings of any clock by the test and its code. A recipe's check of its lease is not one of them. */
  clockReadings = 0;
  /** Counts the writes to sockets. */
  writes = 0;
  /** The processes that have run since the checks last looked. */
  readonly ran: Set<string> = new Set();
  #tasks: Task[] = [];
  #hasHandledEvent = false;
  #pid = PID_MAX;
  traffic: TrafficListener | undefined;
  /** In a recorded run: makes an event of a client or a socket remember the line that has caused it. */
  withPlace: (<T>(event: (cx: T) => void) => (cx: T) => void) | undefined;
  /** In a recorded run: the line of the user's code at which a process last resumed. */
  resumedAt: ((process: object) => string | undefined) | undefined;
  /** In a recorded run: listens to the recipes of a process. */
  recipeListenerOf: ((process: Process) => RecipeListener) | undefined;
  /** The run has ended; late callbacks have no effect. */
  over = false;
  readonly names: Addresses;
  onError: (process: Process, error: unknown) => void = () => {};

  constructor(names: Addresses) {
    this.names = names;
  }

  /** Called when there is something to do. */
  onBusy: () => void = () => {};

  /** Code under test must run before time advances. */
  get busy(): boolean {
    return this.#hasHandledEvent || this.#tasks.length > 0 || this.#io.length > 0;
  }

  touched(process: Process): void {
    this.ran.add(process.name);
    this.#hasHandledEvent = true;
    this.onBusy();
  }
  later(process: Process, run: () => void): void {
    this.#tasks.push({ process, run });
    this.onBusy();
  }
  awaitIo(io: Io): void {
    this.#io.push(io);
    this.onBusy();
  }
  nextPid(): number {
    return ++this.#pid;
  }
  as<T>(process: RunningProcess, body: () => T): T {
    return RUNNING.run(process, body);
  }

  observe<T>(process: Process, callback: () => T): T {
    const { isObserving } = this;
    this.isObserving = true;
    try {
      return this.as(process, callback);
    } finally {
      this.isObserving = isObserving;
    }
  }

  /** Runs all that can run without advancing time. */
  async settle(): Promise<void> {
    do {
      await this.proceed();
      if (this.#imports.any) await this.#awaitImports();
    } while (this.busy);
  }
  /** Runs the next task and its microtasks. */
  async proceed(): Promise<void> {
    this.#hasHandledEvent = false;
    if (this.#tasks.length === 0 && this.#io.length > 0) await this.#finishIo(this.#io.shift()!);
    const task = this.#tasks.shift();
    await turn(() => void (task !== undefined && this.#run(task)));
    // An HTTP/2 session writes in a later turn of Node's event loop, and again after each write has finished.
    for (let quiet = 0; quiet < NATIVE_TURNS && this.nativeSessions > 0; quiet++) {
      const { writes } = this;
      await turn(() => {});
      if (this.writes !== writes) quiet = -1;
    }
  }

  async #finishIo({ process, name, start }: Io): Promise<void> {
    if (!process.alive) return;
    const stuck = (): void =>
      process.threw(new NotSimulatedError(`${name} did not finish within ${IO_TIMEOUT / 1000} s of real time`));
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<() => void>((resolve) => (timer = realTimeout(resolve, IO_TIMEOUT, stuck)));
    process.deliverIo(await Promise.race([start(), timeout]));
    realClearTimeout(timer);
  }
  async #awaitImports(): Promise<void> {
    const deadline = performance.now() + IO_TIMEOUT;
    while (this.#imports.any) {
      await new Promise((resolve) => realTimeout(resolve, 1));
      await turn(() => {});
      if (performance.now() > deadline) this.#imports.ignore();
    }
  }

  #run({ process, run }: Task): void {
    if (!process.alive) return;
    this.ran.add(process.name);
    try {
      this.as(process, run);
    } catch (error) {
      process.threw(error);
    }
  }
}

/** Binds `callback` to the current async context. */
export function bound<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
  return AsyncResource.bind(callback);
}
