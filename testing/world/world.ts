/**
 * `World`, the object through which a test controls one simulated run. To "strike" is to inject a fault now, and to
 * "arm" a fault is to inject it when its trigger (`when`) fires: at a time, at a protocol event, at a log line
 * (`logs`), or when a process makes a given call (`passes`).
 */
import { AssertionError } from "node:assert";
import type { Millis } from "../../core/actor.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import type { FaultInput } from "../../sim/faults/input.ts";
import { faultOf } from "../../sim/faults/input.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import type { When } from "../../sim/faults/when.ts";
import type { ConnectOptions } from "../process/environment.ts";
import type { PlannedFault } from "../faults/faults.ts";
import { attemptSync } from "../runners/attempts.ts";
import { callers } from "../platform/platform.ts";
import { Origin } from "../runtime/origin.ts";
import { running } from "../runtime/process-actor.ts";
import { POLL_MAX } from "../runtime/timers.ts";
import { randomStream } from "../base/seeds.ts";
import type { ActiveWatch, Backend, OpenSession } from "../backend/backend.ts";
import type { Main, ProcessOptions, SimulatedProcess } from "../process/simulated-process.ts";
import { VERDICT } from "../findings/excuses.ts";
import { TreeUse } from "../findings/tree-use.ts";
import { Truth } from "../findings/truth.ts";
import type { NodeSeen } from "../base/tree.ts";
import type { ReportViolation, Violation } from "../base/violation.ts";
import { describeValue, TreeUnavailable, valueOf } from "../base/violation.ts";
import { requireKnownOptions } from "../../core/base/options.ts";
import type { Runner } from "./runner.ts";

/** Options of {@link World.arm} and {@link World.loseReply}. */
export interface ArmOptions {
  /** The test passes even if no run injects the fault. */
  readonly optional?: boolean;
}

/**
 * One run, as the test body sees it: starts processes, injects faults and inspects the ensemble. Durations are in
 * virtual milliseconds. Hosts are named `server1`, `server2`, … and by their process, and a fault may name a role such as `leader`; an unknown name fails the test.
 */
export class World {
  /** @internal */
  readonly runner: Runner;
  /** The seed of this run. */
  readonly seed: number;
  /** @internal */
  readonly backend: Backend;
  readonly #streams = new Map<string, () => number>();

  /** @internal */
  constructor(runner: Runner) {
    this.runner = runner;
    this.seed = runner.seed;
    this.backend = runner.backend;
  }

  /** Names of servers, in order of id. */
  get servers(): readonly string[] {
    return this.runner.servers;
  }
  /** `host:port,…` of all servers. */
  get connectString(): string {
    return this.runner.connectString;
  }
  /** Milliseconds since the world began. */
  get now(): Millis {
    this.backend.runtime.clockReadings++;
    return this.runner.now;
  }
  /** The current leader's name; undefined while there is none. */
  get leader(): string | undefined {
    return this.runner.leader;
  }

  /**
   * Starts a process on a host of its own, named `name`. `main` is a function, or a module (a URL, or a path from the working
   * directory) that is loaded afresh at each start. If the module's default export is a function, it is called as `main`.
   */
  process<T>(name: string, main: Main<T> | string | URL, options: ProcessOptions = {}): SimulatedProcess<T> {
    return this.runner.process(name, main, options);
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
    return this.runner.directory(name);
  }

  /**
   * Connects a client for the test body, which runs as a process at which no generated fault is aimed.
   *
   * Faults of the servers still affect this client, so its calls can fail and its session can expire. Close it after
   * preparing data. To check results, read `tree`, or connect again inside `eventually`.
   */
  connect(...args: [options?: ConnectOptions]): Promise<ZooKeeper> {
    return this.runner.connect(...args);
  }
  /** Waits for `delay` virtual milliseconds, on the calling process's timer. */
  sleep(delay: Millis): Promise<void> {
    return this.#sleep(delay, new Origin());
  }
  #sleep(delay: Millis, origin: Origin): Promise<void> {
    // A process that sleeps on the test's timer would wake up although it was killed or paused.
    const { testActor } = this.runner;
    const caller = running() ?? testActor;
    if (caller === testActor) caller.hasNewWork = true;
    return caller.sleep(delay, origin);
  }
  /** Polls `condition` until it holds. Rejects with an AssertionError after `within` (default 30 s). */
  until(condition: () => boolean, within?: Millis): Promise<void> {
    return this.#until(condition, within, "until");
  }
  async #until(condition: () => boolean, within: Millis | undefined, caller: "until" | "settle"): Promise<void> {
    const { timing } = this.runner.coverage;
    if (within !== undefined) timing.bodyWaitsUntil(this.now + within);
    const isDefault = within === undefined;
    within ??= this.scaled(30_000) + (this.runner.plan.learnedPeriod ?? 0);
    const began = this.now;
    const defaultFrom = (): Millis =>
      Math.max(began, timing.outageUntil, caller === "settle" ? timing.generatedUntil : 0);
    const origin = new Origin("a world.until");
    const truth = new Truth(this.runner.coverage.warnings, `world.until(${String(condition).replace(/\s+/g, " ")})`);
    for (let value = valueOrFalseIfNoTree(condition); !truth.of(value); value = valueOrFalseIfNoTree(condition)) {
      if (this.now >= within + (isDefault ? defaultFrom() : began))
        throw new AssertionError({
          message: `world.until: the condition was not met within ${within} ms: ${String(condition)} (${describeValue(value)})`,
        });
      await this.#sleep(POLL_MAX, origin);
    }
    if (caller === "settle") this.runner.excuses.noteSettled();
  }
  /**
   * Waits until one server leads and all others follow. Rejects as `until`. A generated fault may last for the whole
   * `faultPeriod`, so the default limit counts from its end.
   *
   * Once the body has read ZooKeeper after this call, a long outage no longer excuses its failures.
   */
  settle(within?: Millis): Promise<void> {
    return this.#until(() => this.backend.united, within, "settle");
  }

  /** Injects a fault now; docs/reference/faults.md lists the kinds. Throws a TypeError for an unknown kind or no duration. */
  strike(fault: FaultInput): void {
    this.runner.strike(faultOf(fault));
  }
  /** Injects a fault when its trigger fires. The test fails if that never happens, unless it is `optional`. */
  arm(when: When, fault: FaultInput, options: ArmOptions = {}): void {
    requireKnownOptions("world.arm", options, { optional: true });
    this.scheduleTracked({ when, fault: faultOf(fault), ...options }, callers(1).join());
  }
  /** The client's nth write from now is committed, and its connection breaks before the reply, whichever server it uses. */
  loseReply(client: string, nth: number = 1, options: ArmOptions = {}): void {
    requireKnownOptions("world.loseReply", options, { optional: true });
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
  /**
   * Resets a process's connections to all servers. It can reconnect at once.
   *
   * After `disconnect`, a request that was under way rejects with `CONNECTIONLOSS`, and may have been carried out. Your
   * code may make a request in the same turn of the event loop as the `disconnect`. Vivarium's client has not sent such
   * a request yet, so it sends the request after it has reconnected.
   */
  disconnect(name: string): void {
    for (const server of this.servers) this.cut(name, server);
  }
  /** SIGTERM. A process restarts `down` milliseconds after it has exited, by default never. A server always restarts. */
  stop(name: string, down: Millis = Infinity): void {
    this.runner.stop(name, down);
  }
  /** SIGKILL for a server or a process, which is started again after `down` milliseconds. */
  crash(name: string, down: Millis = 500): void {
    this.runner.crash(name, down);
  }
  /**
   * Freezes a server or process for `lasts` milliseconds, like SIGSTOP. Its connections stay open.
   *
   * A crash ends a pause. Pausing a host that is already paused or down has no effect.
   */
  pause(name: string, lasts: Millis): void {
    this.runner.pause(name, lasts);
  }
  /** Cuts the network between the groups of hosts for `lasts` milliseconds. */
  partition(groups: readonly (readonly string[])[], lasts: Millis): void {
    this.strike({ kind: "partition", groups, oneWay: false, lasts });
  }
  /**
   * Resets the connections between two hosts. They can reconnect at once.
   *
   * A `cut` is injected only if it finds a connection.
   */
  cut(from: string, to: string): void {
    this.strike({ kind: "cut", from, to, how: "reset" });
  }
  /** Points a DNS name at a server or process, as when a machine is replaced. */
  rename(name: string, server: string): void {
    this.backend.runtime.names.point(name, server);
  }
  /**
   * Ends all faults and restarts the servers that are down.
   *
   * Healing does not restart a process, and the kit warns of a service that stays down.
   */
  heal(): void {
    this.runner.heal();
  }

  /** The committed subtree at `below`, by path, without `/` and `/zookeeper`. Throws for an invalid path. */
  tree(below: string = "/"): ReadonlyMap<string, NodeSeen> {
    const nodes = this.runner.tree(below);
    this.runner.excuses.noteRead();
    const { committed } = this.backend;
    TreeUse.observe(nodes, () => this.backend.committed !== committed);
    return nodes;
  }
  /** The sessions that the servers hold open, of one process (all its starts) or of all. */
  sessions(process?: string): readonly OpenSession[] {
    this.runner.excuses.noteRead();
    return this.runner.sessionsOf(process).filter(({ id }) => this.backend.hasSession(id));
  }
  /**
   * The watches that are set on the servers, of one process or of all. A disconnected client has none.
   *
   * Servers keep one watch for each connection, path and kind, so several listeners on one path count once.
   */
  watches(process?: string): readonly ActiveWatch[] {
    this.runner.excuses.noteRead();
    return this.runner.watches(process);
  }

  /** Names of processes under test. */
  get clients(): readonly string[] {
    return this.runner.clients;
  }
  /** The first violation of this run, if any. */
  get violation(): Violation | undefined {
    return this.runner.violation;
  }
  /** Fails the run with a violation of `property`, also in a long outage. Only the first one counts. */
  readonly reportViolation: ReportViolation = (property, what) => this.runner.reportViolation(property, what, VERDICT);
  /** Calls `check` whenever code under test has run. It reports through its argument; a throw violates `property`. */
  watch(check: (report: ReportViolation) => void, property: string = "a property"): void {
    this.runner.checks.hasWatcher = true;
    this.runner.watch(check, property, new Origin());
  }
  /** As `watch`, and also after each change of the tree, inside a server's event. So `check` must only read. */
  watchClosely(check: (report: ReportViolation) => void, property?: string): void {
    this.runner.checks.hasWatcher = true;
    this.runner.watchClosely(check, property, new Origin());
  }
  /** Runs a callback of the test on the test's host, so that its clocks, timers and randomness are simulated. */
  observe<T>(callback: () => T): T {
    return this.runner.observe(callback);
  }
  /** Sessions that may still be open, although no running process is connected with them. */
  abandonedSessions(): OpenSession[] {
    return this.runner.abandonedSessions();
  }
  /** Calls `listener` with each line that a process adds to the timeline. */
  onLog(listener: (process: string, text: string) => void): void {
    this.runner.onLog((process, text) => listener(process, text));
  }
  /** Adds a line to the timeline. */
  readonly log = (process: string, text: string): void => this.runner.log(process, text);
  /** Describes each unfinished process and what it waits for. */
  get busy(): readonly string[] {
    return this.runner.busy;
  }
  /** Names of the processes that the run waits for. */
  get unfinished(): readonly string[] {
    return this.runner.unfinished;
  }
  /** Stretches a default duration to the `sessionTimeout` option. */
  scaled(duration: Millis): Millis {
    return this.runner.scaled(duration);
  }
  /** As `reportViolation`, for a thrown error. */
  fail(property: string, error: unknown): void {
    this.runner.fail(property, error, VERDICT);
  }
  /** Arms a fault that need not be injected. */
  schedule(scheduled: ScheduledFault, isGenerated: boolean = false): void {
    this.runner.schedule(scheduled, isGenerated);
  }
  /** Arms a fault that must be injected in some run. `site` identifies it across runs. */
  scheduleTracked(planned: PlannedFault, site: string): void {
    this.runner.scheduleTracked(planned, site);
  }
}

function valueOrFalseIfNoTree(condition: () => boolean): unknown {
  try {
    return attemptSync(() => valueOf(condition));
  } catch (error) {
    if (error instanceof TreeUnavailable) return false;
    throw error;
  }
}
