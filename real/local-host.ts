/**
 * A host in this process, on real TCP, for actors that keep nothing on disk. What stops or ends a process is done to its
 * actor's events: they wait, or never come, as in the simulator.
 */
import type { Actor, CloseCause, ConnId, Context, Millis } from "../core/actor.ts";
import { NetHost } from "../net/host/host.ts";
import type { Micros } from "../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../sim/base/time.ts";
import type { AnyHost } from "../sim/faults/fault-kind.ts";
import { monotonicMicros } from "./servers/messages.ts";

export class LocalHost implements AnyHost {
  readonly name: string;
  /** It has none that anybody would miss. */
  readonly disk: AnyHost["disk"] = { copy: () => new Map(), replace: () => {} };
  readonly #boot: () => Actor;
  readonly #ready: Promise<void> | undefined;
  #host: NetHost | undefined;
  #standing: Standing | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** When it last went on after it stood still, by {@link monotonicMicros}. */
  resumedAt: Micros = -Infinity;

  /** `boot` gives the actor of each new process, whose first event waits for `ready`. */
  constructor(name: string, boot: () => Actor, ready?: Promise<void>) {
    this.name = name;
    this.#boot = boot;
    this.#ready = ready;
  }

  get running(): boolean {
    return this.#host !== undefined;
  }
  get paused(): boolean {
    return this.#standing?.isStill ?? false;
  }
  runs(actor: Actor): boolean {
    return this.#standing?.actor === actor;
  }

  start(): void {
    clearTimeout(this.#timer);
    if (this.#host !== undefined) return;
    this.#standing = new Standing(this.#boot());
    const host = new NetHost(this.#standing);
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
  /** An event of the caller's own. */
  run(event: (cx: Context) => void): void {
    const standing = this.#standing;
    this.#host?.run((cx) => standing?.happen(cx, event));
  }

  /** No further event, and its sockets are closed. */
  crash(): void {
    clearTimeout(this.#timer);
    void this.#host?.kill();
    this.#host = undefined;
    this.#standing = undefined;
  }
  requestStop(): void {
    this.#host?.requestStop();
  }

  /** Only servers have ids. */
  pose(): void {}
  pause(lasts: Micros): void {
    const standing = this.#standing;
    if (standing === undefined) return;
    standing.isStill = true;
    if (lasts !== Infinity) setTimeout(() => this.#resume(standing), lasts / MICROS_PER_MILLI).unref();
  }
  heal(): void {
    if (this.#standing !== undefined) this.#resume(this.#standing);
  }

  #resume(standing: Standing): void {
    if (!standing.isStill || standing !== this.#standing) return;
    standing.isStill = false;
    this.resumedAt = monotonicMicros();
    this.#host?.run((cx) => standing.catchUp(cx));
  }
}

/** An actor that can stand still. */
class Standing implements Actor {
  readonly actor: Actor;
  #late: ((cx: Context) => void)[] = [];
  isStill = false;

  constructor(actor: Actor) {
    this.actor = actor;
  }

  /** Now, or when it goes on. */
  happen(cx: Context, event: (cx: Context) => void): void {
    if (this.isStill) this.#late.push(event);
    else event(cx);
  }
  catchUp(cx: Context): void {
    const late = this.#late;
    this.#late = [];
    for (const event of late) event(cx);
  }

  onStarted(cx: Context): void {
    this.happen(cx, (then) => this.actor.onStarted(then));
  }
  onAccepted(): void {}
  onConnected(cx: Context, conn: ConnId): void {
    this.happen(cx, (then) => this.actor.onConnected(then, conn));
  }
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    // Lent for this call only.
    const kept = this.isStill ? bytes.slice() : bytes;
    this.happen(cx, (then) => this.actor.onReceived(then, conn, kept));
  }
  onDrained(cx: Context, conn: ConnId): void {
    this.happen(cx, (then) => this.actor.onDrained(then, conn));
  }
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.happen(cx, (then) => this.actor.onClosed(then, conn, cause));
  }
  onDiskDone(): void {}
  onDeadline(cx: Context): void {
    if (!this.isStill) this.actor.onDeadline(cx);
  }
  onStopRequested(cx: Context): void {
    this.happen(cx, (then) => this.actor.onStopRequested(then));
  }
  deadline(): Millis {
    return this.isStill ? Infinity : this.actor.deadline();
  }
}
