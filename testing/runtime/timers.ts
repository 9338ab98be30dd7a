/** The pending timers of one simulated process, and what the kit's checks need to know about those that have ended. */
import type { Millis } from "../../core/actor.ts";
import type { Deliveries } from "./deliveries.ts";
import type { Origin } from "./origin.ts";

/** The longest timer that only polls, as `world.until` does. */
export const POLL_MAX: Millis = 5;

export interface Timer {
  readonly delay: Millis;
  ref: boolean;
  /** The code under test, and not Node, has called `unref`. Such a timer may hold a service's background work. */
  isBackground?: boolean;
  readonly id: number;
  readonly callback: () => void;
  /** Milliseconds between one call and the next; undefined: once. */
  readonly every: Millis | undefined;
  at: Millis;
  /** Where the code under test has set it. The kit's own timers have none. */
  readonly origin: Origin | undefined;
  hasFired?: boolean;
  /** It was set for a `Promise.race`, most likely as its timeout. */
  isRaced?: boolean;
}

export class Timers implements Iterable<Timer> {
  /** When a timer last fired that kept the process running and was no mere poll. */
  wokeAt: Millis = -Infinity;
  /** The longest delay of a timer that has fired or was cleared. */
  longestEnded: Millis = 0;
  readonly #pending: Map<number, Timer> = new Map();
  readonly #clock: { readonly now: Millis };
  readonly #deliveries: Deliveries;
  #lastId = 0;

  /** `clock` is the monotonic clock of the process. */
  constructor(clock: { readonly now: Millis }, deliveries: Deliveries) {
    this.#deliveries = deliveries;
    this.#clock = clock;
  }

  [Symbol.iterator](): Iterator<Timer> {
    return this.#pending.values();
  }
  get wereUsed(): boolean {
    return this.#lastId > 0;
  }
  get deadline(): Millis {
    let next = Infinity;
    for (const { at } of this.#pending.values()) next = Math.min(next, at);
    return next;
  }

  /** Returns the timer's id, from 1. Use `ProcessActor.setTimer`, which also tells the host of the new deadline. */
  add(callback: () => void, delay: Millis, every: Millis | undefined, origin: Origin | undefined): number {
    const id = ++this.#lastId;
    this.#pending.set(id, { id, callback, every, delay, ref: true, at: this.#clock.now + delay, origin });
    return id;
  }
  ref(id: number, ref: boolean, isBackground: boolean = false): void {
    const timer = this.#pending.get(id);
    if (timer === undefined) return;
    timer.ref = ref;
    timer.isBackground = isBackground;
  }
  clear(id: number): void {
    this.longestEnded = Math.max(this.longestEnded, this.#pending.get(id)?.delay ?? 0);
    this.#pending.delete(id);
  }
  dispose(): void {
    this.#pending.clear();
  }
  /** The code under test races promises, so the one-time timers that it has just set may be left to lose. */
  noteRace(): void {
    for (const timer of this.#pending.values())
      if (timer.every === undefined && timer.at === this.#clock.now + timer.delay) timer.isRaced = true;
  }

  /** The timers that are due, in Node's order: by due time, then by creation. The caller must `fire` each. */
  takeDue(now: Millis): Timer[] {
    const due = [...this.#pending.values()].filter(({ at }) => at <= now).sort((a, b) => a.at - b.at || a.id - b.id);
    for (const timer of due) timer.at = timer.every === undefined ? Infinity : now + timer.every;
    return due;
  }
  fire(timer: Timer): void {
    // The callback before may have cleared it.
    if (!this.#pending.has(timer.id)) return;
    if (timer.every === undefined) this.#pending.delete(timer.id);
    timer.hasFired = true;
    this.longestEnded = Math.max(this.longestEnded, timer.delay);
    if (timer.ref && timer.delay > POLL_MAX) this.wokeAt = this.#clock.now;
    // A shorter timer only defers the work of the turn that set it.
    if (timer.delay > POLL_MAX) this.#deliveries.timerFired(timer.delay, timer.isRaced === true);
    timer.callback();
  }
}

/** A timer of more than a week is taken to only keep its process running. */
export const KEEP_ALIVE: Millis = 8 * 86_400_000;
