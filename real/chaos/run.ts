/** One chaos run: a new ensemble, the command's copies, and one schedule. */
import { mkdirSync, rmSync } from "node:fs";
import path from "node:path";
import type { Millis } from "../../core/actor.ts";
import { CommandHost } from "../control/command-host.ts";
import type { Struck } from "../control/injector.ts";
import { Injector } from "../control/injector.ts";
import { RealEnsemble } from "../ensemble.ts";
import { withDefaults } from "../pace.ts";
import { ServerProcess } from "../servers/server-process.ts";
import { scenario } from "../../sim/scenario/scenario.ts";
import { list } from "../../sim/timeline/format.ts";
import { makeRunDirectory } from "../servers/run-directory.ts";
import { shellQuote } from "../../core/base/printable.ts";
import { Refusal } from "./refusal.ts";
import { controlRoutes } from "./control-routes.ts";
import type { ControlServer } from "./control-server.ts";
import { serveControl } from "./control-server.ts";
import type { Schedule } from "./schedule.ts";
import { Sections } from "./sections.ts";
import type { Rendered } from "./trace.ts";
import { tailOf, Trace } from "./trace.ts";
import { START_MS, waitFor } from "./wait.ts";

interface Failure {
  readonly invariant: "command failed" | "command hangs" | "mutual exclusion is violated";
  readonly what: string;
  /** Equal for failures that count as the same one. */
  readonly signature: string;
  /** Whose output explains it. */
  readonly client?: string;
  /** Where holders overlapped. */
  readonly section?: string;
}

export interface Outcome {
  readonly schedule: Schedule;
  readonly struck: readonly Struck[];
  readonly lasted: Millis;
  /** How often a critical section was entered. */
  readonly entries: number;
  readonly outputs: ReadonlyMap<string, string>;
  readonly failure: (Failure & Rendered) | undefined;
}

const TICKS_PER_SESSION = 10;
/** The machine keeps its power, so fsync would only cost time. All clients come from one address. */
const SERVER_LINES = ["forceSync=no", "maxClientCnxns=0", "extendedTypesEnabled=true", "admin.enableServer=false"];
const RESTART_MICROS = 100_000;

/** Leaves no process or directory behind. Throws the signal's reason, or a {@link Refusal} if the run tested nothing. */
export async function runOnce(command: readonly string[], schedule: Schedule, signal: AbortSignal): Promise<Outcome> {
  signal.throwIfAborted();
  const directory = makeRunDirectory();
  const run = new Run(command, schedule, directory, signal);
  const cleanUp = (): void => {
    run.kill();
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  };
  process.on("exit", cleanUp);
  try {
    return await run.play();
  } finally {
    process.off("exit", cleanUp);
    cleanUp();
  }
}

class Run {
  readonly #command: readonly string[];
  readonly #schedule: Schedule;
  readonly #directory: string;
  readonly #abort = new AbortController();
  readonly #signal: AbortSignal;
  readonly #ensemble: RealEnsemble;
  readonly #injector: Injector;
  readonly #sections: Sections;
  readonly #trace: Trace;
  readonly #hosts = new Map<string, CommandHost>();
  #control: ControlServer | undefined;
  #exit: Failure | undefined;

  constructor(command: readonly string[], schedule: Schedule, directory: string, signal: AbortSignal) {
    this.#command = command;
    this.#schedule = schedule;
    this.#directory = directory;
    this.#signal = AbortSignal.any([signal, this.#abort.signal]);
    const { seed, servers, sessionTimeout, grace } = schedule;
    const tickTime = Math.ceil(sessionTimeout / TICKS_PER_SESSION);
    const config = { tickTime, minSessionTimeout: sessionTimeout, maxSessionTimeout: sessionTimeout };
    this.#ensemble = new RealEnsemble(
      withDefaults(scenario({ name: "chaos", seed, voters: servers, config })),
      (what, server) => {
        // Some faults, such as corrupt packets, make a server exit.
        if (this.#injector.struck.length > 0) this.#ensemble.world.host(server).startLater(RESTART_MICROS);
        else this.#abort.abort(new Refusal(what));
      },
      (server, events) => new ServerProcess(server, events, { bundled: true }),
    );
    this.#injector = new Injector(this.#ensemble);
    this.#sections = new Sections(this.#injector, this.#hosts, grace);
    this.#trace = new Trace(this.#injector);
  }

  async play(): Promise<Outcome> {
    let failure: Failure | undefined;
    let lasted: Millis;
    try {
      await this.#start();
      failure = await this.#verdict();
      lasted = this.#injector.now;
    } finally {
      this.#abort.abort();
      this.#trace.stop();
      this.#injector.disarm();
      this.#control?.close();
      await Promise.all([...[...this.#hosts.values()].map((host) => host.end()), this.#ensemble.world.end(true)]);
    }
    const schedule = this.#schedule;
    return {
      schedule,
      lasted,
      struck: this.#injector.struck,
      entries: this.#sections.entries,
      outputs: new Map([...this.#hosts].map(([name, { output }]) => [name, output])),
      failure: failure && {
        ...failure,
        ...this.#trace.render(`Chaos seed ${schedule.seed}`, { ...failure, at: lasted }, this.#directory),
      },
    };
  }

  kill(): void {
    for (const host of this.#hosts.values()) host.crash();
    this.#ensemble.abandon();
  }

  async #start(): Promise<void> {
    const injector = this.#injector;
    const { clients, faults, seed } = this.#schedule;
    await this.#ensemble.layOut(this.#directory, SERVER_LINES);
    await this.#ensemble.start(async (otherwise, condition) => {
      if (!(await waitFor(condition, START_MS, this.#signal))) throw new Refusal(`${otherwise} after ${START_MS} ms`);
    });
    this.#control = await serveControl(controlRoutes(injector, this.#sections, this.#signal));
    const shared = path.resolve(this.#directory, "shared");
    mkdirSync(shared);
    while (this.#hosts.size < clients) {
      const name = await injector.addClient();
      this.#addCommand(name, {
        // Buffered output would be late in the timeline, and lost when the process is killed.
        PYTHONUNBUFFERED: "1",
        ...process.env,
        ZOOKEEPER_HOSTS: injector.clients.get(name),
        VIVARIUM_CLIENT: name,
        VIVARIUM_CLIENTS: String(clients),
        VIVARIUM_CONTROL: this.#control.url,
        VIVARIUM_TOKEN: this.#control.token,
        VIVARIUM_RUN_SEED: String(seed),
        VIVARIUM_RUN_DIR: shared,
      });
    }
    const timed = faults.filter(({ when }) => "at" in when);
    for (const planned of faults) if (!timed.includes(planned)) injector.arm(planned);
    // Times count from the first session, since a command may take any time to start.
    injector.sessions.onConnected = () => timed.splice(0).forEach((planned) => injector.arm(planned));
    for (const host of this.#hosts.values()) host.start();
  }

  #addCommand(client: string, env: NodeJS.ProcessEnv): void {
    const host = new CommandHost(client, this.#command, env, {
      printed: (line) => {
        this.#trace.printed(client, line);
        this.#injector.logged(client, line);
      },
      gone: () => this.#sections.leaveAll(client),
      exited: (code, signal) => {
        const signature = signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
        this.#trace.note(client, signature);
        if (code !== 0)
          this.#exit ??= { invariant: "command failed", what: `${client} ${signature}`, signature, client };
      },
      failedToStart: ({ code, message }) => {
        const program = this.#command[0]!;
        const why = code === "ENOENT" ? "command not found" : code === "EACCES" ? "not an executable file" : message;
        const hint = /[\s=]/.test(program)
          ? "; no shell is used, so give the program and each argument separately"
          : "";
        this.#abort.abort(new Refusal(`cannot run ${shellQuote(program)}: ${why}${hint}`));
      },
    });
    this.#hosts.set(client, host);
    this.#ensemble.world.addHost(host);
  }

  async #verdict(): Promise<Failure | undefined> {
    const { timeout } = this.#schedule;
    const unfinished = (): string[] =>
      [...this.#hosts.values()].filter(({ finished }) => !finished).map(({ name }) => name);
    const isOver = (): boolean => {
      this.#sections.checkAll();
      return (this.#sections.violation ?? this.#exit) !== undefined || unfinished().length === 0;
    };
    const inTime = await waitFor(isOver, timeout * 1000, this.#signal);
    const overlap = this.#sections.violation;
    if (overlap !== undefined)
      return {
        invariant: "mutual exclusion is violated",
        ...overlap,
        signature: `overlap in ${overlap.section}`,
      };
    const failure: Failure | undefined = inTime
      ? this.#exit
      : {
          invariant: "command hangs",
          what: `${list(unfinished())} did not finish within ${timeout} s`,
          signature: "hang",
          client: unfinished()[0]!,
        };
    this.#requireConnection(failure);
    return failure;
  }

  #requireConnection(failure: Failure | undefined): void {
    const { sessions, struck } = this.#injector;
    // A fault may be the reason why it could not connect.
    if (failure !== undefined && struck.length > 0) return;
    const client = (failure === undefined ? [...this.#hosts.keys()] : [failure.client!]).find(
      (name) => !sessions.connected.has(name),
    );
    if (client === undefined) return;
    const complaint = `${client} never connected${failure ? ` (${failure.what})` : ""}. The command must open a session with the connect string in ZOOKEEPER_HOSTS.`;
    throw new Refusal([complaint, ...tailOf(this.#hosts.get(client)!.output)].join("\n"));
  }
}
