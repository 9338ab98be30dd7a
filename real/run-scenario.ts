/**
 * Runs a scenario on real server processes on loopback, with the simulator's clients and checkers, and the faults that
 * real processes support. Time is real, so runs are not deterministic.
 */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { Address, Millis } from "../core/actor.ts";
import { Prng } from "../core/base/prng.ts";
import {
  expiryLimitOf,
  recoveryLimitOf,
  sessionTimeoutsOf,
  silenceLimitOf,
  serviceLimitOf,
  workLimitOf,
} from "../sim/scenario/bounds.ts";
import type { Micros } from "../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../sim/base/time.ts";
import { Marks } from "../sim/run/marks.ts";
import type { Report, Violation } from "../sim/run/report.ts";
import type { ClientPlan, Scenario } from "../sim/scenario/scenario.ts";
import { clientsOf } from "../sim/scenario/scenario.ts";
import { EventLog } from "../sim/timeline/event-log.ts";
import type { ClientEvents } from "../sim/timeline/event-log.ts";
import type { TranscriptSource } from "../sim/timeline/transcript.ts";
import type { Timeline } from "../sim/timeline/timeline.ts";
import { buildTimeline } from "../sim/timeline/timeline.ts";
import { SimClient } from "../sim/workload/client.ts";
import { ClientHistory } from "../sim/workload/history.ts";
import { livenessSteps } from "../sim/workload/liveness-steps.ts";
import type { Program } from "../sim/workload/program.ts";
import { Script } from "../sim/workload/program.ts";
import { programOf } from "../sim/workload/recipes.ts";
import type { LocalServer } from "./servers/layout.ts";
import { reserveCapacity } from "./capacity.ts";
import { RealClient } from "./clients.ts";
import { RealEnsemble } from "./ensemble.ts";
import type { ServerEvents } from "./observe/event-log.ts";
import { Logs } from "./observe/txn-logs.ts";
import { slowed, withDefaults, withSharedAddress } from "./adapt-scenario.ts";
import { monotonicMicros } from "./servers/messages.ts";
import type { Checked } from "./observe/ordered-events.ts";
import { Walk } from "./observe/walk.ts";
import type { RealWorld } from "./world.ts";
import { whyNotReal } from "./world.ts";
import type { Finding, ReportViolation } from "../sim/base/finding.ts";
import { finding } from "../sim/base/finding.ts";
import type { InvariantId } from "../sim/base/invariants.ts";
import { Verdict } from "../sim/run/verdict.ts";
import { searchForOrder } from "../sim/checkers/history/linearizable.ts";
import type { Waivers } from "../sim/faults/waivers.ts";
import { checkExpectations, expectationsEndOf } from "../sim/run/expectations.ts";
import { checkOpenSteps } from "../sim/run/unanswered-steps.ts";
import { EXPECTED_RESULT } from "../sim/workload/expect.ts";
import { LeaderLog } from "../sim/run/leader-log.ts";
import { apacheServersOf, isLeftOutOnApache } from "./apache-scenario.ts";
import type { RealAccount } from "./account.ts";
import { SessionLog } from "./observe/session-log.ts";
import { accountOfScenario } from "./scenario-account.ts";
import type { RealStrike } from "./fault-account.ts";
import { hasTarget } from "./fault-account.ts";

export interface RealOptions {
  readonly keep?: boolean;
  /** Use Apache ZooKeeper's servers. They report no protocol events, so only what clients see is checked. */
  readonly apache?: boolean;
  /** The factor by which all times of the scenario are stretched. Default 1. */
  readonly slower?: number;
  /** Include every event in the timeline. */
  readonly full?: boolean;
  /** List the waived invariants in the verdict. Default true. */
  readonly verbose?: boolean;
  /** Called before the run starts, to observe its clock and network. */
  readonly attach?: (source: TranscriptSource) => void;
  /** Aborts the run. The promise rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

export interface RealReport {
  readonly violation: Violation | undefined;
  /** The first expectation that was not met, if a fault that was left out may be the reason. */
  readonly skippedExpectation: Violation | undefined;
  readonly timeline: Omit<Timeline, "report">;
  readonly log: EventLog;
  /** The guarantees that the faults can break, which were not checked. */
  readonly waived: Waivers;
  /** How many checks were made, by invariant. */
  readonly premises: ReadonlyMap<string, number>;
  /** Branches of the protocol that were seen, and how often. */
  readonly marks: Report["marks"];
  /** Until the scenario's end, without the final checks. */
  readonly account: RealAccount;
  readonly history: Pick<ClientHistory, "calls" | "connections">;
  /** The worst timer delay. A large one can cause spurious timeouts between servers. */
  readonly lateness: Millis;
  /** The servers' directory, with `keep`. */
  readonly directory: string | undefined;
}

/** Added to time limits, for slow process starts and disk writes on a busy machine. */
const SLACK: Millis = 20_000;
/** The time that the report of a change of role may take to reach this process. */
const REPORT_DELAY: Millis = 100;
const POLL_MS = 5;
const KEEP_LOGS_MS = 100;
const READER: Omit<ClientPlan, "steps"> = { pipeline: 16, sessionTimeout: 2000 };

/** The scenario's repetitions must be written out. Ends every process it started, whatever happens. */
export async function runOnRealServers(scenario: Scenario, options: RealOptions = {}): Promise<RealReport> {
  await reserveCapacity(scenario);
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-real-"));
  const run = new RealRun(slowed(withDefaults(withSharedAddress(scenario)), options.slower ?? 1), options, directory);
  // Cleans up if this process exits during the run.
  const exited = (): void => {
    run.abandon();
    fs.rmSync(directory, { recursive: true, force: true });
  };
  process.on("exit", exited);
  try {
    return await run.run();
  } finally {
    await run.end();
    process.off("exit", exited);
    if (options.keep !== true) fs.rmSync(directory, { recursive: true, force: true });
  }
}

/** The earliest time at which a fault that is left out could have struck. Infinity if none is left out. */
function leftOutFrom({ faults }: Scenario, { apache }: RealOptions): Micros {
  return faults
    .filter((one) => whyNotReal(one) !== undefined || (apache === true && isLeftOutOnApache(one)))
    .reduce((first, { when }) => Math.min(first, "at" in when ? when.at * MICROS_PER_MILLI : 0), Infinity);
}

class RealRun {
  readonly #scenario: Scenario;
  readonly #options: RealOptions;
  readonly #directory: string;
  readonly #ensemble: RealEnsemble;
  /** Further lines of each zoo.cfg. */
  readonly #lines: readonly string[];
  readonly #logs: Logs;
  readonly #history: ClientHistory;
  readonly #prng: Prng;
  readonly #verdict: Verdict = new Verdict({ now: () => this.#elapsed, circumstancesAt: () => this.#world.waivers });
  /** Takes the unmet expectations that do not fail the run. The run goes on, so that its invariants are checked. */
  readonly #skipped: Verdict = new Verdict({ now: () => this.#elapsed });
  readonly #leftOutFrom: Micros;
  readonly #report: ReportViolation = (invariant, found, when = this.#elapsed) => {
    const isSkipped = invariant === EXPECTED_RESULT && when >= this.#leftOutFrom;
    (isSkipped ? this.#skipped : this.#verdict).report(invariant, found, when);
  };
  readonly #struck = new Map<number, RealStrike>();
  #sessions: SessionLog | undefined;
  #lateness: Millis = 0;

  constructor(scenario: Scenario, options: RealOptions, directory: string) {
    this.#scenario = scenario;
    this.#options = options;
    this.#directory = directory;
    this.#leftOutFrom = leftOutFrom(scenario, options);
    this.#prng = new Prng(scenario.seed);
    this.#logs = new Logs(path.join(directory, "logs"));
    const apache = options.apache === true ? apacheServersOf(scenario) : undefined;
    this.#lines = apache?.lines ?? [];
    const ensemble = new RealEnsemble(
      scenario,
      (what, server) => this.#report("L2", finding`${{ server, as: what }}`),
      apache?.launch,
    );
    this.#ensemble = ensemble;
    const now = (): Micros => (ensemble.serves ? this.#elapsed : 0);
    ensemble.world.onStrike = (index, resolved) => {
      const hadEffect = resolved.some((fault) => hasTarget(ensemble.world, ensemble.network, fault));
      this.#struck.set(index, { at: now() / MICROS_PER_MILLI, resolved, hadEffect });
    };
    options.attach?.({
      get now() {
        return now();
      },
      network: ensemble.network,
    });
    // The servers' epochs are filled in after the run.
    this.#history = new ClientHistory(
      () => this.#elapsed,
      () => 0,
    );
  }

  async run(): Promise<RealReport> {
    const locals = await this.#ensemble.layOut(path.join(this.#directory, "servers"), this.#lines);
    const keeping = setInterval(() => this.#logs.keep(this.#world.servers), KEEP_LOGS_MS);
    try {
      await this.#ensemble.start((message, condition) => this.#expect("L1", message, SLACK, condition));
      await this.#addClients();
      this.#world.begin();
      await this.#until(this.#scenario.calmAt, () => false);
      await this.#healAndRecover();
      const account = accountOfScenario(
        this.#scenario,
        this.#ensemble,
        this.#struck,
        this.#sessions!,
        this.#options.slower ?? 1,
      );
      if (this.#options.apache !== true) await this.#endSession();
      const tip = await this.#readAll(locals);
      this.#events.ordered.close();
      await this.#world.end(false);
      this.#logs.keep(this.#world.servers);
      return this.#buildReport(tip, account);
    } finally {
      clearInterval(keeping);
      this.#sessions?.stop();
    }
  }

  end(): Promise<void> {
    return this.#world.end(true);
  }
  abandon(): void {
    this.#ensemble.abandon();
  }

  async #addClients(): Promise<void> {
    for (const [i, plan] of this.#scenario.clients.entries()) {
      const name = clientsOf(this.#scenario)[i]!;
      const ports = await this.#ensemble.portsFor(name);
      const program = plan.plays === undefined ? new Script(plan.steps) : programOf(plan.plays);
      this.#world.addClient(this.#client(name, ports, program, plan));
    }
    // Steps, faults and expectations count from the same instant.
    this.#ensemble.began = monotonicMicros();
    this.#sessions = new SessionLog(this.#ensemble.network, () => this.#now, sessionTimeoutsOf(this.#scenario)[1]);
    for (const client of this.#world.clients) client.start();
  }

  #client(name: string, ports: ReadonlyMap<string, number>, program: Program, plan: typeof READER): RealClient {
    const { pipeline, sessionTimeout, readOnly = false, dialect, reconnectDelayMax } = plan;
    const client = new SimClient({
      dialect,
      reconnectDelayMax,
      name,
      pipeline,
      sessionTimeout,
      readOnly,
      servers: new Map([...ports].map(([server, port]) => [server, `127.0.0.1:${port}` as Address])),
      prng: this.#prng.fork(name),
      program,
      history: this.#history,
      report: this.#report,
    });
    return new RealClient(name, client);
  }

  /** Heals all faults, then expects a leader that all servers follow, and that clients finish and are served. */
  async #healAndRecover(): Promise<void> {
    this.#world.strike({ kind: "heal" });
    for (const server of this.#world.servers) server.start();
    const timeout = recoveryLimitOf(this.#scenario) + SLACK;
    await this.#expect("L1", "no leader that all servers follow", timeout, () => this.#events.allFollowLeader);
    const { clients } = this.#world;
    const served = (): boolean => clients.every(({ client }) => client.settled);
    await this.#expect("L1", "clients do not finish", timeout + workLimitOf(this.#scenario), served);
    await this.#awaitExpectations();
    clients.forEach((client, i) => client.play(new Script(livenessSteps(i, this.#scenario.ensemble))));
    await this.#expect("L1", "clients are not served", serviceLimitOf(this.#scenario, timeout), served);
  }

  /** Checks what the scenario expects of unanswered steps, of the leader and of watch events. */
  async #awaitExpectations(): Promise<void> {
    const scenario = this.#scenario;
    this.#verdict.checkUnlessFailed(() => checkOpenSteps(scenario, this.#history, this.#report));
    const end = expectationsEndOf(scenario, this.#now);
    if (end === undefined) return;
    await this.#until(end + REPORT_DELAY, () => false);
    const voters = this.#ensemble.names.slice(0, scenario.voters);
    let now: Micros = 0;
    const leaders = new LeaderLog(
      () => now,
      (servers) => 2 * voters.filter((voter) => servers.has(voter)).length > voters.length,
      silenceLimitOf(scenario),
    );
    this.#events.ordered.deliver(this.#ensemble.began, [leaders], (instant) => (now = instant));
    now = this.#history.now;
    this.#verdict.checkUnlessFailed(() => checkExpectations(scenario, this.#history, leaders.changes, this.#report));
  }

  /** Injects a crash of the first client. Its session, and no other, must expire in time on every server. */
  async #endSession(): Promise<void> {
    const { clients } = this.#world;
    const [dying] = clients;
    if (this.#verdict.isOver || dying === undefined) return;
    const { session } = dying.client;
    const expired = clients.map(({ client }) => client.expired);
    this.#world.strike({ kind: "crash", host: dying.name, seed: 0, down: Infinity });
    const message = finding`session ${{ session }} of a dead client does not expire`;
    const within = expiryLimitOf(this.#scenario, 0) + SLACK;
    // A local session ends without a txn, so its end cannot be observed.
    const isLocal = this.#scenario.ensemble.localSessionsEnabled === true && !this.#events.isGlobal(session);
    await this.#expect("E2", message, within, () => isLocal || this.#events.allClosed(session));
    // The shortest session is two ticks. If this process was a tick late, a live client may have missed its pings.
    if (this.#lateness >= this.#scenario.config.tickTime!) return;
    clients.forEach(({ client, name }, i) => {
      if (client.expired > expired[i]!)
        this.#report("E2", finding`${{ host: name }} lost a session that it kept alive`);
    });
  }

  /** Reads every server's tree, and returns the zxid that all servers have reached. */
  async #readAll(locals: readonly LocalServer[]): Promise<number> {
    const readers = locals.map(({ clientPort }, i) =>
      this.#client(`reader${i + 1}`, new Map([[this.#ensemble.names[i]!, clientPort]]), new Walk(), READER),
    );
    for (const reader of readers) reader.start();
    await this.#expect("L1", "the servers' trees cannot be read", recoveryLimitOf(this.#scenario) + SLACK, () =>
      readers.every(({ client }) => client.settled),
    );
    for (const client of [...readers, ...this.#world.clients]) client.crash();
    const { tip } = this.#events;
    await this.#expect("L1", "servers do not converge", SLACK, () => this.#events.allHave(tip));
    return tip;
  }

  #buildReport(tip: number, account: RealAccount): RealReport {
    const lasted = (this.#elapsed / 1_000_000).toFixed(1);
    const { ordered, committed, factCount } = this.#events;
    this.#logs.read(this.#report);
    let checked: Checked = { premises: new Map(), txns: [] };
    this.#verdict.checkHistory((hasStalled) => {
      if (this.#options.apache === true) return searchForOrder(this.#history, this.#report, () => {});
      checked = ordered.check({
        scenario: this.#scenario,
        history: this.#history,
        logs: this.#logs,
        began: this.#ensemble.began,
        tip: hasStalled ? committed : tip,
        report: this.#report,
      });
    });
    const eventLog = new EventLog();
    const marks = new Marks();
    const clock = { now: 0 };
    const history = this.#scenarioHistory();
    eventLog.attach(clock, history, this.#logs);
    marks.countClientMarks(history);
    marks.countTxnMarks(checked.txns);
    ordered.deliver(this.#ensemble.began, [marks, eventLog], (instant) => (clock.now = instant));
    const end = `${factCount} events from ${this.#ensemble.names.length} processes in ${lasted} s`;
    const { violation } = this.#verdict.result();
    const waived = this.#verdict.withExcused(this.#world.waivers);
    const skippedExpectation = violation === undefined ? this.#skipped.result().violation : undefined;
    const ending = {
      violation,
      skippedExpectation,
      end,
      stalled: this.#verdict.hasStalled,
      isClientsView: this.#options.apache === true,
    };
    return {
      violation,
      skippedExpectation,
      waived,
      timeline: buildTimeline(this.#scenario, eventLog, ending, { ...this.#options, budget: waived }),
      log: eventLog,
      premises: checked.premises,
      marks: marks.seen,
      account,
      history,
      lateness: this.#lateness,
      directory: this.#options.keep === true ? this.#directory : undefined,
    };
  }

  /** The history of the scenario's clients, without the final readers. */
  #scenarioHistory(): ClientEvents {
    const names = new Set(clientsOf(this.#scenario));
    const { calls, connections, visits, timeouts, disconnects, unsent } = this.#history;
    const isOwn = ({ client }: { readonly client: string }): boolean => names.has(client);
    return {
      calls: calls.filter(isOwn),
      connections: connections.filter(isOwn),
      visits: visits.filter(isOwn),
      timeouts: timeouts.filter(isOwn),
      disconnects: disconnects.filter(isOwn),
      unsent,
    };
  }

  get #world(): RealWorld {
    return this.#ensemble.world;
  }
  get #events(): ServerEvents {
    return this.#ensemble.events;
  }
  /** The time since the ensemble first served, which is the scenario's time 0. */
  get #elapsed(): Micros {
    return monotonicMicros() - this.#ensemble.began;
  }
  get #now(): Millis {
    return Math.floor(this.#elapsed / MICROS_PER_MILLI);
  }

  async #expect(
    invariant: InvariantId,
    message: Finding | string,
    within: Millis,
    condition: () => boolean,
  ): Promise<void> {
    if (this.#verdict.isOver) return;
    const holds = await this.#until(this.#now + within, condition);
    if (!holds) this.#report(invariant, finding`${message} (within ${within} ms)`);
  }

  /** Waits until `condition` holds (true), or until `instant` has passed (false). */
  async #until(instant: Millis, condition: () => boolean): Promise<boolean> {
    for (;;) {
      this.#options.signal?.throwIfAborted();
      if (this.#verdict.isOver || condition()) return true;
      if (this.#now > instant) return false;
      const before = performance.now();
      await pause(POLL_MS);
      this.#lateness = Math.max(this.#lateness, Math.floor(performance.now() - before - POLL_MS));
    }
  }
}
