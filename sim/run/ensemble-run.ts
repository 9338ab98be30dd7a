/**
 * The state of one simulated run of an ensemble: its servers, clients and checkers, and its verdict. The
 * functions in phases/ advance it.
 */
import type { Millis } from "../../core/actor.ts";
import { packZxid } from "../../core/base/zxid.ts";
import { Peer } from "../../core/server/peer/peer.ts";
import { votersIn } from "../checkers/voters.ts";
import type { ServerDatabase } from "../checkers/whole-state.ts";
import { WaiverTracker } from "../checkers/waivers/tracker.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { recoveryLimitOf, silenceLimitOf } from "../scenario/bounds.ts";
import { withQuorumAuth } from "../scenario/features.ts";
import { varyPasswords } from "../scenario/passwords.ts";
import type { PhaseName, Scenario } from "../scenario/scenario.ts";
import { DEFAULT_PHASES } from "../scenario/scenario.ts";
import { Admin } from "../workload/admin.ts";
import { ClientHistory } from "../workload/history.ts";
import type { ScenarioClient } from "../workload/scenario-client.ts";
import { startClients } from "./start-clients.ts";
import { Ensemble } from "../ensemble/ensemble.ts";
import { Crossings } from "./crossings.ts";
import { Marks } from "./marks.ts";
import { Operator } from "./operator.ts";
import type { Report, RunOptions } from "./report.ts";
import type { CreateProbes, ProbeRunner } from "./probe-runner.ts";
import { STEP_PREMISE } from "../checkers/steps/step-checker.ts";
import { RECOVERY_PREMISE } from "../checkers/recovery-check/recovery-check.ts";
import type { RunCheckers } from "./run-checkers.ts";
import { runCheckers } from "./run-checkers.ts";
import { Verdict } from "./verdict.ts";
import type { Finding, ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { InvariantId } from "../base/invariants.ts";
import { afterDelays, runUntil, serverOptionsOf } from "./shared.ts";
import { DerivedState } from "../checkers/derived-state.ts";
import { Reasons } from "../checkers/reasons.ts";
import { LeaderLog } from "./leader-log.ts";
import { committedUpTo } from "./results/ensemble-history.ts";
import { ResultChecks } from "./results/result-checks.ts";
import { accountOf } from "./account.ts";
import { watchLogTiming } from "../checkers/log-timing.ts";
import type { LogTiming } from "../checkers/log-timing.ts";

/** Conditions are evaluated at this interval; most events change none of them. */
const POLL_MICROS = 5000;

export class EnsembleRun {
  readonly scenario: Scenario;
  readonly ensemble: Ensemble;
  readonly checkers: RunCheckers;
  readonly history: ClientHistory;
  readonly clients: ScenarioClient[];
  /** Counts the rare protocol branches that the run reached. */
  readonly marks: Marks = new Marks();
  readonly admin: Admin = new Admin(() => this.ensemble.world);
  /** Empty unless the scenario expects something of the leader. */
  readonly leaders: LeaderLog;
  /** For each checker, how many checks it made. */
  readonly premises: Map<string, number> = new Map();
  /** What the phases could not check. */
  readonly unchecked: string[] = [];
  readonly skippedPhases: string[] = [];
  /** The invariants that are suspended, because a fault such as a lost disk is beyond Zab's fault model. */
  readonly waivers: WaiverTracker;
  readonly results: ResultChecks;
  /** Scripted clients and peers. They may break some invariants on purpose. */
  readonly probes: ProbeRunner;
  readonly operator: Operator;
  /** The time allowed for electing a leader that all servers follow. */
  readonly recoveryLimit: Millis;
  /** The thresholds that the servers have crossed so far. */
  readonly crossings: Crossings;
  readonly verdict: Verdict;
  readonly report: ReportViolation;
  readonly #derived: DerivedState;
  readonly #timing: LogTiming;
  readonly #reasons: Reasons;
  readonly #peers = new Map<string, Peer>();
  readonly #phases: readonly PhaseName[];
  /** Servers that stay faulty in the last phase. */
  faulty: readonly string[] = [];

  constructor(scenario: Scenario, options: RunOptions, createProbes: CreateProbes) {
    this.scenario = scenario;
    const { mutants, brief = false } = options;
    this.#phases = (scenario.phases ?? DEFAULT_PHASES).filter((name) => !brief || name !== "idle");
    this.recoveryLimit = recoveryLimitOf(scenario);
    this.leaders = new LeaderLog(
      () => this.ensemble.world.now,
      (servers) => this.checkers.voters.current.isQuorum(servers),
      silenceLimitOf(scenario),
    );
    this.waivers = new WaiverTracker(scenario, (host) => this.ensemble.host(host).disk, options.budget);
    this.verdict = new Verdict({
      ...scenario,
      now: () => this.ensemble.world.now,
      isRunning: () => this.ensemble.world.isRunning,
      stopChecks: () => this.stopStepChecks(),
      circumstancesAt: (invariant, subjects) => ({
        ...this.waivers.circumstancesAt(invariant, subjects, this.checkers.losses, this.checkers.hasFuzzyCopy),
        accepting: this.checkers.losses.accepting(invariant),
        provoked: this.probes.provoked,
        hasTwin: this.checkers.steps.hasTwin,
        isBeyondRepair: () => this.isBeyondRepair(),
      }),
    });
    const report = (this.report = this.verdict.report);
    this.results = new ResultChecks({
      workload: () => this,
      waivers: this.waivers,
      hasBudget: options.budget !== undefined,
      verdict: this.verdict,
      now: () => this.ensemble.world.now,
      committed: () => committedUpTo(this.checkers.commits.newest, this),
    });
    this.waivers.onChange = () => this.results.noteWaivers();
    this.probes = createProbes(scenario, report);
    this.crossings = new Crossings(scenario, () => this.ensemble.world.now);
    this.checkers = runCheckers(this, (host) => this.#peers.get(host), options);
    this.checkers.truth.onReconfig = () => this.waivers.noteReconfig();
    this.operator = new Operator(this.waivers, this.checkers.truth, this.marks, report);
    this.admin.onStored = (zxid, backup) => this.checkers.states.onStored(zxid, backup);
    this.ensemble = new Ensemble({
      ...serverOptionsOf(scenario, this.probes.audit),
      listeners: [
        ...this.waivers.observers,
        this.results,
        ...this.checkers.listeners,
        this.marks,
        this.crossings,
        this.operator,
        this.admin,
        ...(scenario.expect === undefined ? [] : [this.leaders]),
        ...(options.listeners ?? []),
      ],
      onExit: (host, exit) => this.operator.restart(host, exit, this.probes.provoked !== undefined),
      boot: (given, seed, _run, host) => {
        const config = varyPasswords(scenario, given, seed, this.now, this.ensemble.host(host).disk);
        this.operator.onBoot(host, config);
        const peer = new Peer(this.crossings.watch(host, config), seed, mutants === undefined ? {} : { mutants });
        this.#peers.set(host, peer);
        return this.admin.register(peer, withQuorumAuth(scenario, peer, seed));
      },
    });
    const { world } = this.ensemble;
    this.waivers.watch(world.network.agenda.interference);
    this.history = new ClientHistory(
      () => world.now,
      (server) => this.checkers.epochs.of(server),
    );
    this.#reasons = new Reasons(world, this.verdict.reportLatent, (host) => this.#peers.get(host)?.monitor.status());
    this.#timing = watchLogTiming({
      world,
      disks: this.checkers.truth,
      configOf: (host) => this.#peers.get(host)?.config,
      report: this.verdict.reportLatent,
    });
    this.#derived = new DerivedState(world, this.verdict.reportLatent, this.#reasons, this.#timing);
    this.checkers.deadSessions.watch(this.history);
    this.checkers.steps.listen(world.network);
    if (scenario.faults.some(({ fault }) => fault.kind === "removeFiles")) this.checkers.removedFiles.watchVotes();
    this.checkers.repairs.network = world.network;
    options.attach?.(world, this.history, this.checkers.truth);
    this.clients = startClients(scenario, this.ensemble, this.history, report, this.admin);
    this.ensemble.initialize();
    this.ensemble.start();
  }

  toReport(): Report {
    const { world } = this.ensemble;
    for (const [name, times] of this.results.premises) this.premises.set(name, times);
    for (const checker of this.checkers.all) this.premises.set(checker.name, checker.premises);
    this.premises.set(STEP_PREMISE, this.checkers.steps.premises);
    this.premises.set(RECOVERY_PREMISE, this.checkers.recoveries.premises);
    this.premises.set("whole state", this.checkers.states.premises);
    if (this.checkers.losses.premises > 0) this.premises.set("R5", this.checkers.losses.premises);
    this.premises.set("F8", this.checkers.removedFiles.premises);
    this.premises.set("S1", this.checkers.deadSessions.premises);
    this.premises.set("V1", this.#derived.auditAll());
    this.premises.set("L10", this.#reasons.premises);
    this.#timing.addPremises(this.premises);
    this.premises.set("P1", this.probes.count);
    if (this.verdict.hasStalled) this.marks.mark("too many damaged to repair");
    this.marks.countClientMarks(this.history);
    const uncheckedSteps = [...this.checkers.steps.unchecked, ...this.results.unchecked, ...this.unchecked];
    return {
      hash: world.hash,
      ...this.verdict.result(),
      account: accountOf(this.scenario, world.faultLog, this.history),
      events: world.events,
      lasted: this.now,
      premises: this.premises,
      marks: this.marks.seen,
      crossed: this.crossings.list(this.history),
      waived: this.verdict.withExcused(this.waivers),
      ...(uncheckedSteps.length > 0 && { uncheckedSteps }),
      ...(this.skippedPhases.length > 0 && { skippedPhases: this.skippedPhases }),
      conformance: this.probes.conformance,
    };
  }

  stopStepChecks(): void {
    this.checkers.steps.stop();
    this.checkers.recoveries.isOff = true;
  }

  has(phase: PhaseName): boolean {
    return this.#phases.includes(phase);
  }

  get now(): Millis {
    return Math.floor(this.ensemble.world.now / MICROS_PER_MILLI);
  }
  /** `recoveryLimit`, for a wait that a fault's delay may outlast. */
  get limitAfterDelays(): Millis {
    return afterDelays(this.ensemble.world, this.recoveryLimit);
  }
  get isOver(): boolean {
    return this.verdict.isOver;
  }

  isServed(): boolean {
    return this.admin.isIdle && this.clients.every((client) => client.settled);
  }

  databaseOf(name: string): ServerDatabase | undefined {
    return (this.ensemble.host(name).actor as { readonly database?: ServerDatabase } | undefined)?.database;
  }

  runTo(until: Millis): void {
    runUntil(this.ensemble.world, this, until, () => false, Infinity);
  }

  expect(invariant: InvariantId, otherwise: Finding, within: Millis, condition: () => boolean): void {
    const end = this.runUntil(within, condition);
    if (end !== "when" && !condition()) this.report(invariant, finding`${otherwise} (${end}, ${within} ms)`);
  }

  /** Returns "when" if the condition was met, or else the limit that ended the wait. */
  runUntil(within: Millis, condition: () => boolean): string {
    return this.isOver ? "when" : runUntil(this.ensemble.world, this, this.now + within, condition, POLL_MICROS);
  }

  /** Faults have emptied the voters. They wait for an operator, even if no observer lists them as joined. */
  #isDataOnObservers(): boolean {
    const { truth, voters } = this.checkers;
    const holders = this.ensemble.names.filter(
      (host) => Math.max(truth.lastOf(host), this.databaseOf(host)?.tree.lastProcessedZxid ?? 0) > 0,
    );
    const all = voters.current.voters;
    return (
      holders.length > 0 && !all.some((host) => holders.includes(host)) && all.some((host) => truth.mayBeDamaged(host))
    );
  }

  /** With `recoverFromBestCopy`, voters that all run need no operator if one of them has an undamaged copy. */
  #mustAcceptLoss(usable: readonly string[]): boolean {
    const { losses, voters, truth, repairs } = this.checkers;
    if (this.scenario.ensemble.recoverFromBestCopy !== true || this.faulty.length > 0) return false;
    // Only an operator chooses between two histories. Data without epochs may be another one.
    if (repairs.withoutEpochs.size > 0 || this.ensemble.names.some((host) => truth.hasGivenUpHistory(host)))
      return false;
    if (this.#mayAwaitLogs(usable)) return false;
    return voters.current.voters.some(
      (host) => losses.committedOn(host) > 0 && !voters.current.weightless?.includes(host),
    );
  }

  /** A voter finds none of its logs, and no undamaged voter is known to have the best copy (limit: waits-for-data). */
  #mayAwaitLogs(usable: readonly string[]): boolean {
    const { truth, voters } = this.checkers;
    const candidates = voters.current.voters.filter((host) => !voters.current.weightless?.includes(host));
    const reachOf = (host: string): number =>
      Math.max(packZxid(truth.epochOf(host, "currentEpoch"), 0), truth.lastOf(host), truth.missingLogsOf(host) ?? 0);
    const furthest = Math.max(...candidates.map(reachOf));
    const isBestUsable = candidates.some((host) => usable.includes(host) && reachOf(host) === furthest);
    return !isBestUsable && candidates.some((host) => truth.missingLogsOf(host) !== undefined);
  }

  /** Without `dbAutocreate`, a server that has lost its files abstains even if no member lists it as joined. */
  #withoutDatabase(): string[] {
    if (this.scenario.config.dbAutocreate !== false) return [];
    const hasNone = (host: string): boolean => (this.databaseOf(host)?.tree.lastProcessedZxid ?? 0) < 0;
    return this.ensemble.names.filter((host) => this.checkers.truth.mayBeDamaged(host) && hasNone(host));
  }

  /** No quorum is left without the servers that wait for a repair. A power loss alone does not count as damage. */
  isBeyondRepair(): boolean {
    const { repairs, truth, commits } = this.checkers;
    if (this.operator.refusing.size > 0 || this.#isDataOnObservers()) return true;
    const waiting = [...repairs.waiting, ...repairs.withoutEpochs, ...this.#withoutDatabase()];
    if (!waiting.some((host) => truth.mayBeDamaged(host))) return false;
    const usable = this.ensemble.names.filter((host) => !waiting.includes(host) && !this.faulty.includes(host));
    if (!this.checkers.voters.current.isQuorum(new Set(usable))) return !this.#mustAcceptLoss(usable);
    // Later txns on a voter without epochs leave the choice to an operator (limit: waits-for-data).
    const isAhead = (host: string): boolean =>
      usable.every(
        (one) => truth.lastOf(host) > Math.max(truth.lastOf(one), packZxid(truth.epochOf(one, "acceptedEpoch"), 0)),
      );
    if ([...repairs.withoutEpochs].some(isAhead)) return true;
    // A reconfiguration that is logged and not committed needs a quorum of its voters too. The damaged ones may not know it.
    const pending = [...truth.payloads].flatMap(([zxid, txn]) => (zxid > commits.newest && votersIn(txn)) || []);
    return pending.some((voters) => !voters.isQuorum(new Set(usable)));
  }
}
