/**
 * One chaos run: starts real servers and the commands under test, and injects faults (listed in `struck`).
 *
 * The run without faults gets a `VIVARIUM_RUN_SEED` that no run with faults has. If `chaos` itself gets SIGKILL, the
 * commands and all servers that are not paused still end, and the next run removes the temporary directory.
 */
import { mkdirSync, statSync } from "node:fs";
import path from "node:path";
import type { Millis } from "../../core/actor.ts";
import { ENTERS } from "../../sim/faults/when.ts";
import { PacketLog } from "../../sim/wire/packet-log.ts";
import type { RealAccount } from "../account.ts";
import { accountOf, stallsOf } from "../account.ts";
import type { Struck } from "../control/injector.ts";
import { Injector } from "../control/injector.ts";
import { COPY } from "../control/records.ts";
import { RealEnsemble } from "../ensemble.ts";
import { CommitReader } from "../observe/commit-reader.ts";
import type { LocalServer } from "../servers/layout.ts";
import { makeRunDirectory, removeRunDirectory } from "../servers/run-directory.ts";
import { RunClock } from "./clock.ts";
import { Commands } from "./commands.ts";
import { controlRoutes } from "./control-routes.ts";
import type { ControlServer } from "./control-server.ts";
import { serveControl } from "./control-server.ts";
import { Effects } from "./effects.ts";
import { describeWaiting, readOwners } from "./hang.ts";
import { KeptFiles } from "./kept-files.ts";
import type { Failure, HangLimits } from "./phases.ts";
import { Phases } from "./phases.ts";
import type { Recording } from "./points.ts";
import type { RunFacts } from "./recorder.ts";
import { Recorder } from "./recorder.ts";
import { Refusal } from "./refusal.ts";
import type { Schedule } from "./schedule.ts";
import { numbered } from "./schedule.ts";
import { Sections } from "./sections.ts";
import type { ServerSetup } from "./servers.ts";
import { scenarioOf, serverSetupOf } from "./servers.ts";
import { spreadOverFollowers } from "./spread.ts";
import { StepLog } from "./steps.ts";
import type { Rendered } from "./trace.ts";
import { Trace } from "./trace.ts";
import { electionLimitOf, waitFor } from "./wait.ts";
import { Watches } from "./watches.ts";
import type { Workload } from "./workload.ts";
import { checkServerConfig, commandsOf } from "./workload.ts";

export interface Evidence extends Rendered {
  /** For a hang: the watches that the clients wait on, as lines. */
  readonly waiting: readonly string[];
  readonly kept: KeptFiles;
}

export interface Outcome extends Pick<RunFacts, "faults" | "sessions"> {
  readonly schedule: Schedule;
  readonly struck: readonly Struck[];
  readonly account: RealAccount;
  readonly warnings: readonly string[];
  readonly recording: Recording;
  readonly lasted: Millis;
  /** Its duration and longest silence, without the time under faults. */
  readonly pace: HangLimits;
  /** How often a critical section was entered. */
  readonly entries: number;
  /** Whether two instances of the command were ever connected at once. */
  readonly together: boolean;
  /** Whether sessions were ever connected to different servers at once. */
  readonly wasSpread: boolean;
  readonly outputs: ReadonlyMap<string, string>;
  readonly failure: (Failure & Evidence) | undefined;
}

const RESTART_MICROS = 100_000;

/** Leaves no process or directory behind. Throws the signal's reason, or a {@link Refusal} if the run tested nothing. */
export async function runOnce(
  workload: Workload,
  schedule: Schedule,
  signal: AbortSignal,
  hangLimits?: HangLimits,
  runSeed: string = String(schedule.seed),
): Promise<Outcome> {
  signal.throwIfAborted();
  const setup = serverSetupOf(workload, schedule);
  const directory = makeRunDirectory();
  const run = new Run(workload, schedule, setup, directory, signal);
  const cleanUp = (): void => {
    run.kill();
    removeRunDirectory(directory);
  };
  process.on("exit", cleanUp);
  try {
    return await run.play(hangLimits, runSeed);
  } finally {
    process.off("exit", cleanUp);
    cleanUp();
  }
}

class Run {
  readonly #workload: Workload;
  readonly #schedule: Schedule;
  readonly #setup: ServerSetup;
  readonly #directory: string;
  readonly #shared: string;
  readonly #interrupt: AbortSignal;
  readonly #abort = new AbortController();
  readonly #signal: AbortSignal;
  readonly #ensemble: RealEnsemble;
  readonly #injector: Injector;
  readonly #commands: Commands;
  readonly #sections: Sections;
  readonly #effects: Effects;
  readonly #watches: Watches;
  readonly #trace: Trace;
  readonly #copies: readonly string[];
  readonly #steps: StepLog;
  #recorder: Recorder | undefined;
  #commits: CommitReader | undefined;
  #clock: RunClock | undefined;
  #servers: readonly LocalServer[] = [];
  #control: ControlServer | undefined;
  #together = false;
  #wasSpread = false;

  constructor(workload: Workload, schedule: Schedule, setup: ServerSetup, directory: string, signal: AbortSignal) {
    this.#workload = workload;
    this.#schedule = schedule;
    this.#setup = setup;
    this.#directory = directory;
    this.#shared = path.resolve(directory, "shared");
    this.#interrupt = signal;
    this.#signal = AbortSignal.any([signal, this.#abort.signal]);
    this.#ensemble = this.#newEnsemble();
    const { network } = this.#ensemble;
    this.#copies = numbered("client", schedule.clients);
    this.#steps = new StepLog(this.#copies);
    this.#watches = new Watches(network);
    // After the watches and before the injector's taps, so that a step is recorded before the fault that it triggers.
    new PacketLog(["client"], (...line) => this.#onPacket(...line), { pings: true }).listen(network);
    const injector = (this.#injector = new Injector(this.#ensemble, schedule));
    this.#commands = new Commands(injector, {
      printed: (client, line) => {
        this.#clock?.active();
        this.#trace.printed(client, line);
        injector.logged(client, line);
      },
      gone: (client) => this.#sections.leaveAll(client),
      exited: (client, how) => this.#trace.note(client, how),
      refused: (refusal) => this.#abort.abort(refusal),
    });
    this.#sections = new Sections(injector, this.#commands.hosts, schedule.grace);
    this.#effects = new Effects(injector, this.#commands.hosts);
    this.#trace = new Trace(injector);
    injector.onNote = (client, text) => {
      this.#trace.note(client, text);
      if (text.startsWith(`${ENTERS} `)) this.#step(client, text);
    };
    injector.onStruck = (struck) => {
      this.#clock?.struck(struck.fault, performance.now());
      this.#effects.struck(struck);
      this.#recorder?.struck.push(struck);
    };
  }

  async play(hangLimits: HangLimits | undefined, runSeed: string): Promise<Outcome> {
    const [workload, schedule, injector, commands] = [this.#workload, this.#schedule, this.#injector, this.#commands];
    mkdirSync(this.#shared);
    const kept = new KeptFiles(statSync(this.#shared).mtimeMs);
    let failure: Failure | undefined;
    let measured: Pick<Outcome, "lasted" | "recording" | "pace" | "together">;
    let waiting: readonly string[] = [];
    let facts: RunFacts;
    let warnings: readonly string[];
    try {
      const clock = await this.#start(runSeed);
      const sections = this.#sections;
      const factsSoFar = (): RunFacts => this.#recorder!.facts(sections, this.#effects.withoutEffect);
      const phases = new Phases({
        workload,
        schedule,
        injector,
        commands,
        sections,
        clock,
        hangLimits,
        hasStalled: () => stallsOf(accountOf(factsSoFar())).length > 0,
        signal: this.#signal,
      });
      failure = await phases.work();
      const recording = { steps: [...this.#steps.steps], end: this.#steps.since(performance.now()) };
      const together = this.#together;
      failure ??= await phases.conclude();
      if (failure === undefined) clock.active();
      measured = {
        recording,
        together,
        lasted: injector.now,
        pace: { total: clock.elapsed, silence: clock.longestSilence },
      };
      ({ warnings } = phases);
      facts = factsSoFar();
      this.#recorder!.stop();
      this.#trace.stop();
      if (failure?.invariant === "command hangs") waiting = await this.#explainHang(failure.clients);
    } finally {
      await this.#end();
    }
    if (failure !== undefined) {
      for (const name of workload.keep) kept.keep(name);
      kept.add(this.#shared, "run-dir", -Infinity);
    }
    const rendered =
      failure &&
      this.#trace.render(`Chaos seed ${schedule.seed}`, { ...failure, at: measured.lasted }, this.#directory);
    return {
      ...measured,
      wasSpread: this.#wasSpread,
      schedule,
      struck: injector.struck,
      account: accountOf(this.#effects.withContainers(facts, schedule, this.#directory)),
      faults: facts.faults,
      sessions: facts.sessions,
      warnings: [...warnings, ...this.#effects.warnings],
      entries: this.#sections.entries,
      outputs: new Map([...commands.hosts].map(([name, { output }]) => [name, output])),
      failure: failure && { ...failure, ...rendered!, waiting, kept },
    };
  }

  kill(): void {
    for (const host of this.#commands.hosts.values()) host.crash();
    this.#ensemble.abandon();
  }

  #newEnsemble(): RealEnsemble {
    return new RealEnsemble(
      scenarioOf(this.#schedule, this.#workload.set),
      (what, server) => {
        // Some faults, such as corrupt packets, make a server exit.
        if (this.#injector.struck.length > 0) this.#ensemble.world.host(server).startLater(RESTART_MICROS);
        else this.#abort.abort(new Refusal(what));
      },
      this.#setup.launch,
      {
        likeApache: this.#schedule.target === "apache",
        onError: ({ message }) => this.#abort.abort(new Refusal(message)),
      },
    );
  }

  async #start(runSeed: string): Promise<RunClock> {
    const [injector, commands, schedule] = [this.#injector, this.#commands, this.#schedule];
    this.#servers = await this.#ensemble.layOut(this.#directory, this.#setup.lines);
    checkServerConfig(this.#servers[0]!.configFile);
    const limit = electionLimitOf(this.#ensemble);
    await this.#ensemble.start(async (message, condition) => {
      if (!(await waitFor(condition, limit, this.#signal))) throw new Refusal(`${message} after ${limit} ms`);
    });
    if (schedule.apache) this.#commits = new CommitReader(this.#ensemble);
    this.#control = await serveControl(controlRoutes(injector, this.#sections, this.#signal));
    const all = commandsOf(this.#workload, schedule);
    commands.env = {
      VIVARIUM_CLIENTS: String(all.length),
      VIVARIUM_CONTROL: this.#control.url,
      VIVARIUM_TOKEN: this.#control.token,
      VIVARIUM_RUN_SEED: runSeed,
      VIVARIUM_RUN_DIR: this.#shared,
    };
    await commands.addClients(all, this.#workload.port);
    this.#recorder = new Recorder(injector, scenarioOf(schedule, this.#workload.set), schedule);
    spreadOverFollowers(injector, schedule);
    const timed = schedule.faults.filter(({ when }) => "at" in when);
    for (const planned of schedule.faults) if (!timed.includes(planned)) injector.arm(planned);
    injector.sessions.onConnected = (client) => {
      commands.hosts.get(client)?.findDescendants();
      // Times count from the first session, since a command may take any time to start.
      for (const planned of timed.splice(0)) injector.arm(planned);
      this.#wasSpread ||= new Set(injector.sessions.attached.map(({ server }) => server)).size > 1;
      const copies = this.#copies;
      this.#together ||=
        copies.includes(client) &&
        injector.sessions.attached.some((other) => other.client !== client && copies.includes(other.client));
    };
    this.#clock = new RunClock(schedule, performance.now());
    for (const host of commands.hosts.values()) host.start();
    return this.#clock;
  }

  #onPacket(from: string, to: string, line: string): void {
    if (!line.startsWith("connect")) this.#effects.packetFrom(from);
    if (line === "PING") return;
    // A commit must be recorded before the reply or the event that it causes.
    if (this.#ensemble.names.includes(from)) this.#commits?.poll();
    this.#clock?.active();
    this.#step(to, line);
    if (this.#copies.includes(to)) this.#injector.replied(from, to, line);
    if (this.#injector.clients.has(from))
      this.#injector.requested(this.#copies.includes(from) ? [from, COPY] : [from], to, line);
  }
  #step(client: string, line: string): void {
    if (this.#commands.hosts.has(client))
      this.#steps.add(client, line, performance.now(), this.#injector.struck.length, this.#watches.isWatching(client));
  }

  async #explainHang(clients: readonly string[]): Promise<string[]> {
    const { names, events } = this.#ensemble;
    const { attached, open } = this.#injector.sessions;
    const leader = this.#servers[names.indexOf(events.leader ?? "")];
    const owners = leader && (await readOwners(leader.clientPort));
    return clients.flatMap((client) => {
      if (this.#commands.hosts.get(client)!.paused) return `${client} is still paused`;
      if (!attached.some((session) => session.client === client)) return `${client} is not connected`;
      return describeWaiting(client, this.#watches.of(client), owners, open);
    });
  }

  async #end(): Promise<void> {
    this.#abort.abort();
    this.#commits?.stop();
    this.#recorder?.stop();
    this.#trace.stop();
    this.#injector.disarm();
    this.#injector.sessions.onConnected = () => {};
    this.#control?.close();
    await Promise.all([...this.#commands.hosts.values()].map((host) => host.end()));
    await this.#effects.findSurvivors(this.#interrupt);
    await this.#ensemble.world.end(true);
  }
}
