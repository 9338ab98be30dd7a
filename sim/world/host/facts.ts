/**
 * Passes the protocol events that each host reports, called facts, to listeners such as the checkers. Three names
 * differ from Zab's: `promised` and `adopted` mean that acceptedEpoch and currentEpoch are durable, and `activated`
 * that a configuration took effect.
 */
import type { DiskOutcome, Facts, Millis, RoleName, SyncMode } from "../../../core/actor.ts";
import type { DiskRequest } from "../disk/disk.ts";
import type { Exit } from "./types.ts";

export const FACT_NAMES = [
  "logged",
  "durable",
  "applied",
  "sessionOpened",
  "sessionClosed",
  "recovered",
  "role",
  "elected",
  "promised",
  "adopted",
  "established",
  "synced",
  "proposed",
  "acknowledged",
  "committed",
  "activated",
] as const;
/** The name of a protocol event: a method of `Facts`. */
export type FactName = (typeof FACT_NAMES)[number];

/** The values of `role` facts: the election's states, and one for a read-only server. */
export const ROLE_CODES = { looking: 0, following: 1, leading: 2, observing: 3, readonly: 4 } as const;
/** The values of `synced` facts: the packet types. */
export const SYNC_CODES = { diff: 13, trunc: 14, snap: 15 } as const;

/** Observes protocol events as they happen. It runs inside an actor's handler, so it must only read. */
export interface HostListener {
  /** The facts that it needs; all if absent. */
  readonly hears?: readonly FactName[];
  /** `a` and `b` are the fact's arguments in order; 0 where there is none. */
  fact(host: string, name: FactName, a: number | bigint, b: number): void;
  /** A host wrote a log line. */
  log?(host: string, level: string, message: string, fields: Readonly<Record<string, unknown>> | undefined): void;
  /** An operation has taken effect on a host's disk, or failed; the actor does not know yet. */
  did?(host: string, request: DiskRequest, outcome: DiskOutcome): void;
  /** A host's actor ended. `power`: by a power loss, which can lose unsynced writes. */
  ended?(host: string, power: boolean, exit: Exit): void;
}

/** A simulation's listeners, sorted by what they listen to. Each list keeps the order in which they were added. */
export class Listeners {
  readonly all: HostListener[] = [];
  readonly ofLogs: HostListener[] = [];
  readonly ofDisks: HostListener[] = [];
  readonly ofFact = Object.fromEntries(FACT_NAMES.map((name) => [name, [] as HostListener[]])) as Record<
    FactName,
    HostListener[]
  >;

  constructor(listeners: readonly HostListener[] = []) {
    for (const listener of listeners) this.add(listener);
  }

  add(listener: HostListener): void {
    this.all.push(listener);
    if (listener.log !== undefined) this.ofLogs.push(listener);
    if (listener.did !== undefined) this.ofDisks.push(listener);
    for (const name of listener.hears ?? FACT_NAMES) this.ofFact[name].push(listener);
  }
}

export class HostFacts implements Facts {
  txnsLogged = 0;
  readonly #host: string;
  readonly #listeners: Listeners;

  constructor(host: string, listeners: Listeners) {
    this.#host = host;
    this.#listeners = listeners;
  }

  log(level: "debug" | "info" | "warn" | "error", message: string, fields?: Readonly<Record<string, unknown>>): void {
    for (const listener of this.#listeners.ofLogs) listener.log!(this.#host, level, message, fields);
  }
  logged(zxid: number): void {
    this.txnsLogged++;
    this.#emit("logged", zxid, 0);
  }
  durable(zxid: number): void {
    this.#emit("durable", zxid, 0);
  }
  applied(zxid: number, digest: number): void {
    this.#emit("applied", zxid, digest);
  }
  sessionOpened(session: bigint, timeout: Millis): void {
    this.#emit("sessionOpened", session, timeout);
  }
  sessionClosed(session: bigint): void {
    this.#emit("sessionClosed", session, 0);
  }
  recovered(zxid: number, digest: number): void {
    this.#emit("recovered", zxid, digest);
  }
  role(role: RoleName, epoch: number): void {
    this.#emit("role", ROLE_CODES[role], epoch);
  }
  elected(leader: number, epoch: number): void {
    this.#emit("elected", leader, epoch);
  }
  promised(epoch: number): void {
    this.#emit("promised", epoch, 0);
  }
  adopted(epoch: number): void {
    this.#emit("adopted", epoch, 0);
  }
  established(epoch: number, zxid: number): void {
    this.#emit("established", epoch, zxid);
  }
  synced(how: SyncMode, zxid: number): void {
    this.#emit("synced", SYNC_CODES[how], zxid);
  }
  proposed(zxid: number): void {
    this.#emit("proposed", zxid, 0);
  }
  acknowledged(zxid: number): void {
    this.#emit("acknowledged", zxid, 0);
  }
  committed(zxid: number): void {
    this.#emit("committed", zxid, 0);
  }
  activated(version: number): void {
    this.#emit("activated", version, 0);
  }

  #emit(name: FactName, a: number | bigint, b: number): void {
    for (const listener of this.#listeners.ofFact[name]) listener.fact(this.#host, name, a, b);
  }
}
