/**
 * Runs a diskless actor (a state machine driven by I/O events) in this process, on real TCP. As in the simulator, a
 * pause queues the actor's events and a crash drops them.
 */
import type { Actor, CloseCause, ConnId, Context, Millis } from "../core/actor.ts";
import { NetHost } from "../net/host/host.ts";
import type { Micros } from "../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../sim/base/time.ts";
import type { AnyHost } from "../sim/faults/fault-kind.ts";
import { monotonicMicros } from "./servers/messages.ts";

export class LocalHost implements AnyHost {
  readonly name: string;
  /** A stub, since the actor stores nothing. */
  readonly disk: AnyHost["disk"] = { copy: () => new Map(), replace: () => {} };
  readonly #boot: () => Actor;
  readonly #ready: Promise<void> | undefined;
  #host: NetHost | undefined;
  #pausable: Pausable | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** When its last pause ended, by {@link monotonicMicros}. */
  resumedAt: Micros = -Infinity;

  /** `boot` creates the actor at each start. Its first event waits for `ready`. */
  constructor(name: string, boot: () => Actor, ready?: Promise<void>) {
    this.name = name;
    this.#boot = boot;
    this.#ready = ready;
  }

  get running(): boolean {
    return this.#host !== undefined;
  }
  get paused(): boolean {
    return this.#pausable?.isPaused ?? false;
  }
  runs(actor: Actor): boolean {
    return this.#pausable?.actor === actor;
  }

  start(): void {
    clearTimeout(this.#timer);
    if (this.#host !== undefined) return;
    this.#pausable = new Pausable(this.#boot());
    const host = new NetHost(this.#pausable);
    this.#host = host;
    void host.halted.then(() => {
      if (this.#host === host) this.crash();
    });
    if (this.#ready === undefined) return host.start();
    void this.#ready.then(() => {
      if (this.#host === host) host.start();
    });
  }
  startLater(delay: Micros): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.start(), delay / MICROS_PER_MILLI);
  }
  run(event: (cx: Context) => void): void {
    const pausable = this.#pausable;
    this.#host?.run((cx) => pausable?.dispatch(cx, event));
  }

  /** Closes its sockets and delivers no further event. */
  crash(): void {
    clearTimeout(this.#timer);
    void this.#host?.kill();
    this.#host = undefined;
    this.#pausable = undefined;
  }
  requestStop(): void {
    this.#host?.requestStop();
  }

  /** Does nothing: only a server can be given another myid. */
  pose(): void {}
  pause(lasts: Micros): void {
    const pausable = this.#pausable;
    if (pausable === undefined) return;
    pausable.isPaused = true;
    if (lasts !== Infinity) setTimeout(() => this.#resume(pausable), lasts / MICROS_PER_MILLI).unref();
  }
  heal(): void {
    if (this.#pausable !== undefined) this.#resume(this.#pausable);
  }

  #resume(pausable: Pausable): void {
    if (!pausable.isPaused || pausable !== this.#pausable) return;
    pausable.isPaused = false;
    this.resumedAt = monotonicMicros();
    this.#host?.run((cx) => pausable.flush(cx));
  }
}

/** Wraps an actor, and queues its events while it is paused. */
class Pausable implements Actor {
  readonly actor: Actor;
  #queued: ((cx: Context) => void)[] = [];
  isPaused = false;

  constructor(actor: Actor) {
    this.actor = actor;
  }

  dispatch(cx: Context, event: (cx: Context) => void): void {
    if (this.isPaused) this.#queued.push(event);
    else event(cx);
  }
  flush(cx: Context): void {
    const queued = this.#queued;
    this.#queued = [];
    for (const event of queued) event(cx);
  }

  onStarted(cx: Context): void {
    this.dispatch(cx, (later) => this.actor.onStarted(later));
  }
  onAccepted(): void {}
  onConnected(cx: Context, conn: ConnId): void {
    this.dispatch(cx, (later) => this.actor.onConnected(later, conn));
  }
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    // The host reuses the buffer after this call.
    const kept = this.isPaused ? bytes.slice() : bytes;
    this.dispatch(cx, (later) => this.actor.onReceived(later, conn, kept));
  }
  onDrained(cx: Context, conn: ConnId): void {
    this.dispatch(cx, (later) => this.actor.onDrained(later, conn));
  }
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.dispatch(cx, (later) => this.actor.onClosed(later, conn, cause));
  }
  onDiskDone(): void {}
  onDeadline(cx: Context): void {
    if (!this.isPaused) this.actor.onDeadline(cx);
  }
  onStopRequested(cx: Context): void {
    this.dispatch(cx, (later) => this.actor.onStopRequested(later));
  }
  deadline(): Millis {
    return this.isPaused ? Infinity : this.actor.deadline();
  }
}
