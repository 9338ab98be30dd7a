/** The state of one simulated run of an operator's procedure: its servers, clients, checkers and verdict. */
import type { Millis } from "../../../core/actor.ts";
import { Code } from "../../../core/protocol/codes.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import type { Waiting } from "../../../core/server/data-loss/wait-messages.ts";
import { LOSS_EPOCH_JUMP } from "../../../core/storage/member/epochs.ts";
import type { DiskTruth } from "../../checkers/disk-truth.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { Simulator } from "../../faults/simulator.ts";
import { Marks } from "../marks.ts";
import type { Report, RunOptions } from "../report.ts";
import { recoveryLimitOf } from "../../scenario/bounds.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import { OPERATOR } from "../../base/names.ts";
import { ClientHistory } from "../../workload/history.ts";
import { Choice } from "./choice.ts";
import { checkClones, withHostNumbers } from "./clones.ts";
import { Deployment } from "./deployment.ts";
import type { Files, Volume } from "./files.ts";
import { FileReader } from "./files.ts";
import { Histories } from "./histories.ts";
import { PROCEDURE_PREMISE } from "../../scenario/procedure.ts";
import { ProcedureChecks } from "./procedure-checks.ts";
import { ServingQuorums } from "./serving-quorums.ts";
import { ServingReports } from "./serving-reports.ts";
import { Verdict } from "../verdict.ts";
import { Writers } from "./writers.ts";
import { observerOf } from "../../faults/fact-listener.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { afterDelays, diskRecordOf, runUntil } from "../shared.ts";
import { accountOf } from "../account.ts";
import { UNCHECKED_RESULTS } from "../results/unchecked.ts";

const POLL_MICROS = 1000;

export class ProcedureRun {
  readonly scenario: Scenario;
  readonly world: Simulator;
  readonly deployment: Deployment;
  readonly reader: FileReader;
  readonly histories: Histories;
  readonly writers: Writers;
  /** Tracks what is on the disks, for timelines and `checks`. It reports nothing here, since histories may reuse zxids. */
  readonly truth: DiskTruth;
  readonly checks: ProcedureChecks;
  readonly servingReports: ServingReports;
  readonly servingQuorums: ServingQuorums;
  readonly marks: Marks = new Marks();
  readonly choice: Choice = new Choice(() =>
    [...this.deployment.started].some((server) => this.truth.hasGivenUpHistory(server)),
  );
  /** Servers whose data the operator last replaced with nothing. */
  readonly emptied: Set<string> = new Set();
  /** The files of each server that are not mounted. */
  readonly unmounted: Readonly<Record<Volume, Map<string, Files>>> = { logs: new Map(), data: new Map() };
  /** Servers that were given snapshots or logs, and have followed no leader since. */
  readonly seeded: Set<string> = new Set();
  /** A server has begun to lead with a seeded history, without one although writes had been acknowledged, in an epoch that is over, or without a committed txn. */
  hasTwoEnsembles = false;
  /** What each server told the operator at its last `awaitReason`. */
  readonly told: Map<string, Waiting> = new Map();
  /** The epoch that a leader has established last, which need not be the highest. */
  lastEpoch = 0;
  /** The operator has stopped or started a server of the source beside a running clone. */
  isSourceRestarted = false;
  /** No fault lasts, and none is still to come. */
  isHealed = false;
  readonly #listeners: readonly Observer[];
  readonly #history: ClientHistory;
  readonly verdict: Verdict;
  readonly report: ReportViolation;
  /** The latest epoch of the source, and of its clone. */
  readonly #latestEpochs = [0, 0];
  /** The last txn that a serving member of each has committed. */
  readonly #lastCommits = [0, 0];

  constructor(scenario: Scenario, options: RunOptions) {
    const { listeners = [], attach } = options;
    const { clones = [] } = scenario.procedure!;
    this.verdict = new Verdict({
      ...scenario,
      now: () => this.world.now,
      isRunning: () => this.world.isRunning,
      stopChecks: () => this.checks.stop(),
    });
    const report = (this.report = this.verdict.report);
    this.scenario = scenario;
    this.#listeners = listeners.map((listener) => withHostNumbers(observerOf(listener), clones));
    this.truth = diskRecordOf(scenario, () => this.world);
    const origins: Observer = {
      onEstablished: (host, epoch, last) => this.#onEstablished(clones.includes(host), epoch, last),
      onCommitted: (host, zxid) => {
        const side = Number(clones.includes(host));
        if (this.deployment.ensemble.roles.of(host).epoch > 0)
          this.#lastCommits[side] = Math.max(this.#lastCommits[side]!, zxid);
      },
      onSynced: (host) => void this.seeded.delete(host),
      onRole: (host, role, epoch) => {
        if (role !== "leading" || epoch > 0) return;
        const isEmpty = (this.world.host(host).actor as Peer).electionHost.lastZxid() === 0;
        this.hasTwoEnsembles ||= this.seeded.has(host) || (isEmpty && this.histories.acknowledged.size > 0);
      },
    };
    this.deployment = new Deployment(
      scenario,
      options,
      [this.truth, this.marks, this.choice, origins, ...this.#listeners],
      report,
    );
    const { world, roles } = this.deployment.ensemble;
    this.world = world;
    this.servingReports = new ServingReports(world);
    this.servingQuorums = new ServingQuorums(world);
    this.checks = new ProcedureChecks(scenario, this.deployment, this.truth, this.verdict);
    this.reader = new FileReader(scenario.config, scenario.oneVolume);
    this.histories = new Histories(this.reader, (server) => world.host(server).disk, report);
    const history = new ClientHistory(
      () => world.now,
      (server) => roles.of(server).epoch,
    );
    this.#history = history;
    history.onAnswer = ({ request, server, err }) => {
      if (request.op !== "create" || err !== Code.OK) return;
      this.histories.acknowledged.set(request.path, server);
      const tree = this.deployment.statusOf(server)?.state?.tree;
      if (tree !== undefined) this.histories.checkTree(tree, server);
    };
    attach?.(world, history, this.truth);
    this.writers = new Writers(world, scenario, history, report);
    if (clones.length > 0) checkClones(world, clones, () => this.isSourceRestarted, report);
    world.at(scenario.calmAt, () => this.heal());
  }

  #onEstablished(isClone: boolean, epoch: number, last: number): void {
    const latest = this.#latestEpochs[Number(isClone)]!;
    // After an accepted loss the epoch jumps, and no member waits.
    const lacksCommit = last < this.#lastCommits[Number(isClone)]! && epoch - latest < LOSS_EPOCH_JUMP / 2;
    this.hasTwoEnsembles ||= epoch <= latest || lacksCommit;
    this.#lastCommits[Number(isClone)] = last;
    this.lastEpoch = epoch;
    this.#latestEpochs[Number(isClone)] = Math.max(epoch, latest);
  }

  get now(): Millis {
    return Math.floor(this.world.now / MICROS_PER_MILLI);
  }

  logAction(clause: string): void {
    this.world.note(OPERATOR, clause);
    for (const listener of this.#listeners) listener.onLog?.(OPERATOR, "info", clause, undefined);
  }

  /** An operator is slower than the page cache, so all that the server has written is durable by now. */
  readDisk(server: string): void {
    this.world.host(server).disk.flush();
    this.histories.readDisk(server);
  }

  /** Ends all faults, and restarts the servers that they have left down. */
  heal(): void {
    if (this.isHealed) return;
    this.isHealed = this.scenario.faults.every(({ when }) => !("at" in when) || when.at < this.now);
    const { ensemble, started } = this.deployment;
    if (this.scenario.faults.length > 0) ensemble.heal();
    for (const server of started) ensemble.start(server);
  }

  runTo(until: Millis, condition: () => boolean = () => false): boolean {
    const end = runUntil(this.world, this, until, condition, POLL_MICROS);
    return end === "when" && !this.verdict.isOver;
  }

  /** Runs until `condition` holds. False after a violation, or if it still does not hold long after all faults healed. */
  waitFor(condition: () => boolean): boolean {
    const recoveryLimit = recoveryLimitOf(this.scenario);
    if (!this.isHealed && this.runTo(this.now + recoveryLimit, condition)) return true;
    if (this.verdict.isOver) return false;
    this.heal();
    return this.runTo(this.now + afterDelays(this.world, recoveryLimit), condition);
  }

  toReport(): Report {
    const { hash, events } = this.world;
    const premises = new Map([[PROCEDURE_PREMISE + this.scenario.procedure!.kind, 1], ...this.checks.premises]);
    return {
      hash,
      ...this.verdict.result(),
      account: accountOf(this.scenario, this.world.faultLog, this.#history),
      events,
      lasted: this.now,
      premises,
      marks: this.marks.seen,
      uncheckedSteps: [...this.checks.unchecked, UNCHECKED_RESULTS.inProcedure],
    };
  }
}
