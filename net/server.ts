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
import { factsOf } from "./logging/plain-logger.ts";
import type { PlainLogger } from "./logging/plain-logger.ts";
import type { RunningServer } from "./start-configured.ts";
import { startConfigured } from "./start-configured.ts";
import { ExitCode, StartError } from "./system/start-error.ts";
import { asConfigError, asStartError } from "./system/system-error.ts";

export { startActor } from "./actor/start.ts";
export type { RunningActor } from "./actor/start.ts";
export type { ActorOptions } from "./actor/arguments.ts";
export { StartError } from "./system/start-error.ts";
export type { Settings } from "./config/file.ts";
export type { PlainLogger } from "./logging/plain-logger.ts";
export type { Halt } from "./host/host.ts";
export type { RunningServer } from "./start-configured.ts";

/** Options of {@link startServer}. */
export interface StartOptions {
  /** Receives log lines and protocol events. Any method may be missing. By default they are dropped. */
  readonly facts?: Partial<Facts>;
  /** Receives the log lines as text. `console` will do. */
  readonly logger?: PlainLogger | undefined;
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
    const serve = asServeConfig(config);
    const refuse = (problem: string): Error => new StartError(problem, ExitCode.invocation);
    requireKnownOptions("startServer", options, { facts: true, logger: true }, refuse);
    return await startConfigured(serve, factsOf(options.logger, options.facts));
  } catch (error) {
    throw asStartError(error, "the server cannot start", ExitCode.unexpected);
  }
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
