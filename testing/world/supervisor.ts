/**
 * Manages the life cycle of one simulated process: starts, errors, signals, exits and restarts. A job is a process that
 * the test waits for; a service keeps running. A "generated" fault is one that was chosen at random, not by the test.
 */
import { constants } from "node:os";
import { types } from "node:util";
import type { Millis } from "../../core/actor.ts";
import type { LineSource } from "../../sim/timeline/event-log.ts";
import { ERROR_EXITS } from "../../sim/timeline/event-log.ts";
import type { Boot } from "../backend/backend.ts";
import { DEFAULT_SESSION } from "../faults/faults.ts";
import type { Environment } from "../process/environment.ts";
import { environmentOf } from "../process/environment.ts";
import { Circumstances } from "../findings/circumstances.ts";
import type { Source } from "../findings/excuses.ts";
import { VERDICT } from "../findings/excuses.ts";
import { unexplainedIn } from "../findings/explained.ts";
import { describeHidden, EXPLAINED, isSameError } from "../findings/hidden-errors.ts";
import { mapStack } from "../runtime/modules/source-maps.ts";
import { modulesOf, resolveEntry } from "../runtime/modules/registry.ts";
import { ProcessActor } from "../runtime/process-actor.ts";
import { variablesOf } from "../runtime/process.ts";
import type { Main, SimulatedProcess } from "../process/simulated-process.ts";
import { describeError, isBug, isError, ProcessExit } from "../base/errors.ts";
import { TEST } from "../process/simulated-process.ts";
import type { RunView } from "../state/run-view.ts";
import type { Checks } from "../findings/unchecked.ts";
import type { Warning } from "../warnings/warning.ts";
import { checkRequest, checkSession, SessionMisfit } from "../state/session-misfit.ts";
import type { RunPlan } from "../state/plan.ts";
import type { Fault } from "../../sim/faults/table.ts";
import type { RunCoverage } from "../state/run-coverage.ts";

const IGNORED_SIGNALS = ["SIGCHLD", "SIGCONT", "SIGPIPE", "SIGURG", "SIGWINCH"];

/** After a generated SIGTERM: the time until SIGKILL, and from the exit until the restart. */
const SHUTDOWN_MAX: Millis = 5000;
const REDEPLOY_DOWN: Millis = 100;

interface Run extends RunView {
  readonly onBoot: (actor: ProcessActor) => unknown;
  readonly plan: RunPlan;
  readonly coverage: RunCoverage;
  readonly checks: Checks;
  readonly connectString: string;
  readonly supervisors: readonly Supervisor[];
  readonly exits: WeakSet<Fault>;
  abandonedSessions(): readonly unknown[];
  log(process: string, text: string, source?: LineSource): void;
  fail(property: string, error: unknown, source: Source): void;
}

export interface Thrown {
  readonly error: unknown;
  /** In a recorded run: `file:line`, for an error whose stack has no line of the user's code. */
  readonly resumedAt?: string | undefined;
}

export class Supervisor {
  readonly process: SimulatedProcess;
  /** The timeout of each session that the process has opened, across restarts. */
  readonly sessions: Map<bigint, Millis> = new Map();
  /** Undefined until it has had a session. */
  longestSession: Millis | undefined;
  /** The name of the first process with the same code. The fault search treats such processes as interchangeable. */
  readonly role: string;
  /** Starts that ended with an error. */
  failures = 0;
  /** Its `main` has returned false, which a test that is written like a fast-check property means as a failure. */
  hasReturnedFalse = false;
  lastFailedAt: Millis = 0;
  /** The last error that has ended the process. */
  thrown: Thrown | undefined;
  /** How long it stays down after the next SIGTERM. */
  downAfterStop: Millis = Infinity;
  readonly #runner: Run;
  /** A function, or a module's file. */
  readonly #main: Main | string;
  /**
   * `script`: a module without a main function, which ends when it is idle. `returned`: `main` may have left work
   * under way. `stopping`: it is handling SIGTERM.
   */
  #phase: "main" | "script" | "returned" | "stopping" = "main";
  /** `main` has returned, and timers or connections keep the process running. */
  #isBackground = false;
  /** An async `main` has finished. Errors in work that it left running count, but a restart must not repeat it. */
  #isFinishedJob = false;
  #isDownForGood = false;
  #isRedeploying = false;
  #hasEmittedBeforeExit = false;
  #startedAt: Millis = 0;
  #shortestFailedStart: Millis = Infinity;

  constructor(runner: Run, process: SimulatedProcess, main: Main | string | URL) {
    this.#runner = runner;
    this.process = process;
    this.#main = typeof main === "function" ? main : resolveEntry(main);
    const twin = runner.supervisors.find((other) => other.role !== TEST && String(other.#main) === String(this.#main));
    this.role = twin?.role ?? process.name;
  }

  /** The process has received a generated SIGTERM, and has not started again yet. */
  get isRedeploying(): boolean {
    return this.#isRedeploying && !this.#isDownForGood;
  }

  /** The process should keep running while faults are injected, although the run does not wait for it to finish. */
  get isService(): boolean {
    return !this.#isDownForGood && (this.process.options.daemon === true || this.#isBackground);
  }
  get isFinishedJob(): boolean {
    return this.#isFinishedJob;
  }
  /**
   * Whether this is a service in a crash loop: it has thrown, and since `since` it has not stayed up clearly longer
   * than its shortest failed start.
   */
  isUnstable(since: Millis): boolean {
    if (!this.isService || this.#isFinishedJob || this.failures === 0) return false;
    const uptime = this.process.actor!.alive ? this.#runner.now - Math.max(since, this.#startedAt) : 0;
    return uptime < this.#shortestFailedStart * 1.25 + 250;
  }

  abandon(): void {
    this.#isDownForGood = true;
    this.process.abandon();
  }

  readonly boot: Boot = (host, prng, run) => {
    const runner = this.#runner;
    const { name, options } = this.process;
    const actor: ProcessActor = new ProcessActor(host, prng, runner.backend.runtime, () => {
      // A job that had finished before it was killed does not run again.
      if (this.process.ended && (!this.isService || this.#isFinishedJob || runner.plan.jobsOnly === true)) return;
      runner.coverage.starts++;
      if (name !== TEST) runner.checks.noteStart();
      if (run > 1) runner.coverage.restarts++;
      const longestSession = runner.plan.config?.maxSessionTimeout ?? runner.plan.sessionTimeout ?? DEFAULT_SESSION;
      void this.#run(
        actor,
        environmentOf(actor, run, runner.connectString, longestSession, (text) => runner.log(name, text)),
      );
    });
    if (name !== TEST) {
      const [node, script = "", ...args] = process.argv;
      const main = this.#main;
      const argv = typeof main === "string" ? [main, ...(options.args ?? [])] : [script, ...(options.args ?? args)];
      actor.variables = variablesOf({ HOSTNAME: name, ...options.env }, [node!, ...argv]);
    }
    actor.sessions.onRequested = (requested) => this.#noteMisfit(checkRequest(requested, runner.plan));
    actor.sessions.onOpened = (id, requested, granted) => {
      this.sessions.set(id, granted);
      this.longestSession = Math.max(this.longestSession ?? 0, granted);
      this.#noteMisfit(checkSession(requested, granted, runner.plan));
      if (name !== TEST) runner.coverage.owners.sessions.add(granted);
    };
    if (this.#isRedeploying) this.downAfterStop = Infinity;
    this.#isRedeploying = this.#hasEmittedBeforeExit = false;
    this.#phase = "main";
    this.#startedAt = runner.now;
    runner.onBoot(actor);
    return (this.process.actor = actor);
  };

  #noteMisfit(misfit: SessionMisfit | Warning | undefined): void {
    if (misfit instanceof SessionMisfit) this.#runner.fail("the session", misfit, VERDICT);
    else this.#runner.coverage.warnings.add(misfit);
  }

  async #run(actor: ProcessActor, environment: Environment): Promise<void> {
    try {
      let main: unknown = this.#main;
      if (typeof main === "string" || this.process.options.freshModules === true) modulesOf(actor).servesAll = true;
      if (typeof main === "string") {
        modulesOf(actor).main = main;
        const exports = await modulesOf(actor).importEntry(main);
        main = [exports["default"], Object(exports["default"]).default].find(isMainFunction);
        if (main === undefined) {
          if (this.#phase === "main") this.#phase = "script";
          return;
        }
      }
      const result = (main as Main)(environment);
      if (types.isGeneratorObject(result))
        throw new TypeError("a generator function never runs: use an async function");
      const value = await result;
      if (!actor.alive || this.#phase === "stopping") return;
      if (actor.exitCode && actor.acceptors.size === 0 && value !== result) throw new ProcessExit(actor.exitCode);
      const isListening = actor.acceptors.size > 0 && actor.name !== TEST;
      if (value === result || this.#isBackground || actor.hasNewWork || isListening) this.#phase = "returned";
      this.#isFinishedJob = value !== result && !isListening && this.process.options.daemon !== true;
      if (value === false && actor.name !== TEST) this.hasReturnedFalse = true;
      if (typeof value === "function" && !actor.hasActed) this.#reportUncalled(actor.name);
      this.process.finish({ value });
    } catch (error) {
      this.threw(actor, error);
    }
  }

  /** Called whenever code under test has run. As in Node, a process ends when nothing keeps it running. */
  checkIdle(): void {
    const actor = this.process.actor!;
    if (this.#phase === "main" || !actor.alive) return;
    const { idle } = actor;
    if (this.#phase === "returned") this.#isBackground = !idle;
    if (!idle) return;
    if (typeof this.#main === "string" && !actor.hasActed) actor.warnings.raise("idle-module", actor);
    if (this.#phase === "returned" && !actor.exitCode) this.#phase = "main";
    else if (!this.#hasEmittedBeforeExit && actor.events.listenerCount("beforeExit") > 0) {
      this.#hasEmittedBeforeExit = true;
      actor.later(() => void actor.events.emit("beforeExit", actor.exitCode ?? 0));
    }
    // The run does not wait for a job that has returned, and could end before a queued task, so exit at once.
    else if (this.#phase === "returned") this.threw(actor, new ProcessExit(actor.exitCode!));
    else actor.later(() => this.threw(actor, new ProcessExit(actor.exitCode ?? 0)));
  }

  signal(signal: string | number): void {
    const actor = this.process.actor!;
    const name = Object.entries(constants.signals).find((entry) => entry.includes(signal))?.[0];
    if (name === undefined) return;
    actor.whenAwake(() => {
      const isHandled = name !== "SIGKILL" && actor.events.listenerCount(name) > 0;
      if (isHandled) actor.events.emit(name, name);
      else if (this.#phase === "stopping") this.#exit(actor, this.downAfterStop);
      else if (!IGNORED_SIGNALS.includes(name)) this.threw(actor, new Error(`killed by ${name}`));
    });
  }
  /**
   * Called before a generated SIGTERM. As under a service manager, the process restarts however it ends, and is killed
   * if it does not exit in time.
   */
  redeploy(): void {
    const runner = this.#runner;
    const actor = this.process.actor!;
    if (!actor.alive || this.#isRedeploying || this.#phase === "stopping") return;
    this.#isRedeploying = true;
    this.downAfterStop = runner.scaled(REDEPLOY_DOWN);
    const { testActor } = runner;
    const kill = (): void => {
      if (!actor.alive) return;
      runner.log(actor.name, `has not exited ${runner.scaled(SHUTDOWN_MAX)} ms after SIGTERM`);
      this.#exit(actor, this.downAfterStop);
    };
    testActor.timers.ref(testActor.setTimer(kill, runner.scaled(SHUTDOWN_MAX)), false);
  }
  /** The `stop` fault has reached the process. */
  stop(): void {
    this.#phase = "stopping";
    this.signal("SIGTERM");
  }

  /** Also called after `main` has returned, because timers and watches go on. */
  threw(actor: ProcessActor, thrown: unknown): void {
    if (!actor.alive) return;
    const { process } = this;
    const runner = this.#runner;
    const isExit = thrown instanceof ProcessExit;
    // A typical uncaughtException listener logs the error and exits.
    const error = isExit && isBug(actor.handledError) ? actor.handledError : thrown;
    if (error instanceof ProcessExit) {
      const { exitCode } = actor;
      const listeners = actor.events.listeners("exit");
      actor.events.removeAllListeners("exit");
      try {
        for (const listener of listeners) runner.backend.runtime.as(actor, () => listener(error.code));
      } catch (inListener) {
        return this.threw(actor, inListener);
      }
      // A listener may have changed the code.
      if (actor.exitCode !== exitCode) return this.threw(actor, new ProcessExit(actor.exitCode ?? 0));
      const isStopping = this.#phase === "stopping";
      if (error.code === 0 || (isStopping && error.code === 128 + constants.signals.SIGTERM)) {
        if (!isStopping && (actor.name === TEST || (process.options.daemon === true && !actor.hasActed)))
          actor.warnings.raise("early-exit", actor);
        runner.log(actor.name, `exits with code ${error.code}`);
        const down = isStopping ? this.downAfterStop : Infinity;
        if (down === Infinity) process.finish({ value: undefined });
        return this.#exit(actor, down);
      }
    }
    this.thrown = { error, resumedAt: runner.backend.runtime.resumedAt?.(actor) };
    // An exit that follows the listener stands for the error that the listener has received.
    const reason = isExit ? (actor.handledError ?? error) : error;
    if (this.#isRedeploying && !isBug(error)) {
      if (!(reason instanceof ProcessExit)) this.#account(actor, reason);
      runner.log(actor.name, `throws ${describeError(error)}`, "error");
      return this.#exit(actor, this.downAfterStop, true);
    }
    const { restartAfter } = process.options;
    // With no restart, and no fault that could explain it, the process has failed at its only start.
    const neverWorked = (restartAfter === Infinity || this.#isFinishedJob) && !runner.coverage.hasFaults;
    if (restartAfter !== undefined && !isBug(error) && !neverWorked) {
      this.failures++;
      this.lastFailedAt = runner.now;
      this.#shortestFailedStart = Math.min(this.#shortestFailedStart, runner.now - this.#startedAt);
      process.failure = describeError(error);
      this.#account(actor, reason);
      runner.log(actor.name, `throws ${process.failure}`, "error");
      return this.#exit(actor, restartAfter, true);
    }
    if (isError(error) && error.stack !== undefined) Reflect.set(error, "stack", mapStack(error.stack));
    process.finish({ error });
    runner.fail(`${actor.name} fails`, error, { kind: "process", actor });
  }

  #reportUncalled(name: string): void {
    const subject = name === TEST ? "The body" : `main of ${name}`;
    if (name !== TEST || this.#runner.clients.length === 0)
      this.#runner.coverage.warnings.raise("uncalled-function", { subject }, `${this.role} uncalled`);
  }

  /** The process is about to be restarted after `thrown`. */
  #account(actor: ProcessActor, thrown: unknown): void {
    const { coverage, plan } = this.#runner;
    const circumstances = new Circumstances(this.#runner, actor, this.#phase === "stopping");
    const culprits = unexplainedIn(thrown, circumstances);
    if (culprits.length === 0) coverage.excusedErrors++;
    for (const culprit of culprits) {
      const facts = coverage.hasFaults ? circumstances.describe(culprit) : undefined;
      const hidden = describeHidden({ process: actor.name, role: this.role, thrown, culprit, facts });
      if (isSameError(hidden.stop.what, plan.fatalError)) this.#runner.fail(EXPLAINED, thrown, VERDICT);
      else coverage.warnings.add(hidden);
    }
  }

  #exit(actor: ProcessActor, down: Millis, hasThrown: boolean = false): void {
    const runner = this.#runner;
    this.downAfterStop = Infinity;
    if (down === Infinity) this.abandon();
    const fault = runner.coverage.uncounted({ kind: "crash", host: actor.name, seed: 0, down });
    if (this.#phase !== "stopping" || this.#isRedeploying) runner.exits.add(fault);
    if (hasThrown) ERROR_EXITS.add(fault);
    const crash = (): void => runner.backend.strike(fault);
    if (!actor.hasPeers) return crash();
    // The kernel still sends what the process wrote before it exited.
    actor.exiting = true;
    actor.host.run(() => runner.testActor.later(crash));
  }
}

/** Not an Express application, which is a function too. */
function isMainFunction(value: unknown): boolean {
  return typeof value === "function" && !("listen" in value);
}
