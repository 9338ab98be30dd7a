/**
 * The entry point of a server process that controller.ts starts. It is `vivarium serve` with the scenario's settings on
 * top of zoo.cfg, and it reports every protocol event (fact) to its parent. `alias` is a wrong myid that a fault
 * imposes.
 */
import type { Facts } from "../../core/actor.ts";
// Loaded before the process reports that it is ready, so that it starts without delay.
import "../../core/server/peer.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { readConfigFile } from "../../net/config/file.ts";
import type { LogLevel } from "../../net/logger.ts";
import { HostFacts, Listeners } from "../../sim/world/host/facts.ts";
import { serve } from "./serve.ts";
import { ParentChannel } from "./messages.ts";

const parent = new ParentChannel();
const startOptions = parent.ready();

class ReportedFacts extends HostFacts {
  readonly #logging: Facts;
  constructor(logging: Facts) {
    super(startOptions.name, new Listeners([parent]));
    this.#logging = logging;
  }
  override log(...line: Parameters<Facts["log"]>): void {
    this.#logging.log(...line);
    super.log(...line);
  }
}

const env = process.argv[3] === "flags" ? { SERVER_JVMFLAGS: process.env["SERVER_JVMFLAGS"] } : {};
process.exitCode = await serve(() => withSettings(readConfigFile(startOptions.configFile, { env })), {
  logLevel: process.argv[2] as LogLevel,
  supervised: true,
  listening: (logging) => new ReportedFacts(logging),
});

/** Some of the simulator's settings have no key in zoo.cfg, or coarser units there. */
function withSettings(read: ServeConfig): ServeConfig {
  const ensemble = { ...read.server.ensemble!, ...startOptions.ensemble };
  const { alias: serverId = read.server.serverId } = startOptions;
  return { ...read, server: { ...read.server, ...startOptions.config, serverId, ensemble } };
}
