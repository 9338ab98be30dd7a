/**
 * A fault-injecting proxy on loopback, with one port for each pair of host and server. It shares its impairments
 * with the simulated network (sim/world/network/network.ts). A blocked connection stays open and resumes when the block
 * ends.
 */
import { once } from "node:events";
import type { Server } from "node:net";
import { createServer } from "node:net";
import type { Address, Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { Tappable, TappedEnd } from "../../sim/wire/tap.ts";
import { PORTS } from "../../sim/wire/tap.ts";
import type { AnyWorld } from "../../sim/faults/fault-kind.ts";
import type { End, Impairment, Refusal } from "../../sim/world/network/impairments.ts";
import { Impairments } from "../../sim/world/network/impairments.ts";
import { Connection } from "./connection.ts";
import { freePort } from "../servers/free-port.ts";
import { greetingRewriter } from "./greeting.ts";
import type { Link } from "./direction.ts";

export interface Route {
  readonly from: string;
  readonly to: string;
  readonly port: keyof typeof PORTS;
  /** Where `to` listens. */
  readonly target: number;
  /** Milliseconds for which a refused connection is retried, since the proxy cannot pass a refusal on. */
  readonly retryFor?: number;
}

interface Listening extends Route {
  /** The address at which `from` reaches `to`. */
  readonly at: number;
  server: Server | undefined;
}

type Network = AnyWorld["network"];

/** Bytes in flight before the sender has to wait, in addition to the kernel's buffers. */
const WINDOW = 64 * 1024;
/** The payload of one TCP segment. Data is split only while a link is impaired. */
const SEGMENT = 1448;
const LISTEN_AGAIN_MS = 20;
const LISTEN_WITHIN_MS = 10_000;

export interface ProxyOptions {
  /** How long to wait for a port that is in use. An outgoing connection may hold it briefly. */
  readonly listenWithin?: Millis;
  /** Called if a port cannot be opened again after a fault. Without it, the error is uncaught. */
  readonly onError?: (error: Error) => void;
}

/** A connection's two ends, for taps. */
interface Sides {
  readonly route: Route;
  readonly near: TappedEnd;
  readonly far: TappedEnd;
}
type Tap = Parameters<Tappable["overhear"]>[0];

export class FaultProxy implements Network, Tappable {
  /** The server that a host's next connection reaches, whichever it has dialed. Undefined: the one that it has dialed. */
  redirect: (from: string) => string | undefined = () => undefined;
  readonly #routes: Listening[] = [];
  readonly #connections: Map<Connection, Sides> = new Map();
  readonly #taps: Set<Tap> = new Set();
  readonly #forwardTaps: Set<Tap> = new Set();
  /** By `from>to`: the number of faults that block that link. */
  readonly #blocks: Map<string, number> = new Map();
  readonly #impairments: Impairments;
  readonly #absent: Set<string> = new Set();
  readonly #listenWithin: Millis;
  readonly #onError: (error: Error) => void;
  #closed = false;

  constructor(seed = 1, { listenWithin = LISTEN_WITHIN_MS, onError = rethrow }: ProxyOptions = {}) {
    this.#listenWithin = listenWithin;
    this.#onError = onError;
    this.#impairments = new Impairments(new Prng(seed));
  }

  /** Opens a route, and resolves with the proxy port that `from` must connect to. Rejects if that stays in use. */
  async open(route: Route, at?: number): Promise<number> {
    const listening: Listening = { ...route, at: at ?? (await freePort()), server: undefined };
    this.#routes.push(listening);
    try {
      await this.#listen(listening);
    } catch (error) {
      this.#routes.splice(this.#routes.indexOf(listening), 1);
      throw error;
    }
    return listening.at;
  }

  /** Nothing passes from `from` to `to` until {@link unblock}. Blocks of a pair add up. */
  block(from: string, to: string): void {
    const key = `${from}>${to}`;
    this.#blocks.set(key, (this.#blocks.get(key) ?? 0) + 1);
    this.#refresh();
  }
  unblock(from: string, to: string): void {
    const key = `${from}>${to}`;
    const left = (this.#blocks.get(key) ?? 0) - 1;
    if (left > 0) this.#blocks.set(key, left);
    else this.#blocks.delete(key);
    this.#refresh();
  }
  impair(from: string, to: string, impairment: Impairment): End {
    return this.#withRefresh(this.#impairments.impair(from, to, impairment));
  }
  refuse(refusal: Refusal): End {
    const end = this.#impairments.refuse(refusal);
    this.#refresh();
    return this.#withRefresh(end);
  }
  garble(from: string, to: string, at: number): void {
    this.#impairments.garble(from, to, at);
  }
  /** Resets the current connections between two hosts; new ones may be opened. `half`: only `one` sees the reset. */
  cut(one: string, other: string, how: "reset" | "half" = "reset"): number {
    let count = 0;
    for (const [connection, { route }] of this.#connections) {
      const { from, to } = route;
      const near = from === one && to === other;
      if (!near && (from !== other || to !== one)) continue;
      count++;
      if (how === "reset") connection.reset();
      else connection.sever(near);
    }
    return count;
  }
  /** Resets the connections whose dialing end matches. From inside a tap, this also drops the bytes that it sees. */
  reset(matches: (near: TappedEnd) => boolean): void {
    for (const [connection, { near }] of this.#connections) if (matches(near)) connection.reset();
  }
  heal(): void {
    this.#blocks.clear();
    this.#impairments.heal();
    this.#refresh();
  }

  /** Adds a tap (a read-only observer of bytes) until {@link End} is called. It sees the simulator's addresses. */
  overhear(tap: Tap): End {
    this.#taps.add(tap);
    return () => void this.#taps.delete(tap);
  }
  /** Like {@link overhear}, but after the faults: it sees delayed bytes late, and lost ones not at all. */
  onForward(tap: Tap): End {
    this.#forwardTaps.add(tap);
    return () => void this.#forwardTaps.delete(tap);
  }
  standing(): Iterable<TappedEnd> {
    return [...this.#connections.values()].flatMap(({ near, far }) => [near, far]);
  }

  /** The dialing ends that have not closed. A connection stands until its server has noticed that too. */
  sending(): TappedEnd[] {
    return [...this.#connections].flatMap(([connection, { near }]) => (connection.isNearOpen ? near : []));
  }

  /** Closes the proxy's ports for an absent host, so that connections are refused as they would be without a proxy. */
  setPresent(host: string, present: boolean): void {
    if (present) this.#absent.delete(host);
    else this.#absent.add(host);
    this.#refresh();
  }

  close(): void {
    this.#closed = true;
    this.#refresh();
    for (const connection of this.#connections.keys()) connection.reset();
  }

  #withRefresh(end: End): End {
    return () => {
      end();
      this.#refresh();
    };
  }

  #refresh(): void {
    for (const route of this.#routes) {
      if (!this.#isOpen(route)) {
        route.server?.close();
        route.server = undefined;
      } else if (route.server === undefined) {
        this.#listen(route).catch(this.#onError);
      }
    }
    for (const connection of this.#connections.keys()) connection.flow();
  }

  #isOpen({ to, port }: Route): boolean {
    return !this.#closed && !this.#absent.has(to) && this.#impairments.refusalOf(to, port) !== "refused";
  }

  /** Resolves when the port is open, or no longer wanted. */
  async #listen(route: Listening): Promise<void> {
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (near) => {
      const sides = sidesOf(this.#redirected(route));
      const connection = new Connection(near, this.#destination(sides), () => this.#connections.delete(connection));
      this.#connections.set(connection, sides);
    });
    // A failed accept loses only that connection, and `tryToListen` sees the other errors.
    server.on("error", () => {});
    route.server = server;
    const began = performance.now();
    while (route.server === server) {
      const error = await tryToListen(server, route.at);
      if (error === undefined || route.server !== server) return;
      const isInUse = error.code === "EADDRINUSE";
      if (!isInUse || performance.now() - began >= this.#listenWithin) {
        route.server = undefined;
        const why = isInUse ? `it is still in use after ${this.#listenWithin} ms` : error.message;
        throw new Error(`the proxy from ${route.from} to ${route.to} cannot listen on port ${route.at}: ${why}`, {
          cause: error,
        });
      }
      await new Promise((resolve) => setTimeout(resolve, LISTEN_AGAIN_MS));
    }
  }

  #redirected(route: Route): Route {
    const server = this.redirect(route.from);
    return (
      this.#routes.find(({ from, to, port }) => from === route.from && to === server && port === route.port) ?? route
    );
  }

  #destination({ route, near, far }: Sides): ConstructorParameters<typeof Connection>[1] {
    const { from, to, port, target, retryFor = 0 } = route;
    const callback = this.#routes.find((one) => one.from === to && one.to === from && one.port === port);
    const greets = port === "election" && callback !== undefined;
    return {
      target,
      retryFor,
      canConnect: () =>
        !this.#isBlocked(from, to) && !this.#isBlocked(to, from) && this.#impairments.refusalOf(to, port) === undefined,
      outbound: this.#link(near, to),
      inbound: this.#link(far, from),
      rewrite: greets ? greetingRewriter(`127.0.0.1:${callback.at}` as Address) : undefined,
    };
  }

  #link(sender: TappedEnd, to: string): Link {
    const from = sender.host.name;
    const taps = this.#taps;
    const impairments = this.#impairments;
    const isBlocked = (): boolean => this.#isBlocked(from, to);
    return {
      get blocked() {
        return isBlocked();
      },
      get window() {
        return impairments.window(from, to, WINDOW);
      },
      get segment() {
        return impairments.any ? SEGMENT : Infinity;
      },
      tap(bytes) {
        for (const one of taps) one(sender, to, bytes, 0, bytes.length);
      },
      forwarded: (bytes) => {
        for (const tap of this.#forwardTaps) tap(sender, to, bytes, 0, bytes.length);
      },
      carry(bytes) {
        if (!impairments.any) return 0;
        impairments.carry(from, to, bytes, 0, bytes.length);
        return impairments.delay(from, to, bytes.length, Math.floor(performance.now() * 1000));
      },
    };
  }

  #isBlocked(from: string, to: string): boolean {
    return this.#blocks.has(`${from}>${to}`);
  }
}

function tryToListen(server: Server, port: number): Promise<NodeJS.ErrnoException | undefined> {
  return once(server.listen({ port, host: "127.0.0.1", exclusive: true }), "listening").then(
    () => undefined,
    (error: NodeJS.ErrnoException) => error,
  );
}

function rethrow(error: Error): never {
  throw error;
}

function sidesOf(route: Route): Sides {
  const { from, to, port } = route;
  const address = `${to}:${PORTS[port]}`;
  const near = { host: { name: from }, to: address, port, peer: undefined as TappedEnd | undefined };
  const far = { host: { name: to }, to: address, port, peer: near };
  near.peer = far;
  return { route, near, far };
}
