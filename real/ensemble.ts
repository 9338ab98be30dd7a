/** Configures and starts an ensemble of real server processes, with all their traffic going through the fault proxy. */
import type { Millis } from "../core/actor.ts";
import type { Micros } from "../sim/base/time.ts";
import { timeoutsOf } from "../sim/scenario/bounds.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { serversOf } from "../sim/scenario/scenario.ts";
import type { ProxyOptions } from "./proxy/fault-proxy.ts";
import { FaultProxy } from "./proxy/fault-proxy.ts";
import { ServerEvents } from "./observe/event-log.ts";
import type { LayoutOptions, LocalServer, PeerPorts } from "./servers/layout.ts";
import { layOut } from "./servers/layout.ts";
import type { Launch } from "./servers/server-process.ts";
import { ServerProcess } from "./servers/server-process.ts";
import { monotonicMicros } from "./servers/messages.ts";
import { requireSignals } from "./servers/signals.ts";
import { RealWorld } from "./world.ts";
import { SERVER_ROLES, serversInRole } from "../sim/faults/roles.ts";

/** How long the proxy retries a connection to a server that is still starting. */
const START_RETRY_MS = 2000;

const launchOurs: Launch = (server, events) => new ServerProcess(server, events);

/** Waits for `condition`, and fails with the message `message` if it times out. */
export type Expect = (message: string, condition: () => boolean) => Promise<void>;

interface EnsembleOptions extends ProxyOptions {
  /** Our servers give only Apache's guarantees. */
  readonly likeApache?: boolean;
}

export class RealEnsemble {
  readonly names: readonly string[];
  readonly network: FaultProxy;
  readonly events: ServerEvents;
  readonly world: RealWorld;
  /** How long a server may wait for a leader that is gone, and then for followers that have elected another. */
  readonly timeouts: Millis;
  readonly #voters: number;
  readonly #launch: Launch;
  readonly #likeApache: boolean;
  #locals: readonly LocalServer[] = [];
  /** When it first served. */
  began: Micros = monotonicMicros();
  serves = false;

  /** `failed` is called when a server exits unexpectedly. `launch` starts a server process: by default, ours. */
  constructor(
    scenario: Scenario,
    failed: (what: string, server: string) => void,
    launch: Launch = launchOurs,
    { likeApache = false, ...proxyOptions }: EnsembleOptions = {},
  ) {
    requireSignals();
    this.#launch = launch;
    this.#likeApache = likeApache;
    this.names = serversOf(scenario);
    this.timeouts = timeoutsOf(scenario);
    this.#voters = scenario.voters;
    this.network = new FaultProxy(scenario.seed, proxyOptions);
    this.events = new ServerEvents(this.names, failed);
    this.world = new RealWorld(scenario, this.network, this.events, (name) => this.hostsOf(name));
  }

  /** Creates the servers' directories. `lines` are added to every zoo.cfg. */
  async layOut(
    dataDir: string,
    lines: readonly string[] = [],
    more: Partial<Pick<LayoutOptions, "basePort" | "admin" | "proxied">> = {},
  ): Promise<readonly LocalServer[]> {
    const { names, network } = this;
    const routes = async (one: LocalServer, other: LocalServer): Promise<PeerPorts> => {
      const shared = { from: names[one.id - 1]!, to: names[other.id - 1]!, retryFor: START_RETRY_MS };
      return {
        quorumPort: await network.open({ ...shared, port: "quorum", target: other.quorumPort }),
        electionPort: await network.open({ ...shared, port: "election", target: other.electionPort }),
      };
    };
    const counts = { servers: this.#voters, observers: names.length - this.#voters };
    this.#locals = await layOut({ ...counts, basePort: 0, dataDir, lines, routes, ...more });
    this.#locals.forEach((local, i) => this.world.addServer(names[i]!, local, this.#launch, this.#likeApache));
    return this.#locals;
  }

  /** Starts the voter with the highest id first, so that it leads, as it usually does in the simulator. */
  async start(expect: Expect): Promise<void> {
    const { events } = this;
    const { servers, struck } = this.world;
    const first = servers[this.#voters - 1]!;
    for (const server of servers) server.prepare();
    await expect("servers are not ready to start", () => servers.every(({ ready }) => ready));
    first.start();
    await expect(`${first.name} does not start`, () => events.hasRecovered(first.name));
    for (const server of servers) server.start();
    // An injected fault (`struck`) may have disturbed the very first election, so it ends the wait too.
    await expect("no initial leader", () => struck.size > 0 || events.allFollowLeader);
    this.began = monotonicMicros();
    this.serves = true;
  }

  /** The servers that have the role `name` now. Any other name stands for itself. */
  hostsOf(name: string): readonly string[] {
    const { names, events } = this;
    if (!SERVER_ROLES.includes(name)) return [name];
    return serversInRole(name, names, events.leader, (server) => events.roleOf(server).role === "following");
  }

  /** Opens a proxy port to each server for this client. `fixed`: ports to use instead of free ones. */
  async portsFor(client: string, fixed: readonly number[] = []): Promise<ReadonlyMap<string, number>> {
    const ports = new Map<string, number>();
    for (const [i, { clientPort }] of this.#locals.entries()) {
      const to = this.names[i]!;
      const route = { from: client, to, port: "client", retryFor: START_RETRY_MS } as const;
      ports.set(to, await this.network.open({ ...route, target: clientPort }, fixed[i]));
    }
    return ports;
  }

  /** Kills the servers without waiting for them, because this process is about to exit. */
  abandon(): void {
    for (const server of this.world.servers) server.crash();
  }
}
