/**
 * Rebinds a member's ports when a reconfiguration gives it other addresses, or when its own name gets another address.
 * Connections that were accepted on the old ports stay open. Java: NIOServerCnxnFactory.reconfigure,
 * QuorumPeer.restartLeaderElection.
 */
import net from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { Address, Facts, Millis, Port } from "../core/actor.ts";
import { clientAddressesOf } from "../core/quorum/config.ts";
import type { Member } from "../core/quorum/config.ts";
import type { ServeConfig } from "./config/file.ts";
import { addressesToBind } from "./host/bind-address.ts";
import type { NetHost } from "./host/host.ts";
import { addedListener, bindTargets, describeBindError } from "./server-listeners.ts";
import { isPeerPort } from "./host/tcp.ts";
import type { Listener } from "./host/tcp.ts";

const EVERYWHERE = "0.0.0.0";
const OWN_NAME_INTERVAL: Millis = 5000;
const CLIENT_PORT_CLOSED =
  "the client port is closed: reconfigure this server to a free address, or free this one and restart the server";
const OLD_ADDRESS = "listening at an address that this server's name no longer has; the new one cannot be bound";

export class MovingPorts {
  readonly #host: NetHost;
  readonly #config: ServeConfig;
  readonly #facts: Facts;
  /** The listeners at startup. A listener that moves keeps all its settings but the address. */
  readonly #initial: readonly Listener[];
  #listeners: readonly Listener[];
  /** This server's last member line that had a client address, or its first one. */
  #listed: Member | undefined;
  /** The address that a listener has failed to move to. */
  readonly #unbindable: WeakMap<Listener, string> = new WeakMap();
  /** Serializes the moves. */
  #moved: Promise<void> = Promise.resolve();

  constructor(host: NetHost, config: ServeConfig, listeners: readonly Listener[], facts: Facts) {
    this.#host = host;
    this.#config = config;
    this.#listeners = this.#initial = listeners;
    this.#listed = config.ensemble?.own;
    this.#facts = facts;
  }

  /** `own` is this server's entry in the current configuration; undefined if it has been removed. */
  follow(own: Member | undefined): void {
    if (own !== undefined) this.#moved = this.#moved.then(() => this.#follow(own));
  }

  /** Until the host stops. One look-up at a time, because one that hangs holds a thread. */
  async followNames(interval: Millis = OWN_NAME_INTERVAL): Promise<void> {
    const stopped = new AbortController();
    void this.#host.halted.then(() => stopped.abort());
    while (await pause(interval, true, { ref: false, signal: stopped.signal }).catch(() => false)) {
      for (const name of new Set(this.#listeners.map(({ host }) => host))) {
        if (name === undefined || net.isIP(name) !== 0) continue;
        // While the name does not resolve, its listeners stay where they are.
        const found = await addressesToBind(name, this.#config.preferIPv6).catch(() => []);
        if (found.length > 0) await (this.#moved = this.#moved.then(() => this.#followName(name, found)));
      }
    }
  }

  /** The old address is closed only when the new one is open. */
  async #followName(name: string, addresses: readonly string[]): Promise<void> {
    for (const old of this.#listeners) {
      const bound = old.host === name ? this.#host.boundTo(old) : undefined;
      if (bound === undefined) continue;
      if (addresses.includes(bound.address.replace(/%.*/, ""))) {
        this.#unbindable.delete(old);
        continue;
      }
      const moved = { ...old, address: addresses[0]!, tcpPort: bound.port };
      const fields = { port: old.port, host: name, from: bound.address, to: moved.address };
      const error = await this.#host.listen(moved).catch((failure: Error) => failure);
      this.#host.unlisten(error === undefined ? old : moved);
      if (error === undefined) {
        this.#listeners = this.#listeners.map((listener) => (listener === old ? moved : listener));
        this.#facts.log("info", "listener moved", fields);
      } else if (this.#unbindable.get(old) !== moved.address) {
        this.#unbindable.set(old, moved.address);
        this.#facts.log("warn", OLD_ADDRESS, { ...fields, error: error.message });
      }
    }
  }

  async #follow(own: Member): Promise<void> {
    const moves: [Port, readonly Address[]][] = [
      ["quorum", own.quorumAddresses],
      ["election", own.electionAddresses],
      ...this.#clientMoves(own),
    ];
    // All are closed first: a port cannot be bound on one interface and on all at once, and two may swap their numbers.
    for (const [port, addresses] of moves) {
      const targets = this.#targets(port, addresses);
      for (const old of this.#listeners)
        if (old.port === port && !targets.some((target) => isAt(old, target))) this.#host.unlisten(old);
    }
    for (const [port, addresses] of moves) await this.#open(port, addresses);
  }

  /** A client port that the line no longer has is closed, unless that would leave the line without any. */
  #clientMoves(own: Member): [Port, Address[]][] {
    const before = this.#listed;
    if (clientAddressesOf(own).length === 0) return [];
    this.#listed = own;
    return (["client", "secureClient"] as const).flatMap((port): [Port, Address[]][] => {
      const address = own[`${port}Address`];
      if (address !== undefined) return [[port, [address]]];
      return before?.[`${port}Address`] === undefined ? [] : [[port, []]];
    });
  }

  #targets(port: Port, addresses: readonly Address[]): Pick<Listener, "host" | "tcpPort">[] {
    return bindTargets(addresses, isPeerPort({ port }) && this.#config.ensemble!.listenOnAllIPs).map(
      ({ host, tcpPort }) => ({ host: host === EVERYWHERE ? undefined : host, tcpPort }),
    );
  }

  /**
   * If none of the new addresses can be bound, a port for other servers returns to the old ones. A client port stays
   * closed, as in Apache: the configuration may have given its old address to another server.
   */
  async #open(port: Port, addresses: readonly Address[]): Promise<void> {
    const before = this.#listeners.filter((listener) => listener.port === port);
    const open: Listener[] = [];
    for (const target of this.#targets(port, addresses)) {
      const listener = before.find((old) => isAt(old, target)) ?? (await this.#listenAt(port, target));
      if (listener !== undefined) open.push(listener);
    }
    if (open.length === 0 && isPeerPort({ port }))
      return void (await Promise.all(before.map((old) => this.#listen(old))));
    this.#listeners = [...this.#listeners.filter((listener) => listener.port !== port), ...open];
    if (addresses.length === 0) this.#facts.log("info", "listener closed", { port });
    else if (open.length === 0) this.#facts.log("error", CLIENT_PORT_CLOSED, { address: addresses.join("|") });
    else if (open.some((listener) => !before.includes(listener)))
      this.#facts.log("info", "listener moved", { port, to: addresses.join("|") });
  }

  async #listenAt(port: Port, target: Pick<Listener, "host" | "tcpPort">): Promise<Listener | undefined> {
    const log = this.#facts.log.bind(this.#facts);
    const settings =
      this.#initial.find((listener) => listener.port === port) ??
      (await addedListener(this.#config, port, log).catch(({ message }: Error) => log("error", message)));
    if (settings === undefined) return undefined;
    const listener = { ...settings, ...target };
    return (await this.#listen(listener)) ? listener : undefined;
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

function isAt({ host = EVERYWHERE, tcpPort }: Listener, target: Pick<Listener, "host" | "tcpPort">): boolean {
  return host === (target.host ?? EVERYWHERE) && tcpPort === target.tcpPort;
}
