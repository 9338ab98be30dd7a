/** The ports and file descriptors that a scenario needs on real servers, where each link has a port of the proxy. */
import { fileDescriptors } from "../net/host/file-descriptors.ts";
import { ExitCode, StartError } from "../net/system/start-error.ts";
import { plural } from "../sim/base/text.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { serversOf } from "../sim/scenario/scenario.ts";
import { PORTS_MAX, reservePorts } from "./servers/free-port.ts";

/** For twins of servers, and in place of ports that other programs use. */
const SPARE_PORTS = 40;
/** The client's socket, and the proxy's two. */
const SOCKETS_PER_CLIENT = 3;

/** Call it before any server starts. Throws a {@link StartError} if the scenario is too large. */
export async function reserveCapacity(scenario: Scenario): Promise<void> {
  const servers = serversOf(scenario).length;
  const clients = scenario.clients.length;
  const size = `${plural(clients, "client")} and ${plural(servers, "server")}`;
  // Each server has three ports, and the proxy has a quorum and an election port from each server to each other.
  const ensemblePorts = 3 * servers + 2 * servers * (servers - 1) + SPARE_PORTS;
  const ports = ensemblePorts + clients * servers;
  if (ports > PORTS_MAX) {
    const clientsMax = Math.floor((PORTS_MAX - ensemblePorts) / servers);
    const advice = clientsMax > 0 ? `at most ${plural(clientsMax, "client")}` : "fewer servers";
    const message = `${size} need ${ports} ports, and a run on real servers has ${PORTS_MAX}; use ${advice}, or the simulator`;
    throw new StartError(message, ExitCode.invocation);
  }
  const [open, limit] = fileDescriptors() ?? [0, -1];
  const descriptors = open + ports + clients * SOCKETS_PER_CLIENT;
  if (limit >= 0 && descriptors > limit) {
    const message = `${size} need about ${descriptors} open files, and the limit is ${limit}; raise \`ulimit -n\`, or use fewer clients`;
    throw new StartError(message, ExitCode.invocation);
  }
  await reservePorts(ports);
}
