/**
 * One simulated run: its world, its checkers, its verdict and its report. The functions in phases/ advance it, or the
 * steps of an operator's procedure do.
 */
import type { Actor, Millis } from "../../core/actor.ts";
import type { ServerConfig } from "../../core/config.ts";
import { Peer } from "../../core/server/peer/peer.ts";
import { StandaloneServer } from "../../core/server/standalone.ts";
import type { Finding, ReportViolation, Subjects } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { InvariantId } from "../base/invariants.ts";
import { nameOf } from "../base/names.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { DiskTruth } from "../checkers/disk-truth.ts";
import type { Circumstances } from "../checkers/waivers/exceptions.ts";
import { WaiverTracker } from "../checkers/waivers/tracker.ts";
import type { ServerDatabase } from "../checkers/whole-state.ts";
import { Ensemble, ensembleOptionsIn } from "../ensemble/ensemble.ts";
import type { Simulator } from "../faults/simulator.ts";
import { recoveryLimitOf, silenceLimitOf, slownessOf } from "../scenario/bounds.ts";
import { featureSettings, withQuorumAuth } from "../scenario/features.ts";
import { varyPasswords } from "../scenario/passwords.ts";
import type { PhaseName, Scenario } from "../scenario/scenario.ts";
import { DEFAULT_PHASES } from "../scenario/scenario.ts";
import { Admin } from "../workload/admin.ts";
import { ClientHistory } from "../workload/history.ts";
import type { ScenarioClient } from "../workload/scenario-client.ts";
import type { Disk } from "../world/disk/disk.ts";
import { STEADY_CLOCK } from "../world/host/clock.ts";
import type { SimHost } from "../world/host/host.ts";
import type { Exit } from "../world/host/types.ts";
import { accountOf } from "./account.ts";
import { isBeyondRepair } from "./beyond-repair.ts";
import type { Check, CheckedRun, Checkers, RunType } from "./checks/check.ts";
import { referenceOf } from "./checks/reference.ts";
import type { Server } from "./checks/servers.ts";
import { databaseOf } from "./checks/servers.ts";
import { CHECKERS } from "./checks/table.ts";
import { Crossings } from "./crossings.ts";
import { eventLimitOf, explainEventLimit } from "./event-limit.ts";
import { LeaderLog } from "./leader-log.ts";
import { Marks } from "./marks.ts";
import { Operator } from "./operator.ts";
import type { CreateProbes, ProbeRunner } from "./probe-runner.ts";
import type { Report, RunOptions } from "./report.ts";
import { startClients } from "./start-clients.ts";
import { Verdict } from "./verdict.ts";

/** Conditions are evaluated at this interval, because most events change none of them. */
const POLL: Readonly<Record<RunType, Micros>> = { ensemble: 5000, standalone: 0, procedure: 1000 };
/** The time that an idle server gets to finish a snapshot or a purge. */
const BUSY_MAX: Millis = 10_000;

export class Run implements CheckedRun {
  readonly kind: RunType;
  readonly scenario: Scenario;
  readonly options: RunOptions;
  readonly ensemble: Ensemble;
  readonly world: Simulator;
  readonly verdict: Verdict;
  readonly report: ReportViolation;
  readonly checkers: Checkers;
  readonly history: ClientHistory;
  readonly clients: ScenarioClient[] = [];
  readonly processes: Map<string, Server> = new Map();
  /** Counts the rare protocol branches that the run reached. */
  readonly marks: Marks = new Marks();
  readonly admin: Admin = new Admin(() => this.world);
  /** Empty unless the scenario expects something of an ensemble's leader. */
  readonly leaders: LeaderLog;
  /** How many checks the phases have made, and what they could not check. */
  readonly premises: Map<string, number> = new Map();
  readonly unchecked: string[] = [];
  readonly skippedPhases: string[] = [];
  /** The invariants that are suspended, because a fault such as a lost disk is beyond Zab's fault model. */
  readonly waivers: WaiverTracker;
  /** Scripted clients and peers. They may break some invariants on purpose. */
  readonly probes: ProbeRunner;
  readonly operator: Operator;
  /** The time allowed for electing a leader that all servers follow. */
  readonly recoveryLimit: Millis;
  /** The thresholds that the servers have crossed so far. */
  readonly crossings: Crossings;
  /** Servers that stay faulty in the last phase. */
  faulty: readonly string[] = [];
  readonly #checks: readonly Check[];

  constructor(scenario: Scenario, options: RunOptions, createProbes: CreateProbes) {
    const kind = scenario.procedure ? "procedure" : scenario.standalone === true ? "standalone" : "ensemble";
    const now = (): Micros => this.world.now;
    [this.kind, this.scenario, this.options] = [kind, scenario, options];
    this.recoveryLimit = recoveryLimitOf(scenario);
    this.verdict = new Verdict({
      ...scenario,
      now,
      isRunning: () => this.world.isRunning,
      stopChecks: () => this.stopStepChecks(),
      // The faults of a procedure are within Zab's fault model, and its checkers know of the operator's damage.
      ...(kind !== "procedure" && { circumstancesAt: (...violation) => this.#circumstancesAt(...violation) }),
    });
    this.report = this.verdict.report;
    this.waivers = new WaiverTracker(scenario, (host) => this.world.host(host).disk, options.budget);
    this.probes = createProbes(scenario, this.report);
    this.crossings = new Crossings(scenario, now);
    this.leaders = new LeaderLog(
      now,
      (servers) => this.checkers.voters.current.isQuorum(servers),
      silenceLimitOf(scenario),
    );
    this.ensemble = new Ensemble({
      ...ensembleOptionsIn(scenario),
      ...featureSettings(scenario, this.probes.audit),
      servers: kind === "standalone" ? 1 : scenario.voters,
      clockOf: (id) => scenario.clocks[id - 1] ?? STEADY_CLOCK,
      listeners: kind === "procedure" ? [] : this.waivers.observers,
      boot: (config, seed, _run, host) => this.boot(config, seed, host),
      onExit: (host, exit) => this.onExit(host, exit),
    });
    const world = (this.world = this.ensemble.world);
    const truth = new DiskTruth(
      // A standalone server reuses the zxids that a crash has lost, and so does an ensemble after an operator's restore.
      (invariant, found) => void ((kind === "ensemble" || invariant !== "I4") && this.report(invariant, found)),
      (host, only) => world.host(host).disk.files(only),
      scenario.oneVolume,
      scenario.standalone,
    );
    this.checkers = { truth } as Checkers;
    this.operator = new Operator(this.waivers, truth, this.marks, this.report);
    this.history = new ClientHistory(now, referenceOf(this).epochOf);
    this.#checks = this.#addCheckers();
    world.hear(this.marks);
  }

  #addCheckers(): Check[] {
    const checks = CHECKERS.map(({ create, skips, leavesOut }) => {
      const check: Check = skips?.[this.kind] === undefined ? create(this) : { unchecked: () => [leavesOut] };
      Object.assign(this.checkers, check.checkers);
      for (const observer of check.observers ?? []) this.world.hear(observer);
      return check;
    });
    const inspectors = checks.flatMap(({ inspector }) => inspector ?? []);
    this.world.inspectWith((host, event) => {
      for (const inspector of inspectors) inspector.afterEvent(host, event);
    });
    return checks;
  }

  /** Starts the scenario's clients and all servers. In a procedure, the operator's steps do that instead. */
  start(): void {
    const { scenario, options, ensemble, world, history } = this;
    const leaders = this.kind === "ensemble" && scenario.expect !== undefined ? [this.leaders] : [];
    for (const listener of [this.crossings, this.operator, this.admin, ...leaders, ...(options.listeners ?? [])])
      world.hear(listener);
    this.waivers.watch(world.network.agenda.interference);
    options.attach?.(world, history, this.checkers.truth);
    this.clients.push(...startClients(scenario, ensemble, history, this.report, this.admin));
    ensemble.initialize();
    ensemble.start();
  }

  createServer(config: ServerConfig, seed: number, _host: string, _disk: Disk): Server {
    const { mutants } = this.options;
    if (this.kind === "ensemble") return new Peer(config, seed, mutants && { mutants });
    return new StandaloneServer({ ...config, ensemble: undefined }, seed, mutants && { mutants });
  }

  protected boot(given: ServerConfig, seed: number, host: string): Actor {
    const { disk } = this.world.host(host);
    const config = varyPasswords(this.scenario, given, seed, this.now, disk);
    const server = this.createServer(this.crossings.watch(host, config), seed, host, disk);
    this.processes.set(host, server);
    if (server instanceof StandaloneServer) return this.admin.register(server);
    this.operator.onBoot(host, config);
    return this.admin.register(server, withQuorumAuth(this.scenario, server, seed));
  }

  protected onExit(host: SimHost, exit: Exit): void {
    this.operator.restart(host, exit, this.probes.provoked !== undefined);
  }

  isStandalone(host: string): boolean {
    return this.processes.get(host) instanceof StandaloneServer;
  }

  ensembleOf(_host: string): string {
    return "";
  }

  nameOf(id: number, _host: string): string {
    return nameOf(id);
  }

  /** Undefined unless the server runs and has recovered. */
  databaseOf(host: string): ServerDatabase | undefined {
    return this.world.host(host).running ? databaseOf(this.processes.get(host)) : undefined;
  }

  has(phase: PhaseName): boolean {
    return (
      (this.scenario.phases ?? DEFAULT_PHASES).includes(phase) && !(phase === "idle" && this.options.brief === true)
    );
  }

  get now(): Millis {
    return Math.floor(this.world.now / MICROS_PER_MILLI);
  }
  get isOver(): boolean {
    return this.verdict.isOver;
  }
  /** `recoveryLimit`, for a wait that a fault's delay may outlast. */
  get limitAfterDelays(): Millis {
    return this.afterDelays(this.recoveryLimit);
  }

  /** A time limit after a heal. It has room for short delays that outlast the heal, and starts after long ones. */
  afterDelays(limit: Millis): Millis {
    const { delayLeft } = this.world;
    return delayLeft > limit / 2 ? delayLeft + limit : limit;
  }

  /** The servers that must serve. With `verifyMembers`, a leader need not admit one that a reconfig has removed. */
  get listed(): readonly string[] {
    const { names } = this.ensemble;
    const members = this.kind === "ensemble" && this.scenario.ensemble.verifyMembers && this.checkers.voters.members;
    return members ? names.filter((name) => members.includes(name)) : names;
  }

  isUnited(): boolean {
    return this.ensemble.united(this.listed);
  }

  isServed(): boolean {
    return this.admin.isIdle && this.clients.every((client) => client.settled);
  }

  /** Runs until a violation, or until `condition` holds at one of its polls. Returns "when" then, or else the limit. */
  runTo(until: Millis, condition: () => boolean = () => false): string {
    const { scenario, world, verdict } = this;
    const [poll, polled] = [POLL[this.kind], this.#checks.flatMap(({ onPoll }) => onPoll ?? [])];
    let nextPoll = 0;
    const when = (): boolean => {
      if (verdict.isOver) return true;
      if (world.now < nextPoll) return false;
      nextPoll = world.now + poll;
      for (const onPoll of polled) onPoll();
      return verdict.isOver || condition();
    };
    const events = eventLimitOf(scenario, until - world.now / MICROS_PER_MILLI);
    const end = world.run({ until, events, when });
    if (end === "events") verdict.reportUnexcused("L1", explainEventLimit(scenario, events));
    return end;
  }

  runUntil(within: Millis, condition: () => boolean): string {
    return this.isOver ? "when" : this.runTo(this.now + within, condition);
  }

  expect(invariant: InvariantId, otherwise: Finding, within: Millis, condition: () => boolean): void {
    const end = this.runUntil(within, condition);
    if (end !== "when" && !condition()) this.report(invariant, finding`${otherwise} (${end}, ${within} ms)`);
  }

  /** Call it when the servers are idle, and all faults have been healed since `healedAt`. */
  checkIdle(healedAt: Micros): void {
    const slack = 10 * slownessOf(this.scenario);
    const since = healedAt + slack * MICROS_PER_MILLI;
    this.runUntil(BUSY_MAX + slack, () => this.#checks.every(({ isBusy }) => isBusy?.(since) !== true));
    for (const { whenIdle } of this.#checks) whenIdle?.(since);
  }

  stopStepChecks(): void {
    for (const { stop } of this.#checks) stop?.();
  }

  /** Makes the last checks. */
  finish(): Report {
    const { scenario, world, history, verdict, marks, skippedPhases } = this;
    for (const { atEnd } of this.#checks) atEnd?.();
    if (verdict.hasStalled && this.kind === "ensemble") marks.mark("too many damaged to repair");
    marks.countClientMarks(history);
    if (history.modes.has("old password refused")) marks.mark("old password refused");
    const premises = this.#checks.flatMap((check) => Object.entries(check.premises?.() ?? {}));
    const unchecked = [...this.#checks.flatMap((check) => check.unchecked?.() ?? []), ...this.unchecked];
    const uncheckedSteps = unchecked.filter((part) => part !== undefined);
    return {
      hash: world.hash,
      ...verdict.result(),
      account: accountOf(scenario, world.faultLog, history),
      events: world.events,
      lasted: this.now,
      premises: new Map([...this.premises, ...premises]),
      marks: marks.seen,
      ...(uncheckedSteps.length > 0 && { uncheckedSteps }),
      ...(skippedPhases.length > 0 && { skippedPhases }),
      ...(this.kind !== "procedure" && {
        crossed: this.crossings.list(history),
        waived: verdict.withExcused(this.waivers),
        conformance: this.probes.conformance,
      }),
    };
  }

  #circumstancesAt(invariant: InvariantId, subjects: Subjects): Circumstances {
    const { waivers, ensemble, probes, operator } = this;
    const { provoked } = probes;
    if (this.kind === "standalone")
      return { ...waivers.circumstancesAt(invariant, subjects), provoked, refusesFiles: operator.refusing.size > 0 };
    const { truth, agreement, losses, steps } = this.checkers;
    // The tree or the log of such a server ends before the last txn whose effects its snapshot may hold.
    const isFuzzy = (host: string): boolean =>
      truth.mayBeFuzzy(host, agreement.lastOf(host)) || truth.mayBeFuzzy(host, truth.lastOf(host));
    return {
      ...waivers.circumstancesAt(invariant, subjects, losses, () => ensemble.names.some(isFuzzy)),
      provoked,
      accepting: losses.accepting(invariant),
      hasTwin: steps.hasTwin,
      isBeyondRepair: () => isBeyondRepair(this),
    };
  }
}
