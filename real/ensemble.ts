/** Real servers behind a proxy: laid out on this machine, started together, found by whoever is to be cut off from them. */
import type { Micros } from "../sim/base/time.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { serversOf } from "../sim/scenario/scenario.ts";
import { CutProxy } from "./proxy/fault-proxy.ts";
import { ServerEvents } from "./observe/event-log.ts";
import type { LayoutOptions, LocalServer, PeerPorts } from "./servers/layout.ts";
import { layOut } from "./servers/layout.ts";
import type { Launch } from "./servers/server-process.ts";
import { ServerProcess } from "./servers/server-process.ts";
import { monotonicMicros } from "./servers/messages.ts";
import { RealWorld } from "./world.ts";

/** A server that was just started listens in a moment. */
const START_PATIENCE_MS = 2000;

const launchOurs: Launch = (server, events) => new ServerProcess(server, events);

/** Waits for `condition`, or says `otherwise`. */
export type Expect = (otherwise: string, condition: () => boolean) => Promise<void>;

export class RealEnsemble {
  readonly names: readonly string[];
  readonly network: CutProxy;
  readonly events: ServerEvents;
  readonly world: RealWorld;
  readonly #voters: number;
  readonly #launch: Launch;
  #locals: readonly LocalServer[] = [];
  /** When it first served. */
  began: Micros = monotonicMicros();
  serves = false;

  /** `failed` hears of servers that end by themselves. `launch`: whose servers; ours if nothing is said. */
  constructor(scenario: Scenario, failed: (what: string, server: string) => void, launch: Launch = launchOurs) {
    this.#launch = launch;
    this.names = serversOf(scenario);
    this.#voters = scenario.voters;
    this.network = new CutProxy(scenario.seed);
    this.events = new ServerEvents(this.names, failed);
    this.world = new RealWorld(scenario, this.network, this.events);
  }

  /** `lines`: further ones for every zoo.cfg. */
  async layOut(
    dataDir: string,
    lines: readonly string[] = [],
    more: Partial<Pick<LayoutOptions, "basePort" | "admin" | "proxied">> = {},
  ): Promise<readonly LocalServer[]> {
    const { names, network } = this;
    const routes = async (one: LocalServer, other: LocalServer): Promise<PeerPorts> => {
      const shared = { from: names[one.id - 1]!, to: names[other.id - 1]!, patience: START_PATIENCE_MS };
      return {
        quorumPort: await network.open({ ...shared, port: "quorum", target: other.quorumPort }),
        electionPort: await network.open({ ...shared, port: "election", target: other.electionPort }),
      };
    };
    const counts = { servers: this.#voters, observers: names.length - this.#voters };
    this.#locals = await layOut({ ...counts, basePort: 0, dataDir, lines, routes, ...more });
    this.#locals.forEach((local, i) => this.world.addServer(names[i]!, local, this.#launch));
    return this.#locals;
  }

  /** All at once, the one with the highest id a moment before: it leads first, as it mostly does in the simulator. */
  async start(expect: Expect): Promise<void> {
    const { events } = this;
    const { servers, struck } = this.world;
    const first = servers[this.#voters - 1]!;
    for (const server of servers) server.prepare();
    await expect("servers are not ready to start", () => servers.every(({ ready }) => ready));
    first.start();
    await expect(`${first.name} does not start`, () => events.hasRecovered(first.name));
    for (const server of servers) server.start();
    // A fault may wait for a point of the very first election.
    await expect("no initial leader", () => struck.size > 0 || events.isUnited);
    this.began = monotonicMicros();
    this.serves = true;
  }

  /** At which ports a client finds the servers. `fixed`: those to use instead of free ones. */
  async portsFor(client: string, fixed: readonly number[] = []): Promise<ReadonlyMap<string, number>> {
    const ports = new Map<string, number>();
    for (const [i, { clientPort }] of this.#locals.entries()) {
      const to = this.names[i]!;
      const route = { from: client, to, port: "client", patience: START_PATIENCE_MS } as const;
      ports.set(to, await this.network.open({ ...route, target: clientPort }, fixed[i]));
    }
    return ports;
  }

  /** Kills the servers without waiting for anybody: this process is about to end. */
  abandon(): void {
    for (const server of this.world.servers) server.crash();
  }
}
