/** `vivarium ensemble`: runs an ensemble on this machine, one process per server, and prints each change of leader. */
import path from "node:path";
import { Option } from "commander";
import type { Command } from "commander";
import { linkTo } from "../core/base/manual.ts";
import { checkMounts } from "../net/config/missing-mounts.ts";
import { claimDirectory, prepareDirectory, releaseDirectory } from "../net/system/directories.ts";
import { standardOutput } from "../net/logging/logger.ts";
import { killCommand } from "../net/system/platform.ts";
import { ExitCode, StartError } from "../net/system/start-error.ts";
import { connectString, layOut } from "../real/servers/layout.ts";
import type { LocalServer } from "../real/servers/layout.ts";
import { Member } from "../real/servers/member.ts";
import type { ProcessEnd } from "../real/servers/member.ts";
import { configLines } from "./options/config-line.ts";
import { LOG_LEVELS } from "./options/log-levels.ts";
import { HAS_TERMINAL, isEcho } from "../real/servers/signals.ts";
import type { Report } from "../real/servers/supervision.ts";
import { whole } from "./options/integer.ts";
import type { EnsembleOptions } from "./ensemble-options.ts";
import { escapeLine, formatComplaint } from "../core/base/printable.ts";
import { programFile, vivariumCommand } from "../real/program.ts";

const SERVERS_MAX = 9;
const RESTART_MS = 1000;

export function register(command: Command): void {
  command
    .addOption(new Option("-n, --servers <n>", "number of voting servers").argParser(whole(1, SERVERS_MAX)).default(3))
    .addOption(new Option("--observers <n>", "number of observers").argParser(whole(0, SERVERS_MAX)).default(0))
    .addOption(
      new Option(
        "-p, --base-port <port>",
        "first client port; 0 picks free ports (default: 2181, or the next free range)",
      ).argParser(whole(0, 65_535)),
    )
    .option("-d, --data-dir <directory>", "parent of the servers' directories; kept on exit", "data/ensemble")
    .option("--restart", "restart a server that exits")
    .option(
      "--control [port]",
      `run behind the fault proxy, with the HTTP API of ${linkTo("controlApi")}`,
      whole(0, 65_535),
    )
    .option("--set <key=value>", "a line for every server's zoo.cfg; can be repeated", configLines("tickTime=500"), [])
    .addOption(new Option("--log-level <level>", "minimum log level in server.log").choices(LOG_LEVELS).default("info"))
    .addHelpText(
      "after",
      `
Ports are on 127.0.0.1. With the default ones clients connect to 2181, 2182, …; servers
talk to each other on 2888, … and 3888, …; AdminServers are on 8181, ….
The directory of server 1 is data/ensemble/server-1: its zoo.cfg, server.log and data.

Once the servers are ready, it prints a command that kills the leader, to show a fail-over.`,
    )
    .action(async (options: EnsembleOptions) => {
      process.exitCode = await runEnsemble(options);
    });
}

async function runEnsemble(options: EnsembleOptions): Promise<number> {
  const dataDir = path.resolve(options.dataDir);
  let lock: string | undefined;
  try {
    checkMounts({ dataDir, dataLogDir: dataDir, where: () => "--data-dir" });
    prepareDirectory(dataDir, "--data-dir");
    // Lock the directory before writing to it, or an ensemble that already runs here would restart with the new ports.
    lock = claimDirectory(dataDir, "--data-dir");
    if (options.control !== undefined) {
      const { runControlled } = await import("./chaos/controlled-ensemble.ts");
      return await runControlled({ ...options, dataDir }, printLine);
    }
    const servers = await layOut({
      servers: options.servers,
      observers: options.observers,
      basePort: options.basePort,
      dataDir,
      admin: true,
      lines: options.set,
    });
    return await new LocalEnsemble(servers, options).run();
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    process.stderr.write(`${formatComplaint(error.message)}\n`);
    return error.exitCode;
  } finally {
    if (lock !== undefined) releaseDirectory(lock);
  }
}

/** The state of a server, as it last reported it. */
interface ServerStatus {
  role: string;
  epoch: number;
  leader: number | undefined;
  /** The server has recovered its data at least once. */
  started: boolean;
  adminPort?: number | undefined;
}

class LocalEnsemble {
  readonly #servers: readonly LocalServer[];
  readonly #members: readonly Member[];
  readonly #statuses: Map<number, ServerStatus> = new Map();
  readonly #options: EnsembleOptions;
  readonly #restarts: Set<NodeJS.Timeout> = new Set();
  #hasPrintedBanner = false;
  #stopping = false;
  #finish!: (code: number) => void;

  constructor(servers: readonly LocalServer[], options: EnsembleOptions) {
    this.#servers = servers;
    this.#options = options;
    const events = {
      started: (member: Member) => this.#started(member),
      reported: (member: Member, report: Report) => this.#reported(member, report),
      ended: (member: Member, ending: ProcessEnd) => this.#ended(member, ending),
    };
    const program = programFile("cli/main");
    const command = [program, "serve", "--supervised", "--strict", "--log-level", options.logLevel];
    this.#members = servers.map((server) => new Member(server, [...command, server.configFile], events));
  }

  /** Resolves with the exit code when every process is gone. */
  run(): Promise<number> {
    const finished = new Promise<number>((resolve) => (this.#finish = resolve));
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => this.#signalled(signal));
    for (const member of this.#members) member.start();
    return finished;
  }

  #started({ server, pid }: Member): void {
    this.#statuses.set(server.id, { role: "", epoch: 0, leader: undefined, started: false });
    printLine(`server ${server.id} is starting: process ${pid}, clients on ${connectString([server])}`);
  }

  #reported({ server }: Member, report: Report): void {
    // Servers lose their leader while they shut down, which is not worth printing.
    if (this.#stopping) return;
    const status = this.#statuses.get(server.id)!;
    if (report.kind === "started") {
      status.started = true;
      status.adminPort = report.adminPort;
      if (report.adminPort !== undefined)
        printLine(`AdminServer of server ${server.id}: http://127.0.0.1:${report.adminPort}/commands`);
      // An election can finish before the AdminServer listens.
      if (status.role === "leading" && status.epoch > 0) this.#printBanner(server.id);
    } else if (report.kind === "elected") status.leader = report.leader;
    else if (report.role !== status.role || report.epoch !== status.epoch) {
      const before = status.role;
      status.role = report.role;
      status.epoch = report.epoch;
      this.#printRole(server.id, status, before);
    }
  }

  #printRole(id: number, { role, epoch, leader }: ServerStatus, before: string): void {
    if (role === "looking") {
      if (before !== "") printLine(`server ${id} looks for a leader`);
    } else if (role === "readonly") printLine(`server ${id} serves reads only, without a leader`);
    else if (epoch === 0) return;
    else if (role === "leading") {
      printLine(`server ${id} leads, epoch ${epoch}`);
      this.#printBanner(id);
    } else printLine(`server ${id} ${role === "observing" ? "observes" : "follows"} server ${leader}`);
  }

  #printBanner(leader: number): void {
    // Only the leader's status page shows every member's lag.
    const { adminPort, started } = this.#statuses.get(leader)!;
    if (!started) return;
    const page = adminPort === undefined ? "none, without an AdminServer" : `http://127.0.0.1:${adminPort}/`;
    if (this.#hasPrintedBanner) return printLine(`status page: ${page}`);
    this.#hasPrintedBanner = true;
    const hosts = connectString(this.#servers);
    const { pid } = this.#members.find(({ server }) => server.id === leader)!;
    standardOutput().write(`
  A ZooKeeper ensemble is listening on ${hosts}
  Its data and logs are in ${escapeLine(path.resolve(this.#options.dataDir))}
  In another terminal:   ${vivariumCommand()} shell -server ${hosts}
  Status page:           ${page}
  To see a fail-over:    ${killCommand(pid!)}
  To stop it:            Ctrl-C

`);
  }

  #ended(member: Member, { code, signal, stderr }: ProcessEnd): void {
    if (this.#stopping) return;
    const { id, logFile } = member.server;
    const { started } = this.#statuses.get(id) ?? { started: false };
    const how = signal === null ? `exit code ${code}` : signal;
    // A server that failed during startup would fail again, unless a signal or a clean exit ended it.
    if (!started && signal === null && code !== 0) {
      process.stderr.write(
        `vivarium: server ${id}: ${stderr === "" ? `${how}; see ${escapeLine(logFile)}` : withoutPrefix(stderr)}\n`,
      );
      return void this.#stop(code ?? ExitCode.unexpected);
    }
    this.#statuses.delete(id);
    if (!this.#options.restart) {
      printLine(`server ${id} has ended (${how}); with --restart it would be started again`);
      if (this.#members.every(({ pid }) => pid === undefined)) void this.#stop(ExitCode.unexpected);
      return;
    }
    printLine(`server ${id} has ended (${how}) and is started again`);
    const timer = setTimeout(() => {
      this.#restarts.delete(timer);
      member.start();
    }, RESTART_MS);
    this.#restarts.add(timer);
  }

  /** The first signal stops the servers gracefully; a second kills them. `isEcho` detects a duplicated signal. */
  #signalled(signal: NodeJS.Signals): void {
    if (signal === "SIGHUP" && !HAS_TERMINAL) return;
    if (this.#stopping) {
      if (!isEcho()) for (const member of this.#members) void member.stop(true);
      return;
    }
    isEcho();
    printLine(`stopping (${signal})`);
    void this.#stop(0);
  }

  async #stop(code: number): Promise<void> {
    this.#stopping = true;
    for (const timer of this.#restarts) clearTimeout(timer);
    await Promise.all(this.#members.map((member) => member.stop()));
    if (code === 0) printLine("every server has stopped");
    this.#finish(code);
  }
}

function printLine(line: string): void {
  const now = new Date();
  const clock = `${now.toTimeString().slice(0, 8)}.${String(now.getMilliseconds()).padStart(3, "0")}`;
  standardOutput().write(`${clock} ${escapeLine(line)}\n`);
}

/** Removes the server's "vivarium: " prefix, because the caller prints its own. */
function withoutPrefix(stderr: string): string {
  return stderr.replace(/^vivarium: /, "");
}
