/**
 * `World`, the object through which a test controls one simulated run. To "strike" is to inject a fault now, and to
 * "arm" a fault is to inject it when its trigger (`when`) fires: at a time, at a protocol event, at a log line
 * (`logs`), or when a process makes a given call (`passes`).
 */
import { AssertionError } from "node:assert";
import type { Millis } from "../core/actor.ts";
import { isZooKeeperError } from "../core/client/errors.ts";
import { requirePath } from "../core/client/paths.ts";
import type { ZooKeeper } from "../core/client/zookeeper.ts";
import { clientAddressOf } from "../sim/ensemble/ensemble.ts";
import { MICROS_PER_MILLI } from "../sim/base/time.ts";
import { outsideHandler } from "../sim/world/kernel/tripwires.ts";
import type { Fault, ScheduledFault } from "../sim/faults/table.ts";
import { hostsOf } from "../sim/faults/table.ts";
import type { When } from "../sim/faults/when.ts";
import type { ConnectOptions, Environment } from "./environment.ts";
import { RunCoverage } from "./coverage.ts";
import type { PlannedFault } from "./faults.ts";
import { GENERATED, scaled } from "./faults.ts";
import type { FinalCheck } from "./final-checks.ts";
import { validateFault, validateProcess } from "./options.ts";
import { TreeReads } from "./report/tree-reads.ts";
import { SERVER_ROLES } from "../sim/faults/roles.ts";
import { hostsOfWhen } from "../sim/faults/when.ts";
import { describeHang } from "./report/hang.ts";
import type { RunPlan } from "./run.ts";
import { callers } from "./runtime/platform.ts";
import { outOfSimulation, running } from "./runtime/runtime.ts";
import { CallTriggers } from "./search/triggers.ts";
import { isTimerPoint, Timeouts } from "./search/timeouts.ts";
import { WrittenFaults } from "./written-faults.ts";
import { Directories } from "./directories.ts";
import { randomStream } from "./seeds.ts";
import { Supervisor, TEST } from "./supervisor.ts";
import type { Backend, ServerWatch } from "./backend/backend.ts";
import { LogPoints } from "./log-points.ts";
import type { ProcessActor } from "./runtime/process-actor.ts";
import type { Main, ProcessControl, ProcessOptions } from "./simulated-process.ts";
import { SimulatedProcess } from "./simulated-process.ts";
import type { NodeSeen } from "./tree.ts";
import type { ReportViolation, Violation } from "./violation.ts";
import { describeError, describeValue, LIVENESS, TreeUnavailable, valueOf } from "./violation.ts";
import { warnOfUnknownOptions } from "../core/base/warnings.ts";

/** Options of {@link World.arm} and {@link World.loseReply}. */
export interface ArmOptions {
  /** The test passes even if the fault strikes in no run. */
  readonly optional?: boolean;
}

/** A session that the servers hold open. */
export interface OpenSession {
  /** The name of the process that opened it. */
  readonly process: string;
  /** The session id. */
  readonly id: bigint;
  /** The negotiated timeout. */
  readonly timeout: Millis;
}
/** A watch that is set on a server. */
export interface ActiveWatch extends ServerWatch {
  /** The name of the process that set it. */
  readonly process: string;
}

interface PropertyCheck {
  readonly property: string;
  readonly check: (report: ReportViolation) => void;
}

/**
 * One run, as the test body sees it: starts processes, injects faults and inspects the ensemble. Durations are in
 * virtual milliseconds. Hosts are named `server1`, `server2`, … and by their process, and a fault may name a role such as `leader`; an unknown name fails the test.
 */
export class World implements ProcessControl {
  /** The seed of this run. */
  readonly seed: number;
  /** @internal */
  readonly backend: Backend;
  /** @internal */
  readonly plan: RunPlan;
  /** @internal */
  readonly coverage: RunCoverage = new RunCoverage();
  /** @internal */
  readonly calls: CallTriggers = new CallTriggers(this);
  /** @internal */
  readonly treeReads: TreeReads = new TreeReads();
  /** @internal */
  readonly timeouts: Timeouts = new Timeouts(this);
  /** @internal */
  readonly writtenFaults: WrittenFaults = new WrittenFaults();
  readonly #streams = new Map<string, () => number>();
  readonly #processes: Map<string, Supervisor> = new Map();
  /** Hosts that the test has named. They may start later. */
  readonly #namedHosts: Set<string> = new Set();
  readonly #checks: PropertyCheck[] = [];
  /** The watchers that also run after each change of the tree. */
  readonly #treeChecks: PropertyCheck[] = [];
  readonly #logListeners: ((process: string, text: string) => void)[] = [];
  readonly #logTriggers: LogPoints = new LogPoints();
  readonly #directories: Directories = new Directories();
  #environment: Environment | undefined;
  #violation: Violation | undefined;
  #healedAt: Millis = Infinity;

  /** @internal */
  constructor(plan: RunPlan, backend: Backend) {
    this.plan = plan;
    this.seed = plan.seed;
    this.backend = backend;
    const { runtime } = backend;
    runtime.onError = (actor, error) => this.#processes.get(actor.name)!.threw(actor, error);
    runtime.onLog = this.log;
    runtime.allowedAddons = plan.allowAddons ?? [];
    runtime.onWarning = (text) => this.coverage.notes.add(text);
    runtime.onStop = ({ name }) => this.#processes.get(name)!.stop();
    runtime.onSignal = (pid, signal) => {
      const target = this.supervisors.find(({ process: { actor } }) => actor?.pid === pid && actor.alive);
      target?.signal(signal);
      return target !== undefined;
    };
    backend.onChange = () => this.#runChecks(this.#treeChecks);
    runtime.onPoint = ({ name }, passed) => {
      if (name !== TEST && this.#healedAt === Infinity && ["request", "send"].includes(passed.type))
        this.coverage.hasCalls = true;
      this.timeouts.reached(name, passed);
      return (name !== TEST || passed.call !== undefined) && this.calls.reached(name, passed);
    };
    runtime.onTimer = ({ name }, delay) => this.timeouts.timerSet(name, delay);
    backend.onFault = (fault, scheduled = fault) => {
      this.coverage.struck(fault, backend.network, scheduled);
      if (!this.coverage.generated.has(scheduled) && !GENERATED.has(scheduled))
        this.writtenFaults.struck(fault, this.now, [...this.#processes.keys()]);
      if (fault.kind === "pause") this.#processes.get(fault.host)?.process.actor?.notePause();
      if (fault.kind === "stop" && this.coverage.generated.has(fault)) this.#processes.get(fault.host)?.redeploy();
    };
  }

  /** @deprecated Use `reportViolation`. */
  readonly blame: ReportViolation = (property, what) => this.reportViolation(property, what);
  /** @deprecated The former name of `backend`. */
  get ground(): Backend {
    return this.backend;
  }
  /** Names of servers, in order of id. */
  get servers(): readonly string[] {
    return this.backend.servers;
  }
  /** `host:port,…` of all servers. */
  get connectString(): string {
    return this.servers.map(clientAddressOf).join(",");
  }
  /** Milliseconds since the world began. */
  get now(): Millis {
    return Math.floor(this.backend.now / MICROS_PER_MILLI);
  }
  /** The current leader's name; undefined while there is none. */
  get leader(): string | undefined {
    return this.backend.leader;
  }

  /**
   * Starts a process on a host of its own, named `name`. `main` is a function, or a module (a URL, or a path from the working
   * directory) that is loaded afresh at each start. If the module's default export is a function, it is called as `main`.
   */
  process<T>(name: string, main: Main<T> | string | URL, options: ProcessOptions = {}): SimulatedProcess<T> {
    if (this.#processes.has(name) || this.servers.includes(name)) throw new Error(`the name ${name} is already in use`);
    for (const note of validateProcess(name, main, options)) this.coverage.notes.add(note);
    const process = new SimulatedProcess<T>(name, options, this);
    const supervisor = new Supervisor(this, process as SimulatedProcess, main);
    this.#processes.set(name, supervisor);
    this.coverage.timing.processStarted(this.now);
    this.backend.runtime.names.addProcess(name);
    this.backend.addProcess(name, supervisor.boot);
    return process;
  }

  /** A named stream like `Math.random`, for test data. Faults and other streams do not affect it, so it survives shrinking. */
  random(name: string): () => number {
    if (!this.#streams.has(name)) this.#streams.set(name, randomStream(this.seed, name));
    return this.#streams.get(name)!;
  }

  /**
   * The path of a real directory for the process `name`, to pass in `env`, say. It is empty when the run begins, survives
   * the restarts of the process, and is removed when the run ends.
   */
  directory(name: string): string {
    this.#namedHosts.add(name);
    return outOfSimulation(() => this.#directories.of(name));
  }

  /** Connects a client for the test body, which runs as a process that generated faults do not strike. */
  connect(options?: ConnectOptions): Promise<ZooKeeper> {
    return this.#environment!.connect(options);
  }
  /** Waits for `delay` virtual milliseconds, on the calling process's timer. */
  sleep(delay: Millis): Promise<void> {
    // A process that sleeps on the test's timer would wake up although it was killed or paused.
    const caller = running();
    const isProcess = caller !== undefined && caller !== this.testActor;
    return isProcess ? caller.sleep(delay) : this.#environment!.sleep(delay);
  }
  /** Polls `condition` until it holds. Rejects with an AssertionError after `within` (default 30 s). */
  async until(condition: () => boolean, within?: Millis): Promise<void> {
    if (within !== undefined) this.coverage.timing.bodyWaitsUntil(this.now + within);
    const isDefault = within === undefined;
    within ??= this.scaled(30_000) + (this.plan.learnedPeriod ?? 0);
    const began = this.now;
    for (let value = valueOrFalseIfNoTree(condition); !value; value = valueOrFalseIfNoTree(condition)) {
      if (this.now >= within + (isDefault ? Math.max(began, this.timeouts.outageUntil) : began))
        throw new AssertionError({
          message: `world.until: the condition was not met within ${within} ms: ${String(condition)} (${describeValue(value)})`,
        });
      await this.sleep(5);
    }
  }
  /** Waits until one server leads and all others follow. Rejects as `until`. */
  settle(within?: Millis): Promise<void> {
    return this.until(() => this.backend.united, within);
  }

  /** Injects a fault now; docs/faults.md lists the kinds. Throws a TypeError for an unknown kind or no duration. */
  strike(fault: Fault): void {
    validateFault(fault);
    this.#noteHosts({ when: { at: this.now }, fault });
    this.backend.strike(fault);
  }
  /** Injects a fault when its trigger fires. The test fails if that never happens, unless it is `optional`. */
  arm(when: When, fault: Fault, options: ArmOptions = {}): void {
    warnOfUnknownOptions("world.arm", options, { optional: true });
    this.scheduleTracked({ when, fault, ...options }, callers(1).join());
  }
  /** The client's nth write from now is committed, and its connection breaks before the reply, whichever server it uses. */
  loseReply(client: string, nth: number = 1, options: ArmOptions = {}): void {
    warnOfUnknownOptions("world.loseReply", options, { optional: true });
    const site = callers(1).join();
    for (const to of this.servers) {
      this.scheduleTracked(
        {
          when: { client, nth, write: "committed", fromNow: true },
          fault: { kind: "cut", from: client, to, how: "reset" },
          ...options,
        },
        site,
      );
    }
  }
  /** Resets a process's connections to all servers. It can reconnect at once. */
  disconnect(name: string): void {
    for (const server of this.servers) this.cut(name, server);
  }
  /** SIGTERM. A process restarts `down` milliseconds after it has exited, by default never. A server always restarts. */
  stop(name: string, down: Millis = Infinity): void {
    const supervisor = this.#processes.get(name);
    if (supervisor !== undefined) supervisor.downAfterStop = down;
    this.strike({ kind: "stop", host: name });
  }
  /** SIGKILL for a server or a process, which is started again after `down` milliseconds. */
  crash(name: string, down: Millis = 500): void {
    if (down === Infinity) this.#processes.get(name)?.abandon();
    this.strike({ kind: "crash", host: name, seed: 0, down });
  }
  /** Freezes a server or process for `lasts` milliseconds, like SIGSTOP. Its connections stay open. */
  pause(name: string, lasts: Millis): void {
    this.strike({ kind: "pause", host: name, lasts });
  }
  /** Cuts the network between the groups of hosts for `lasts` milliseconds. */
  partition(groups: readonly (readonly string[])[], lasts: Millis): void {
    this.strike({ kind: "partition", groups, oneWay: false, lasts });
  }
  /** Resets the connections between two hosts. They can reconnect at once. */
  cut(from: string, to: string): void {
    this.strike({ kind: "cut", from, to, how: "reset" });
  }
  /** Points a DNS name at a server or process, as when a machine is replaced. */
  rename(name: string, server: string): void {
    this.backend.runtime.names.point(name, server);
  }
  /** Ends all faults and restarts the servers that are down. */
  heal(): void {
    this.#healedAt = this.now;
    this.#logTriggers.disarm();
    this.calls.disarm();
    this.timeouts.disarm();
    const { timing } = this.coverage;
    timing.firstHealedAt = Math.min(timing.firstHealedAt, this.now);
    this.backend.heal();
  }
  /** @internal The kit's own healing, which warns if it cuts short a fault of the test. */
  endFaults(reason: "period" | "finished"): void {
    const from = reason === "period" ? this.coverage.timing.from : undefined;
    this.coverage.cutShort ??= this.writtenFaults.describeCutShort(this.now, from);
    this.heal();
  }
  /** @internal Ends the sessions of a process by resuming and closing them from the test's host. */
  expire(process: ProcessActor): Promise<void> {
    return this.backend.runtime.as(this.testActor, () => this.#expire(process));
  }
  async #expire(process: ProcessActor): Promise<void> {
    for (const key of process.sessions.keys) {
      try {
        await (await this.connect(key)).close();
        this.coverage.expiries++;
      } catch (error) {
        // The session had already expired.
        if (!isZooKeeperError(error, "SESSIONEXPIRED")) throw error;
      }
    }
  }

  /** The committed subtree at `below`, by path, without `/` and `/zookeeper`. Throws for an invalid path. */
  tree(below: string = "/"): ReadonlyMap<string, NodeSeen> {
    // An invalid path would look like an empty subtree.
    requirePath(below);
    if (this.#violation === undefined) this.treeReads.add(below, this.now);
    return this.backend.tree(below);
  }
  /** The sessions that the servers hold open, of one process (all its starts) or of all. */
  sessions(process?: string): readonly OpenSession[] {
    return this.#sessionsOf(process).filter(({ id }) => this.backend.hasSession(id));
  }
  /** The watches that are set on the servers, of one process or of all. A disconnected client has none. */
  watches(process?: string): readonly ActiveWatch[] {
    const owners = new Map(this.#sessionsOf(process).map((session) => [session.id, session.process]));
    return this.backend
      .watches()
      .filter(({ session }) => owners.has(session))
      .map((watch) => ({ ...watch, process: owners.get(watch.session)! }));
  }
  #sessionsOf(name: string | undefined): OpenSession[] {
    if (name !== undefined) this.#namedHosts.add(name);
    const owners = this.supervisors.filter(({ process }) => (name ?? process.name) === process.name);
    const all = owners.flatMap(({ process, sessions }) =>
      Array.from(sessions, ([id, timeout]) => ({ process: process.name, id, timeout })),
    );
    // A session that one process took over from another counts once.
    return [...new Map(all.map((session) => [session.id, session])).values()];
  }

  /** Names of processes under test. */
  get clients(): readonly string[] {
    return [...this.#processes.keys()].filter((name) => name !== TEST);
  }
  /** @internal Throws if the test named a host that never existed. */
  requireHosts(): void {
    const known = [...this.servers, ...this.clients];
    const unknownHost = [...this.#namedHosts, ...this.backend.runtime.names.aliasTargets].find(
      (name) => !known.includes(name) && name !== TEST,
    );
    if (unknownHost !== undefined) throw new RangeError(`there is no ${unknownHost}; there are ${known.join(", ")}`);
  }
  /** The first violation of this run, if any. */
  get violation(): Violation | undefined {
    return this.#violation;
  }
  /** Fails the run with a violation of `property`. Only the first one counts. */
  readonly reportViolation: ReportViolation = (property, what) => {
    if (running()?.isInterrupted !== true) this.#violation ??= { property, what, at: this.now };
  };
  /** Calls `check` whenever code under test has run. It reports through its argument; a throw violates `property`. */
  watch(check: (report: ReportViolation) => void, property: string = "a property"): void {
    this.#checks.push({ property, check });
  }
  /** As `watch`, and also after each change of the tree, inside a server's event. So `check` must only read. */
  watchClosely(check: (report: ReportViolation) => void, property?: string): void {
    this.watch(check, property);
    this.#treeChecks.push(this.#checks.at(-1)!);
  }
  /** Runs a callback of the test on the test's host, so that its clocks, timers and randomness are simulated. */
  observe<T>(callback: () => T): T {
    return outsideHandler(() => this.backend.runtime.observe(this.testActor, callback));
  }
  /** @internal Advances time by `lasts`. True if `isOver` or a violation ended the wait early. */
  async pass(lasts: Millis, isOver: () => boolean = () => false): Promise<boolean> {
    const end = await this.backend.pass(this.now + lasts, () => {
      this.look();
      return this.violation !== undefined || isOver();
    });
    if (end === "endless") this.reportViolation(LIVENESS, "the event limit was reached before the run ended");
    return end !== "late";
  }
  /** Sessions that may still be open, although no running process is connected with them. */
  abandonedSessions(): OpenSession[] {
    const actors = this.supervisors.map(({ process }) => process.actor!).filter(({ alive }) => alive);
    return this.#sessionsOf(undefined).filter(
      ({ id }) => this.backend.mayHaveSession(id) && !actors.some(({ sessions }) => sessions.isConnected(id)),
    );
  }
  /** @internal Checked once the faults have healed and all processes have finished. */
  readonly finalChecks: FinalCheck[] = [];
  /** Calls `listener` with each line that a process adds to the timeline. */
  onLog(listener: (process: string, text: string) => void): void {
    this.#logListeners.push(listener);
  }
  /** Adds a line to the timeline. */
  readonly log = (process: string, text: string): void => {
    for (const listener of this.#logListeners) listener(process, text);
    for (const fault of this.#logTriggers.reached(process, text)) this.strike(fault);
  };
  /** @internal Ends the processes that are idle, and runs the checks that were registered with `watch`. */
  look(): void {
    for (const supervisor of this.#processes.values()) supervisor.checkIdle();
    this.#runChecks(this.#checks);
  }

  /** @internal Starts the test's own process. */
  begin(body: () => unknown): void {
    this.process(TEST, (environment) => {
      this.#environment = environment;
      return body();
    });
  }
  /** @internal */
  get healedAt(): Millis {
    return this.#healedAt;
  }
  /** @deprecated Internal. */
  get calmSince(): Millis {
    return this.healedAt;
  }
  /** @deprecated Internal. */
  get promises(): FinalCheck[] {
    return this.finalChecks;
  }
  /** Describes each unfinished process and what it waits for. */
  get busy(): readonly string[] {
    return this.unfinished.map((name) => describeHang(this, this.#processes.get(name)!.process));
  }
  /** Names of the processes that the run waits for. */
  get unfinished(): readonly string[] {
    const names = [];
    for (const { process } of this.#processes.values())
      if (!process.ended && process.options.daemon !== true) names.push(process.name);
    return names;
  }
  /** @internal */
  get supervisors(): readonly Supervisor[] {
    return [...this.#processes.values()];
  }
  /** @internal */
  supervisorOf(name: string): Supervisor {
    return this.#processes.get(name)!;
  }
  /** @internal */
  get testActor(): ProcessActor {
    return this.#processes.get(TEST)!.process.actor!;
  }
  /** Stretches a default duration to the `sessionTimeout` option. */
  scaled(duration: Millis): Millis {
    return scaled(duration, this.plan);
  }
  /** As `reportViolation`, for a thrown error. */
  fail(property: string, error: unknown): void {
    this.#violation ??= { property, what: describeError(error), at: this.now, error };
  }
  /** Arms a fault that need not strike. */
  schedule({ when, fault }: ScheduledFault, isGenerated: boolean = false): void {
    if (isGenerated) this.coverage.generated.add(fault);
    // A named host must exist by the end of the run. Generated `passes` triggers are exempt, because after shrinking
    // has removed other faults, their process may never start.
    if (!isGenerated || !("passes" in when)) this.#noteHosts({ when, fault });
    if ("logs" in when) this.#logTriggers.arm(when, fault);
    else if ("passes" in when) (isTimerPoint(when) ? this.timeouts : this.calls).arm(when, fault);
    else this.backend.arm(when, fault);
  }
  /** Arms a fault that must strike in some run. `site` identifies it across runs. */
  scheduleTracked({ when, fault, optional = false }: PlannedFault, site: string): void {
    validateFault(fault);
    const scheduled = { when, fault: this.coverage.copyOf(fault) };
    this.coverage.arm(scheduled, site, optional);
    this.schedule(scheduled);
  }
  /** @internal */
  end(): void {
    this.backend.runtime.over = true;
    for (const { process } of this.#processes.values()) process.actor?.dispose();
    this.#directories.remove();
  }

  /** A fault may name a role such as `leader`, but its trigger may not. */
  #noteHosts(scheduled: ScheduledFault): void {
    const hosts = hostsOf(scheduled).filter((name) => !SERVER_ROLES.includes(name));
    for (const name of [...hosts, ...hostsOfWhen(scheduled.when)]) this.#namedHosts.add(name);
  }

  #runChecks(checks: readonly PropertyCheck[]): void {
    for (const { property, check } of checks) {
      try {
        this.observe(() => check(this.reportViolation));
      } catch (error) {
        if (error instanceof TreeUnavailable) continue;
        this.fail(property, error);
      }
    }
  }
}

function valueOrFalseIfNoTree(condition: () => boolean): unknown {
  try {
    return valueOf(condition);
  } catch (error) {
    if (error instanceof TreeUnavailable) return false;
    throw error;
  }
}
