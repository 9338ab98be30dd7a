/**
 * Records what the runtime has delivered to one start of a process: its losses, and the event that began its current turn.
 * findings/explained.ts judges the error that ends the process by this record. Times are on the process's monotonic clock.
 */
import type { Millis } from "../../core/actor.ts";

export interface Loss {
  /** `connection`: to ZooKeeper. `peer`: a connection to another process. `lock`: anything that a recipe holds. */
  readonly kind: "connection" | "session" | "peer" | "lock";
  readonly at: Millis;
}

/** `message`: a reply, a watch event, or data from another process. */
export type Turn =
  | { readonly kind: "start" | "loss" | "message" | "event" }
  | { readonly kind: "timer"; readonly delay: Millis; readonly at: Millis; readonly isLimit: boolean };

/** The state of a process at one moment. */
export interface Situation {
  readonly turn: Turn;
  /** The losses after which the process has not resumed its work. */
  readonly losses: readonly Loss[];
  /** It has lost its connection to ZooKeeper, and has no new one. */
  readonly isDisconnected: boolean;
}

const MESSAGE: Turn = { kind: "message" };

export class Deliveries implements Situation {
  turn: Turn = { kind: "start" };
  losses: readonly Loss[] = [];
  isDisconnected = false;
  lastLoss: Loss | undefined;
  repliedAt: Millis = -Infinity;
  /** By the reason of each abort. Cleanup may take many turns before that reason ends the process. */
  readonly aborts: Map<unknown, Situation> = new Map();
  readonly #clock: { readonly now: Millis };

  constructor(clock: { readonly now: Millis }) {
    this.#clock = clock;
  }

  lost(kind: Loss["kind"]): void {
    // The connection of an expired session closes too.
    if (kind === "connection" && this.isDisconnected && this.lastLoss?.kind === "session") return;
    this.#resume(kind);
    this.lastLoss = { kind, at: this.#clock.now };
    this.losses = [...this.losses, this.lastLoss];
    this.isDisconnected ||= kind === "connection" || kind === "session";
    this.turn = { kind: "loss" };
  }
  connected(): void {
    this.isDisconnected = false;
  }
  /** Not for the reply to cleanup, which a `finally` block awaits while an error is on its way. */
  replied(): void {
    this.repliedAt = this.#clock.now;
    this.turn = MESSAGE;
    if (this.losses.length > 0) this.losses = this.losses.filter(({ kind }) => kind === "lock");
  }
  /** The process creates or sets a node. Releasing a lost lock takes other requests. */
  writes(): void {
    this.#resume("lock");
  }
  notified(): void {
    this.turn = { kind: "event" };
  }
  receivedFromPeer(): void {
    this.turn = MESSAGE;
    this.#resume("peer");
  }
  /** `isLimit`: the timer is known to be a time limit. Any other may be one too. */
  timerFired(delay: Millis, isLimit: boolean): void {
    this.turn = { kind: "timer", delay, at: this.#clock.now, isLimit };
  }
  aborted(reason: unknown): void {
    const { turn, losses, isDisconnected } = this;
    if (!this.aborts.has(reason)) this.aborts.set(reason, { turn, losses, isDisconnected });
  }

  #resume(after: Loss["kind"]): void {
    if (this.losses.length > 0) this.losses = this.losses.filter(({ kind }) => kind !== after);
  }
}
