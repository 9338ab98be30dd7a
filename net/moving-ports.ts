/**
 * Rebinds this server's ports when a reconfiguration gives it other addresses. Connections that were accepted on the
 * old ports stay open. Java: NIOServerCnxnFactory.reconfigure, QuorumPeer.restartLeaderElection.
 */
import type { Address, Facts, Port } from "../core/actor.ts";
import type { Member } from "../core/quorum/config.ts";
import type { ServeConfig } from "./config/file.ts";
import type { NetHost } from "./host/host.ts";
import { bindTargets, describeBindError } from "./server-listeners.ts";
import type { Listener } from "./host/tcp.ts";

const EVERYWHERE = "0.0.0.0";
const CLIENT_PORT_CLOSED =
  "the client port is closed: reconfigure this server to a free address, or free this one and restart the server";

export class MovingPorts {
  readonly #host: NetHost;
  readonly #config: ServeConfig;
  readonly #facts: Facts;
  /** The listeners at startup. A listener that moves keeps all its settings but the address. */
  readonly #initial: readonly Listener[];
  #listeners: readonly Listener[];
  /** Serializes the moves. */
  #moved: Promise<void> = Promise.resolve();

  constructor(host: NetHost, config: ServeConfig, listeners: readonly Listener[], facts: Facts) {
    this.#host = host;
    this.#config = config;
    this.#listeners = this.#initial = listeners;
    this.#facts = facts;
  }

  /** `own` is this server's entry in the current configuration; undefined if it has been removed. */
  follow(own: Member | undefined): void {
    if (own !== undefined) this.#moved = this.#moved.then(() => this.#follow(own));
  }

  async #follow(own: Member): Promise<void> {
    await this.#move("quorum", own.quorumAddresses);
    await this.#move("election", own.electionAddresses);
    if (own.clientAddress !== undefined) await this.#move("client", [own.clientAddress]);
  }

  /**
   * If none of the new addresses can be bound, a port for other servers returns to the old ones. The client port stays
   * closed, as in Apache: the configuration may have given its old address to another server.
   */
  async #move(port: Port, addresses: readonly Address[]): Promise<void> {
    const before = this.#listeners.filter((listener) => listener.port === port);
    const initial = this.#initial.find((listener) => listener.port === port);
    if (initial === undefined) return;
    const wanted = bindTargets(addresses, port !== "client" && this.#config.ensemble!.listenOnAllIPs).map(
      ({ host = EVERYWHERE, tcpPort }): Listener =>
        before.find((old) => (old.host ?? EVERYWHERE) === host && old.tcpPort === tcpPort) ?? {
          ...initial,
          host: host === EVERYWHERE ? undefined : host,
          tcpPort,
        },
    );
    // Closed first: a port cannot be bound on one interface and on all of them at once.
    for (const old of before) if (!wanted.includes(old)) this.#host.unlisten(old);
    const open: Listener[] = [];
    for (const listener of wanted) if (before.includes(listener) || (await this.#listen(listener))) open.push(listener);
    if (open.length === 0 && port !== "client") return void (await Promise.all(before.map((old) => this.#listen(old))));
    this.#listeners = [...this.#listeners.filter((listener) => listener.port !== port), ...open];
    if (open.length === 0) this.#facts.log("error", CLIENT_PORT_CLOSED, { address: addresses.join("|") });
    else if (open.some((listener) => !before.includes(listener)))
      this.#facts.log("info", "listener moved", { port, to: addresses.join("|") });
  }

  async #listen(listener: Listener): Promise<boolean> {
    try {
      await this.#host.listen(listener);
      return true;
    } catch (error) {
      this.#facts.log("error", describeBindError(this.#config, listener, error as NodeJS.ErrnoException));
      return false;
    }
  }
}
