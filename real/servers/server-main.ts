/**
 * The process of one server of a scenario that is played for real (controller.ts starts it): what `vivarium serve` runs, with
 * the scenario's settings over its zoo.cfg, and a starter that hears everything it decides.
 */
import type { Facts } from "../../core/actor.ts";
// Loaded before the server says that it is ready: it is to start the moment it is told.
import "../../core/server/peer.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { readConfigFile } from "../../net/config/file.ts";
import type { LogLevel } from "../../net/logger.ts";
import { HostFacts, Listeners } from "../../sim/world/host/facts.ts";
import { serve } from "./serve.ts";
import { Talker } from "./messages.ts";

const talker = new Talker();
const orders = talker.ready();

class ToldFacts extends HostFacts {
  readonly #logging: Facts;
  constructor(logging: Facts) {
    super(orders.name, new Listeners([talker]));
    this.#logging = logging;
  }
  override log(...line: Parameters<Facts["log"]>): void {
    this.#logging.log(...line);
    super.log(...line);
  }
}

const env = process.argv[3] === "flags" ? { SERVER_JVMFLAGS: process.env["SERVER_JVMFLAGS"] } : {};
process.exitCode = await serve(() => withSettings(readConfigFile(orders.configFile, { env })), {
  logLevel: process.argv[2] as LogLevel,
  supervised: true,
  listening: (logging) => new ToldFacts(logging),
});

/** The simulator's settings have no words in zoo.cfg, or coarser units there. */
function withSettings(read: ServeConfig): ServeConfig {
  const ensemble = { ...read.server.ensemble!, ...orders.ensemble };
  const { alias: serverId = read.server.serverId } = orders;
  return { ...read, server: { ...read.server, ...orders.config, serverId, ensemble } };
}
