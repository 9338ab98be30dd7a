/**
 * Keeps a running member's ports bound. It moves them when a reconfiguration gives it other addresses, or when its own
 * name gets another address, and it retries each one until it is bound. Connections that were accepted on the old
 * ports stay open. Java: NIOServerCnxnFactory.reconfigure, QuorumPeer.restartLeaderElection.
 */
import net from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { Address, Facts, Millis, Port } from "../../core/actor.ts";
import { clientAddressesOf } from "../../core/quorum/config.ts";
import type { Member } from "../../core/quorum/config-text.ts";
import type { ServeConfig } from "../config/file.ts";
import { addressesToBind } from "../host/bind-address.ts";
import type { NetHost } from "../host/host.ts";
import { addedListener, BIND_PAUSE_MS, bindTargets, describeBindError, logBinding } from "./listeners.ts";
import { SHARED_PORT, sharesQuorumPort } from "./shared-quorum-port.ts";
import { isPeerPort, joinAddress } from "../host/tcp.ts";
import type { Listener } from "../host/tcp.ts";

const EVERYWHERE = "0.0.0.0";
const OWN_NAME_INTERVAL: Millis = 5000;
/** A port is usually busy only until another member has moved, or has stopped leading. So the first tries are quick. */
const QUICK_PAUSE: Millis = 100;
const QUICK_TRIES = 10;
const REMINDER_INTERVAL: Millis = 30_000;
const OLD_ADDRESS = "listening at an address that this server's name no longer has; the new one cannot be bound";

export class MovingPorts {
  readonly #host: NetHost;
  readonly #config: ServeConfig;
  readonly #facts: Facts;
  /** The listeners at startup. A listener that moves keeps all its settings but the address. */
  readonly #initial: readonly Listener[];
  /** Those that the configuration asks for, bound or not. */
  #listeners: readonly Listener[];
  /** Former ports for other servers. They stay open while the new address is not this machine's, as behind a NAT. */
  #outdated: readonly Listener[] = [];
  /** The listeners that are being bound, and why the last try failed. */
  readonly #binding: Map<Listener, string | undefined> = new Map();
  #isStarted = false;
  #isQuorumPortShared = false;
  #leads = false;
  /** This server's last member line that had a client address, or its first one. */
  #listed: Member | undefined;
  /** The address that a listener has failed to move to. */
  readonly #unbindable: WeakMap<Listener, string> = new WeakMap();
  #onStarted!: () => void;
  /** Serializes the moves, which wait for {@link start}. */
  #moved: Promise<void> = new Promise((resolve) => (this.#onStarted = resolve));

  constructor(host: NetHost, config: ServeConfig, listeners: readonly Listener[], facts: Facts) {
    this.#host = host;
    this.#config = config;
    this.#listeners = this.#initial = listeners;
    this.#listed = config.ensemble?.own;
    this.#facts = facts;
  }

  /** Why each port that should be open is not. */
  get problems(): string[] {
    return [...this.#binding].flatMap(([listener, problem]) => (problem && this.#wants(listener) ? [problem] : []));
  }

  /** Takes over the listeners that the start has left unbound. */
  start(isQuorumPortShared: boolean): void {
    this.#isStarted = true;
    this.#setShared(isQuorumPortShared);
    this.#update();
    this.#onStarted();
  }

  setLeading(leads: boolean): void {
    this.#leads = leads;
    this.#update();
  }

  /** `own` is this server's entry in the current configuration; undefined if it has been removed. */
  follow(own: Member | undefined, members: readonly Member[]): void {
    if (own !== undefined) this.#moved = this.#moved.then(() => this.#follow(own, members));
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
      const moved = { ...old, tcpPort: bound.port };
      const to = addresses[0]!;
      const fields = { port: old.port, host: name, from: bound.address, to };
      const error = await this.#host.listen(moved, to).catch((failure: Error) => failure);
      this.#host.unlisten(error === undefined ? old : moved);
      if (error === undefined) {
        this.#listeners = this.#listeners.map((listener) => (listener === old ? moved : listener));
        this.#facts.log("info", "listener moved", fields);
        this.#update();
      } else if (this.#unbindable.get(old) !== to) {
        this.#unbindable.set(old, to);
        this.#facts.log("warn", OLD_ADDRESS, { ...fields, error: error.message });
      }
    }
  }

  async #follow(own: Member, members: readonly Member[]): Promise<void> {
    const isShared = await sharesQuorumPort(this.#config, own, members);
    const moves: [Port, readonly Address[]][] = [
      ["quorum", own.quorumAddresses],
      ["election", own.electionAddresses],
      ...this.#clientMoves(own),
    ];
    const next = this.#listeners.filter((listener) => !moves.some(([port]) => port === listener.port));
    for (const [port, addresses] of moves) next.push(...(await this.#listenersAt(port, addresses)));
    const dropped = [...this.#listeners, ...this.#outdated].filter((old) => !next.includes(old));
    this.#listeners = next;
    this.#outdated = dropped.filter(isPeerPort);
    // A client port closes at once, as in Apache: the configuration may have given its address to another server.
    for (const old of dropped) if (!isPeerPort(old)) this.#host.unlisten(old);
    for (const [port, addresses] of moves)
      if (addresses.length === 0) this.#facts.log("info", "listener closed", { port });
    this.#setShared(isShared);
    this.#update();
  }

  #setShared(isShared: boolean): void {
    if (isShared && !this.#isQuorumPortShared) this.#facts.log("info", SHARED_PORT, {});
    this.#isQuorumPortShared = isShared;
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
    const isPeer = isPeerPort({ port });
    const staysIPv4 = isPeer && this.#config.preferIPv4Stack === true;
    return bindTargets(addresses, isPeer && this.#config.ensemble!.listenOnAllIPs).map(({ host, tcpPort }) => ({
      host: host === EVERYWHERE && !staysIPv4 ? undefined : host,
      tcpPort,
    }));
  }

  async #listenersAt(port: Port, addresses: readonly Address[]): Promise<Listener[]> {
    if (addresses.length === 0) return [];
    const log = this.#facts.log.bind(this.#facts);
    const known = [...this.#listeners, ...this.#outdated].filter((listener) => listener.port === port);
    const settings =
      this.#initial.find((listener) => listener.port === port) ??
      known[0] ??
      (await addedListener(this.#config, port, log).catch(({ message }: Error) => log("error", message)));
    if (settings === undefined) return [];
    return this.#targets(port, addresses).map(
      (target) => known.find((old) => isAt(old, target)) ?? { ...settings, ...target },
    );
  }

  #isShared({ port }: Listener): boolean {
    return port === "quorum" && this.#isQuorumPortShared;
  }

  #wants(listener: Listener): boolean {
    return this.#listeners.includes(listener) && (this.#leads || !this.#isShared(listener)) && !this.#host.stopped;
  }

  #update(): void {
    if (!this.#isStarted) return;
    for (const listener of this.#listeners) {
      if (!this.#wants(listener)) {
        this.#closeOutdated(listener.port);
        // A bind that is under way closes the port itself.
        if (!this.#binding.has(listener)) this.#host.unlisten(listener);
      } else if (this.#host.boundTo(listener) !== undefined) this.#closeOutdated(listener.port);
      else if (!this.#binding.has(listener)) void this.#bind(listener);
    }
  }

  /** False if there was none. */
  #closeOutdated(port: Port): boolean {
    const closing = this.#outdated.filter((old) => old.port === port);
    this.#outdated = this.#outdated.filter((old) => old.port !== port);
    for (const old of closing) this.#host.unlisten(old);
    return closing.length > 0;
  }

  /** Until it is bound, or no longer wanted. */
  async #bind(listener: Listener): Promise<void> {
    const { port, host, tcpPort } = listener;
    let remindAt = 0;
    this.#binding.set(listener, undefined);
    for (let attempt = 1; this.#wants(listener); attempt++) {
      const error = await this.#host
        .listen(listener, this.#knownAddress(listener))
        .catch((failure: NodeJS.ErrnoException) => failure);
      if (!this.#wants(listener)) break;
      if (error === undefined) {
        this.#closeOutdated(port);
        const message = this.#initial.includes(listener) ? "listener bound" : "listener moved";
        if (!this.#isShared(listener) || remindAt > 0)
          this.#facts.log("info", message, { port, to: joinAddress(host ?? EVERYWHERE, tcpPort) });
        logBinding(this.#host, listener, this.#facts);
        break;
      }
      const isBusy = error.code === "EADDRINUSE";
      // The old port may be in the way, or be the one that another member waits for.
      if (isBusy && this.#closeOutdated(port)) continue;
      const problem = describeBindError(this.#config, listener, error);
      this.#binding.set(
        listener,
        `the ${port === "secureClient" ? "secure client" : port} port is not bound: ${problem}`,
      );
      const isQuick = isBusy && attempt <= QUICK_TRIES;
      if (!isQuick && performance.now() >= remindAt) {
        remindAt = performance.now() + REMINDER_INTERVAL;
        const isClosed = this.#host.portOf(port) === undefined && error.syscall !== "getaddrinfo";
        this.#facts.log(isClosed ? "error" : "warn", `${problem}; trying again`, { port, attempt });
      }
      // Learners try for about a second to reach a new leader.
      await pause(isQuick || (isBusy && this.#isShared(listener)) ? QUICK_PAUSE : BIND_PAUSE_MS, 0, { ref: false });
    }
    this.#binding.delete(listener);
    if (!this.#wants(listener)) this.#host.unlisten(listener);
  }

  /** A leader takes a shared port at the address of its election port, so that a fail-over needs no DNS. */
  #knownAddress(listener: Listener): string | undefined {
    if (!this.#isShared(listener) || listener.host === undefined) return undefined;
    const election = this.#listeners.find(({ port, host }) => port === "election" && host === listener.host);
    return election && this.#host.boundTo(election)?.address;
  }
}

function isAt({ host = EVERYWHERE, tcpPort }: Listener, target: Pick<Listener, "host" | "tcpPort">): boolean {
  return host === (target.host ?? EVERYWHERE) && tcpPort === target.tcpPort;
}
