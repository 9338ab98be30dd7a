/**
 * The entry point of a server process that controller.ts starts. It is `vivarium serve` with the scenario's settings on
 * top of zoo.cfg, and it reports every protocol event to its parent. `alias` is a wrong myid that a fault
 * imposes.
 */
// Loaded before the process reports that it is ready, so that it starts without delay.
import { Peer } from "../../core/server/peer/peer.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { readConfigFile } from "../../net/config/file.ts";
import type { LogLevel } from "../../net/logging/logger.ts";
import { LIKE_APACHE } from "../../sim/ensemble/apache.ts";
import { observerOf } from "../../sim/faults/fact-listener.ts";
import { HostFacts, observersOf } from "../../sim/world/host/observer.ts";
import { serve } from "./serve.ts";
import { ParentChannel } from "./messages.ts";
import type { Observer } from "../../sim/faults/fact-listener.ts";

const parent = new ParentChannel();
const startOptions = parent.ready();

const env = process.argv[3] === "flags" ? { SERVER_JVMFLAGS: process.env["SERVER_JVMFLAGS"] } : {};
process.exitCode = await serve(() => withSettings(readConfigFile(startOptions.configFile, { env })), {
  logLevel: process.argv[2] as LogLevel,
  supervised: true,
  newPeer: startOptions.likeApache ? (options, seed) => new Peer(options, seed, { planted: LIKE_APACHE }) : undefined,
  listening: (logging) => {
    const log: Observer = { onLog: (_host, ...line) => logging.log(...line) };
    return new HostFacts(startOptions.name, observersOf(log, observerOf(parent), parent.reports));
  },
});

/** Some of the simulator's settings have no key in zoo.cfg, or coarser units there. */
function withSettings(read: ServeConfig): ServeConfig {
  const ensemble = { ...read.server.ensemble!, ...startOptions.ensemble };
  const { alias: serverId = read.server.serverId } = startOptions;
  return { ...read, server: { ...read.server, ...startOptions.config, serverId, ensemble } };
}
