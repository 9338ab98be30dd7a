/**
 * Plays a scenario with real server processes on loopback: the same clients, the same steps, the same faults wherever real
 * processes have them, the same judge. Time is real, so no two runs are the same; what must hold, holds in each.
 */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { Address, Millis } from "../core/actor.ts";
import { Prng } from "../core/base/prng.ts";
import { expiryLimitOf, recoveryLimitOf } from "../sim/scenario/bounds.ts";
import type { ReportViolation } from "../sim/base/report-violation.ts";
import type { Micros } from "../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../sim/base/time.ts";
import { mustHold } from "../sim/checkers/waivers/must-hold.ts";
import { Marks } from "../sim/run/marks.ts";
import type { Report, Violation } from "../sim/run/report.ts";
import type { ClientPlan, Scenario } from "../sim/scenario/scenario.ts";
import { clientsOf, DONE_WITHIN } from "../sim/scenario/scenario.ts";
import { formatSession } from "../sim/base/names.ts";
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
import { RealClient } from "./clients.ts";
import { RealEnsemble } from "./ensemble.ts";
import type { ServerEvents } from "./observe/event-log.ts";
import { Logs } from "./observe/txn-logs.ts";
import { slowed, withDefaults } from "./pace.ts";
import { monotonicMicros } from "./servers/messages.ts";
import type { Checked } from "./observe/ordered-events.ts";
import { Walk } from "./observe/walk.ts";
import type { RealWorld } from "./world.ts";

export interface RealOptions {
  /** Leave the servers' directories where they are. */
  readonly keep?: boolean;
  /** How many times longer everything takes than the scenario says; absent: 1. */
  readonly slower?: number;
  /** Leave nothing out of the story. */
  readonly full?: boolean;
  /** Gets what there is to see before anything happens. */
  readonly attach?: (stage: TranscriptSource) => void;
  /** Ends it all at once; the promise is rejected with the signal's reason. */
  readonly signal?: AbortSignal;
}

export interface RealReport {
  /** The first thing that went wrong. */
  readonly violation: Violation | undefined;
  readonly story: Omit<Timeline, "report">;
  readonly log: EventLog;
  /** How often each invariant's premise occurred. */
  readonly premises: ReadonlyMap<string, number>;
  /** Branches of the protocol that were seen, and how often. */
  readonly marks: Report["marks"];
  /** Which of the scenario's faults have struck. */
  readonly struck: ReadonlySet<number>;
  /** What clients lived through. */
  readonly history: Pick<ClientHistory, "calls" | "connections">;
  /** By how much this machine was late at worst: a server may have been taken for dead for nothing. */
  readonly lateness: Millis;
  /** Of the servers, if it was kept. */
  readonly directory: string | undefined;
}

/** A process may take long to start on a busy machine, and a disk to write. */
const SLOWNESS: Millis = 20_000;
const LOOK_MS = 5;
const KEEP_LOGS_MS = 100;
const READER: Omit<ClientPlan, "steps"> = { pipeline: 16, sessionTimeout: 2000 };

/** Ends every process it started, whatever happens. */
export async function playForReal(scenario: Scenario, options: RealOptions = {}): Promise<RealReport> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-real-"));
  const play = new Play(slowed(withDefaults(scenario), options.slower ?? 1), options, directory);
  // Should this process have to end in the middle of it all.
  const exited = (): void => {
    play.abandon();
    fs.rmSync(directory, { recursive: true, force: true });
  };
  process.on("exit", exited);
  try {
    return await play.live();
  } finally {
    await play.end();
    process.off("exit", exited);
    if (options.keep !== true) fs.rmSync(directory, { recursive: true, force: true });
  }
}

class Play {
  readonly #scenario: Scenario;
  readonly #options: RealOptions;
  readonly #directory: string;
  readonly #ensemble: RealEnsemble;
  readonly #logs: Logs;
  readonly #history: ClientHistory;
  readonly #prng: Prng;
  readonly #blame: ReportViolation = (invariant, what, when = this.#since) => {
    if (!mustHold(this.#world.budget, invariant)) return;
    this.#violation ??= { invariant, what, at: Math.floor(when / MICROS_PER_MILLI) };
  };
  #violation: Violation | undefined;
  #lateness: Millis = 0;

  constructor(scenario: Scenario, options: RealOptions, directory: string) {
    this.#scenario = scenario;
    this.#options = options;
    this.#directory = directory;
    this.#prng = new Prng(scenario.seed);
    this.#logs = new Logs(path.join(directory, "logs"));
    const ensemble = new RealEnsemble(scenario, (what) => this.#blame("L2", what));
    this.#ensemble = ensemble;
    const now = (): Micros => (ensemble.serves ? this.#since : 0);
    options.attach?.({
      get now() {
        return now();
      },
      network: ensemble.network,
    });
    // Its servers' epochs are known only afterwards.
    this.#history = new ClientHistory(
      () => this.#since,
      () => 0,
    );
  }

  async live(): Promise<RealReport> {
    const locals = await this.#ensemble.layOut(path.join(this.#directory, "servers"));
    const keeping = setInterval(() => this.#logs.keep(this.#world.servers), KEEP_LOGS_MS);
    try {
      await this.#ensemble.start((otherwise, condition) => this.#expect("L1", otherwise, SLOWNESS, condition));
      await this.#addClients();
      this.#world.begin();
      await this.#until(this.#scenario.calmAt, () => false);
      await this.#comeRound();
      await this.#endSession();
      const tip = await this.#readAll(locals);
      this.#events.ordered.close();
      await this.#world.end(false);
      this.#logs.keep(this.#world.servers);
      return this.#report(tip);
    } finally {
      clearInterval(keeping);
    }
  }

  end(): Promise<void> {
    return this.#world.end(true);
  }
  /** The same, without waiting for anybody. */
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
    for (const client of this.#world.clients) client.start();
  }

  #client(name: string, ports: ReadonlyMap<string, number>, program: Program, plan: typeof READER): RealClient {
    const { pipeline, sessionTimeout, readOnly = false } = plan;
    const client = new SimClient({
      name,
      pipeline,
      sessionTimeout,
      readOnly,
      servers: new Map([...ports].map(([server, port]) => [server, `127.0.0.1:${port}` as Address])),
      prng: this.#prng.fork(name),
      program,
      history: this.#history,
      report: this.#blame,
    });
    return new RealClient(name, client);
  }

  /** Nothing goes wrong any more: one leads and all follow, clients get done and are served. */
  async #comeRound(): Promise<void> {
    this.#world.strike({ kind: "heal" });
    for (const server of this.#world.servers) server.start();
    const patience = recoveryLimitOf(this.#scenario) + SLOWNESS;
    await this.#expect("L1", "no leader that all servers follow", patience, () => this.#events.isUnited);
    const { clients } = this.#world;
    const served = (): boolean => clients.every(({ client }) => client.settled);
    await this.#expect("L1", "clients do not finish", patience + DONE_WITHIN, served);
    clients.forEach((client, i) => client.play(new Script(livenessSteps(i, this.#scenario.ensemble))));
    await this.#expect("L1", "clients are not served", patience, served);
  }

  /** The first client dies. Its session ends in time, on every server; nobody else's does. */
  async #endSession(): Promise<void> {
    const { clients } = this.#world;
    const [dying] = clients;
    if (this.#violation !== undefined || dying === undefined) return;
    const { session } = dying.client;
    const expired = clients.map(({ client }) => client.expired);
    this.#world.strike({ kind: "crash", host: dying.name, seed: 0, down: Infinity });
    const otherwise = `session ${formatSession(session)} of a dead client does not expire`;
    const within = expiryLimitOf(this.#scenario, 0) + SLOWNESS;
    await this.#expect("E2", otherwise, within, () => this.#events.allClosed(session));
    // A session lives two ticks at least; on a machine that is so late nobody can say that he kept his alive.
    if (this.#lateness >= this.#scenario.config.tickTime!) return;
    clients.forEach(({ client, name }, i) => {
      if (client.expired > expired[i]!) this.#blame("E2", `${name} lost a session that it kept alive`);
    });
  }

  /** Reads every server's tree, and returns the zxid that all of them have come to. */
  async #readAll(locals: readonly LocalServer[]): Promise<number> {
    const readers = locals.map(({ clientPort }, i) =>
      this.#client(`reader${i + 1}`, new Map([[this.#ensemble.names[i]!, clientPort]]), new Walk(), READER),
    );
    for (const reader of readers) reader.start();
    await this.#expect("L1", "the servers' trees cannot be read", recoveryLimitOf(this.#scenario) + SLOWNESS, () =>
      readers.every(({ client }) => client.settled),
    );
    for (const client of [...readers, ...this.#world.clients]) client.crash();
    const { tip } = this.#events;
    await this.#expect("L1", "servers do not converge", SLOWNESS, () => this.#events.allHave(tip));
    return tip;
  }

  #report(tip: number): RealReport {
    const lasted = (this.#since / 1_000_000).toFixed(1);
    const { ordered, committed, factCount } = this.#events;
    this.#logs.read(this.#blame);
    const stalled = this.#violation;
    let judged: Checked = { premises: new Map(), txns: [] };
    if (stalled === undefined || stalled.invariant === "L1") {
      // Where the ensemble did not come round, what it had committed is judged all the same: it may say why.
      this.#violation = undefined;
      judged = ordered.judge({
        scenario: this.#scenario,
        history: this.#history,
        logs: this.#logs,
        began: this.#ensemble.began,
        tip: stalled === undefined ? tip : committed,
        blame: this.#blame,
      });
      this.#violation ??= stalled;
    }
    const eventLog = new EventLog();
    const marks = new Marks();
    const clock = { now: 0 };
    const history = this.#ofScenario();
    eventLog.attach(clock, history, this.#logs);
    marks.countClientMarks(history);
    marks.countTxnMarks(judged.txns);
    ordered.tell(this.#ensemble.began, [marks, eventLog], (instant) => (clock.now = instant));
    const end = `${factCount} events from ${this.#ensemble.names.length} processes in ${lasted} s`;
    const violation = this.#violation;
    return {
      violation,
      story: buildTimeline(this.#scenario, eventLog, { violation, end }, this.#options),
      log: eventLog,
      premises: judged.premises,
      marks: marks.seen,
      struck: this.#world.struck,
      history,
      lateness: this.#lateness,
      directory: this.#options.keep === true ? this.#directory : undefined,
    };
  }

  /** What its own clients have to tell. */
  #ofScenario(): ClientEvents {
    const names = new Set(clientsOf(this.#scenario));
    const { calls, connections, visits } = this.#history;
    const isOwn = ({ client }: { readonly client: string }): boolean => names.has(client);
    return { calls: calls.filter(isOwn), connections: connections.filter(isOwn), visits: visits.filter(isOwn) };
  }

  get #world(): RealWorld {
    return this.#ensemble.world;
  }
  get #events(): ServerEvents {
    return this.#ensemble.events;
  }
  /** Since the ensemble first served: the scenario's instant 0. */
  get #since(): Micros {
    return monotonicMicros() - this.#ensemble.began;
  }
  get #now(): Millis {
    return Math.floor(this.#since / MICROS_PER_MILLI);
  }

  async #expect(invariant: string, otherwise: string, within: Millis, condition: () => boolean): Promise<void> {
    if (this.#violation !== undefined) return;
    const holds = await this.#until(this.#now + within, condition);
    if (!holds) this.#blame(invariant, `${otherwise} (within ${within} ms)`);
  }

  /** Waits for an instant, or for `condition`, which is returned. */
  async #until(instant: Millis, condition: () => boolean): Promise<boolean> {
    for (;;) {
      this.#options.signal?.throwIfAborted();
      if (this.#violation !== undefined || condition()) return true;
      if (this.#now > instant) return false;
      const before = performance.now();
      await pause(LOOK_MS);
      this.#lateness = Math.max(this.#lateness, Math.floor(performance.now() - before - LOOK_MS));
    }
  }
}
