/**
 * `vivarium/server`: a standalone server or ensemble member in this process, on TCP and a real disk.
 *
 * ```ts
 * import { startServer } from "vivarium/server";
 *
 * const server = await startServer("zoo.cfg"); // or its keys: { clientPort: 0, dataDir: "data" }
 * console.log(server.clientPort);
 * await server.stop();
 * ```
 *
 * {@link startActor} runs an actor of your own on the same host.
 *
 * Java: ZooKeeperServerMain, QuorumPeerMain.
 */
import type { Facts } from "../core/actor.ts";
import { requireKnownOptions } from "../core/base/options.ts";
import { configFromSettings, readConfigFile } from "./config/file.ts";
import type { ServeConfig, Settings } from "./config/file.ts";
import { Findings } from "./config/findings.ts";
import { readServerId } from "./config/server-id.ts";
import { closeToOthers } from "./directories/close-to-others.ts";
import { openDirectories } from "./directories/data-directory.ts";
import { logMissingData } from "./directories/no-data.ts";
import type { Halt } from "./host/host.ts";
import { openEndpoints } from "./http/endpoints.ts";
import { Instance } from "./server/instance.ts";
import { factsOf } from "./logging/plain-logger.ts";
import type { PlainLogger } from "./logging/plain-logger.ts";
import { logBinding, portsOf } from "./server/listeners.ts";
import { release } from "./monitoring/description.ts";
import { ExitCode, StartError } from "./system/start-error.ts";
import { asConfigError, asStartError } from "./system/system-error.ts";
import { volumeWarnings } from "./directories/volume-size.ts";

export { startActor } from "./actor/start.ts";
export type { RunningActor } from "./actor/start.ts";
export type { ActorOptions } from "./actor/arguments.ts";
export { StartError } from "./system/start-error.ts";
export type { Settings } from "./config/file.ts";
export type { PlainLogger } from "./logging/plain-logger.ts";
export type { Halt } from "./host/host.ts";

/** Options of {@link startServer}. */
export interface StartOptions {
  /** Receives log lines and protocol events. Any method may be missing. By default they are dropped. */
  readonly facts?: Partial<Facts>;
  /** Receives the log lines as text. `console` will do. */
  readonly logger?: PlainLogger | undefined;
}

/** A server that runs. */
export interface RunningServer {
  /** The bound client port, or undefined if there is none. A reconfiguration may change it. */
  readonly clientPort: number | undefined;
  /** The bound TLS client port, if any. */
  readonly secureClientPort: number | undefined;
  /** The bound port of the admin server, if any. */
  readonly adminPort?: number | undefined;
  /** The bound port of the metrics endpoint, if any. Of two ports, it is the one for plain HTTP. */
  readonly metricsPort?: number | undefined;
  /** Resolves when the server has ended, for any reason, and its directories are unlocked. Never rejects. */
  readonly halted: Promise<Halt>;
  /** Stops it gracefully: acknowledged writes are durable, and pending replies are sent. */
  stop(): Promise<Halt>;
  /** Ends it at once, as SIGKILL would. */
  kill(): Promise<Halt>;
}

/**
 * Starts a server and resolves when it has recovered its data. A standalone server then serves clients. A member of an
 * ensemble closes client connections until a quorum has elected a leader; `facts.role` reports each change.
 *
 * `config` is the path of a zoo.cfg, or its keys and values: `startServer({ clientPort: 0, dataDir: "data" })`. Rejects
 * with {@link StartError}. Unknown keys are warnings in a file and errors in an object. `JVMFLAGS` is not read.
 *
 * Several servers can run in one process, each on its own directory. Under heavy writes, run Node with
 * `--heap-growing-percent=300`, as `vivarium serve` does, so that major collections are less frequent.
 */
export async function startServer(
  config: string | Settings | ServeConfig,
  options: StartOptions = {},
): Promise<RunningServer> {
  try {
    return await start(asServeConfig(config), options);
  } catch (error) {
    throw asStartError(error, "the server cannot start", ExitCode.unexpected);
  }
}

async function start(serve: ServeConfig, options: StartOptions): Promise<RunningServer> {
  const refuse = (problem: string): Error => new StartError(problem, ExitCode.invocation);
  requireKnownOptions("startServer", options, { facts: true, logger: true }, refuse);
  const facts = factsOf(options.logger, options.facts);
  logIdentity(serve, facts);
  for (const note of serve.notes) facts.log("info", note);
  for (const warning of serve.warnings) facts.log("warn", warning);
  const ports = await portsOf(serve, facts.log.bind(facts));
  const audit =
    serve.audit &&
    new (await import("./monitoring/audit-log.ts")).AuditLog(serve.audit.directory, serve.where("audit.enable"), facts);
  const directories = openDirectories(serve);
  const serverId = (serve.ensemble === undefined ? directories.serverId : undefined) ?? serve.server.serverId;
  const instance = new Instance({ ...serve, server: { ...serve.server, serverId, audit } }, ports, facts);
  try {
    for (const warning of [...directories.warnings, ...(await volumeWarnings(serve))]) facts.log("warn", warning);
    logMissingData(serve, facts);
    closeToOthers(serve, facts);
    await instance.start(directories.files);
  } catch (error) {
    audit?.serverEvent("serverStart", "failure");
    directories.release();
    throw error;
  }
  audit?.serverEvent("serverStart", "success");
  const endpoints = await openEndpoints(instance);
  for (const listener of instance.host.listeners) logBinding(instance.host, listener, facts);
  const halted = instance.host.halted.then(async (halt) => {
    for (const endpoint of Object.values(endpoints)) endpoint.close();
    audit?.serverEvent("serverStop", "invoked");
    await directories.releaseLater();
    return halt;
  });
  return {
    get clientPort() {
      return instance.host.portOf("client");
    },
    get secureClientPort() {
      return instance.host.portOf("secureClient");
    },
    get adminPort() {
      return endpoints.admin?.port;
    },
    get metricsPort() {
      return (endpoints.metrics ?? endpoints.secureMetrics)?.port;
    },
    halted,
    stop() {
      instance.host.requestStop();
      return halted;
    },
    kill() {
      void instance.host.kill();
      return halted;
    },
  };
}

/** Comes before any step that can fail, so that the log of a failed start has it too. */
function logIdentity({ ensemble, server, dataDir }: ServeConfig, facts: Facts): void {
  // A standalone server needs no myid, and an unusable one is reported when the directories are opened.
  const serverId = ensemble === undefined ? new Findings().attempt(() => readServerId(dataDir)) : server.serverId;
  facts.log("info", "starting", { release: release(), ...(serverId !== undefined && { serverId }) });
}

function asServeConfig(config: string | Settings | ServeConfig): ServeConfig {
  try {
    if (typeof config === "string") return readConfigFile(config);
    return isServeConfig(config) ? config : configFromSettings(config);
  } catch (error) {
    throw asConfigError(error, typeof config === "string" ? config : undefined);
  }
}

function isServeConfig(config: Settings | ServeConfig): config is ServeConfig {
  return typeof (config as { where?: unknown }).where === "function";
}
