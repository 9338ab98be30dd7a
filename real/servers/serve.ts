/** Runs a server in the foreground until a signal stops it. This is the body of `vivarium serve`. */
import v8 from "node:v8";
import type { Facts } from "../../core/actor.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { withFullDiskAdvice } from "../../net/data/free-space.ts";
import { neverWaitForTerminal } from "../../net/logging/log-output.ts";
import { createLogger, loggingFacts, standardOutput } from "../../net/logging/logger.ts";
import type { Logger, LogLevel } from "../../net/logging/logger.ts";
import { factsOf } from "../../net/logging/plain-logger.ts";
import type { NewPeer } from "../../net/server/instance.ts";
import type { RunningServer } from "../../net/start-configured.ts";
import { startConfigured } from "../../net/start-configured.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import { asStartError } from "../../net/system/system-error.ts";
import { HAS_TERMINAL, isEcho } from "./signals.ts";
import { report, stopWithParent } from "./supervision.ts";
import { escapeLine, formatComplaint } from "../../core/base/printable.ts";
import { vivariumCommand } from "../program.ts";

export interface ServeOptions {
  readonly logLevel: LogLevel;
  readonly supervised: boolean;
  /** Wraps the listener that logs the server's protocol events (`Facts`), to send them elsewhere too. */
  readonly listening: (logging: Facts) => Facts;
  /** Only for the servers of `vivarium chaos`. */
  readonly newPeer?: NewPeer | undefined;
}

/** How long a process whose server has ended waits for the reader of its log. */
const LOG_DRAIN_MS = 2000;

/** Service managers on Windows send SIGINT or SIGBREAK, which exists only there. */
const STOP_SIGNALS = ["SIGTERM", "SIGINT", "SIGBREAK"] as const;

/** Runs a server until it ends. Returns the exit code, ZooKeeper's. */
export async function serve(configure: () => ServeConfig, options: ServeOptions): Promise<number> {
  neverWaitForTerminal();
  setHeapGrowth();
  const logger = createLogger(options.logLevel);
  let running: RunningServer | undefined;
  const detach = options.supervised ? stopWithParent(() => running) : undefined;
  stopOnSignals(() => running, logger);
  try {
    const config = configure();
    const facts = factsOf(undefined, options.listening(loggingFacts(logger)));
    const server = await startConfigured(config, facts, options.newPeer).catch((error: unknown) => {
      throw asStartError(error, "the server cannot start", ExitCode.unexpected);
    });
    running = server;
    if (options.supervised) report({ kind: "started", clientPort: server.clientPort, adminPort: server.adminPort });
    printBanner(config, server, logger);
    const { code, reason } = await server.halted;
    logger.log(code === 0 ? "info" : "error", `stopped: ${withFullDiskAdvice(reason)}`, { code });
    return code;
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    process.stderr.write(`${formatComplaint(withFullDiskAdvice(error.message))}\n`);
    return error.exitCode;
  } finally {
    detach?.();
    setTimeout(exitDespiteBacklog, LOG_DRAIN_MS).unref();
  }
}

/** Unwritten lines would keep the process alive, and its supervisor would not start another. */
function exitDespiteBacklog(): void {
  const { log, audit } = standardOutput().waiting;
  if (log + audit === 0) return;
  process.stderr.write(`vivarium: standard output did not take the last ${log} log lines and ${audit} audit lines\n`);
  process.exit();
}

/**
 * V8 counts the buffers of txns against the heap's limit, but leaves them out when it chooses how far that limit grows. With
 * the tree outside the heap it then runs a major collection for every few megabytes written. This is its largest factor.
 */
function setHeapGrowth(): void {
  if (!process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag)))
    v8.setFlagsFromString("--heap-growing-percent=300");
}

/**
 * The first signal shuts down cleanly, and a second exits at once. A server that is still starting has acknowledged
 * nothing and just exits. That needs a handler too, since PID 1 of a container ignores signals without one.
 */
function stopOnSignals(running: () => RunningServer | undefined, logger: Logger): void {
  const stop = (signal: NodeJS.Signals): void => {
    const server = running();
    if (server === undefined) process.exit(0);
    isEcho();
    logger.log("info", "stopping", { signal });
    for (const name of STOP_SIGNALS) {
      process.off(name, stop);
      process.on(name, () => {
        if (!isEcho()) process.exit(ExitCode.unexpected);
      });
    }
    void server.stop();
  };
  for (const name of STOP_SIGNALS) process.on(name, stop);
  // SIGQUIT makes a JVM print a thread dump. The only thread here is not stuck if it runs this handler.
  process.on("SIGQUIT", () => logger.log("info", "process diagnostics", diagnostics()));
  // With a terminal, SIGHUP keeps its default action: a clean shutdown would abort, since Node's terminal is gone.
  if (!HAS_TERMINAL) process.on("SIGHUP", () => {});
}

function diagnostics(): Readonly<Record<string, unknown>> {
  const { rss, heapUsed, arrayBuffers } = process.memoryUsage();
  const resources: Record<string, number> = {};
  for (const name of process.getActiveResourcesInfo()) resources[name] = (resources[name] ?? 0) + 1;
  return { uptime: Math.floor(process.uptime()), rss, heapUsed, arrayBuffers, ...resources };
}

/** Logs the ports. On a terminal, also prints how to connect. */
function printBanner(config: ServeConfig, server: RunningServer, logger: Logger): void {
  const { clientPort, secureClientPort, adminPort, metricsPort } = server;
  const { dataDir } = config;
  logger.log("info", "listening", {
    clientPort,
    secureClientPort,
    adminPort,
    metricsPort,
    dataDir,
    dataLogDir: config.dataLogDir,
  });
  if (!process.stdout.isTTY || clientPort === undefined) return;
  const host = config.clientPortAddress ?? "127.0.0.1";
  const address = `${host.includes(":") ? `[${host}]` : host}:${clientPort}`;
  const who = config.ensemble === undefined ? "A ZooKeeper" : `Server ${config.server.serverId} of an ensemble`;
  standardOutput().write(`
  ${who} is listening on ${address}; its data is in ${escapeLine(dataDir)}.
  In another terminal:   ${vivariumCommand()} shell -server ${address}
  To stop it:            Ctrl-C

`);
}
