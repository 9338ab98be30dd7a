/**
 * Runs a ZooKeeper client or a socket as an actor (an event-driven state machine) inside a simulated process. Forwards
 * its I/O calls to the process's own `Context`, and records which connections it owns.
 */
import type { Actor, Address, ConnId, Context, Facts, Millis } from "../../core/actor.ts";
import type { Addresses } from "./addresses.ts";
import { RUNNING } from "../platform/context.ts";

/** The host of the process, which knows the address to dial. */
type Dialer = { addressOf(address: Address): Address };

/** What a child does with the connections that it has dialed. */
export interface ChildListener {
  dialed(conn: ConnId, to: Address): void;
  sent(conn: ConnId, to: Address, bytes: Uint8Array): void;
  closing(conn: ConnId): void;
}

export class ChildActor implements Context {
  readonly actor: Actor;
  readonly #host: Dialer;
  readonly #owners: Map<ConnId, ChildActor>;
  readonly #names: Addresses;
  readonly #listener: ChildListener;
  /** The remote address of each of its connections. */
  readonly #addresses: Map<ConnId, Address> = new Map();
  #cx: Context | undefined;

  constructor(actor: Actor, host: Dialer, owners: Map<ConnId, ChildActor>, names: Addresses, listener: ChildListener) {
    this.actor = actor;
    this.#host = host;
    this.#owners = owners;
    this.#names = names;
    this.#listener = listener;
  }
  with(cx: Context): this {
    this.#cx = cx;
    return this;
  }
  get #outer(): Context {
    return this.#cx!;
  }

  get now(): Millis {
    return this.#outer.now;
  }
  get wall(): Millis {
    return this.#outer.wall;
  }
  get facts(): Facts {
    return this.#outer.facts;
  }
  connect(address: Address): ConnId {
    const to = this.#names.addressOf(address);
    // A socket's address of a process has a suffix after the port.
    if (this.#names.isProcess(to.replace(/:\d+$/, "")))
      RUNNING.getStore()?.warnings.raise("unreachable-process", { address: to });
    const conn = this.#outer.connect(this.#host.addressOf(to));
    this.#owners.set(conn, this);
    this.#addresses.set(conn, to);
    this.#listener.dialed(conn, to);
    return conn;
  }
  send(conn: ConnId, bytes: Uint8Array, start?: number, end?: number): void {
    const to = this.#addresses.get(conn);
    if (to !== undefined) this.#listener.sent(conn, to, bytes.subarray(start, end));
    this.#outer.send(conn, bytes, start, end);
  }
  queued(conn: ConnId): number {
    return this.#outer.queued(conn);
  }
  close(conn: ConnId, within?: Millis): void {
    this.#listener.closing(conn);
    this.#outer.close(conn, within);
  }
  pause(conn: ConnId): void {
    this.#outer.pause(conn);
  }
  resume(conn: ConnId): void {
    this.#outer.resume(conn);
  }
  /** A child that halts does not end the process. */
  halt(): void {}

  readonly append: () => never = noDisk;
  readonly reserve: () => never = noDisk;
  readonly sync: () => never = noDisk;
  readonly syncDirectory: () => never = noDisk;
  readonly readAt: () => never = noDisk;
  readonly list: () => never = noDisk;
  readonly rename: () => never = noDisk;
  readonly remove: () => never = noDisk;
  readonly truncate: () => never = noDisk;
}

function noDisk(): never {
  throw new Error("a client keeps nothing on a simulated disk");
}
