/**
 * When the client tries the next server. It fails over without delay, for as long as servers are down. A server that is
 * up and does not serve is electing a leader or overloaded, so from then on attempts wait for a random delay, which
 * grows until a connection lasts. Only such a connection allows another failover without delay.
 */
import type { Millis } from "../actor.ts";
import type { Prng } from "../base/prng.ts";

/** The longest first delay. It is about the time of an election. */
const FIRST_MAX: Millis = 100;

/** The key of an option with which a client delays every attempt, as saved runs of formats 1 to 4 expect. */
export const DELAYS_FAILOVER: unique symbol = Symbol.for("vivarium.delaysFailover");

/** `lost`: an established connection. `down`: the attempt reached no server. `rejected`: the server closed it. */
export type Failure = "lost" | "down" | "rejected" | "other";

export class Backoff {
  readonly #prng: Prng;
  readonly #max: Millis;
  readonly #isEager: boolean;
  /** The next wait is below this. */
  #below: Millis = FIRST_MAX;
  #steadyAt: Millis = Infinity;
  #mayFailOver = true;
  /** How many more attempts may start without delay. */
  #immediateLeft: number;
  #isImmediate = false;

  /** `servers`: how many the client knows. Unless `isEager`, every attempt but the first is delayed. */
  constructor(prng: Prng, max: Millis, servers: number, isEager: boolean) {
    this.#prng = prng;
    this.#max = Math.max(max, 1);
    this.#isEager = isEager;
    this.#immediateLeft = servers - 1;
  }

  /** Whether the current attempt followed a failure without delay. */
  get isImmediate(): boolean {
    return this.#isImmediate;
  }

  connected(now: Millis): void {
    this.#steadyAt = now + this.#max;
  }

  /** Called when a connection or an attempt has failed. Returns the time of the next attempt. */
  next(now: Millis, failure: Failure, servers: number): Millis {
    if (now >= this.#steadyAt) {
      this.#below = FIRST_MAX;
      this.#mayFailOver = true;
    }
    this.#steadyAt = Infinity;
    if (failure === "lost" && this.#mayFailOver) {
      this.#mayFailOver = false;
      // Not the same server: it closes the connection when another client resumes the session there.
      this.#immediateLeft = servers - 1;
    } else if (failure !== "down") this.#immediateLeft = 0;
    this.#isImmediate = this.#isEager && this.#immediateLeft > 0;
    if (this.#isImmediate) {
      this.#immediateLeft--;
      return now;
    }
    const wait = this.#prng.below(Math.min(this.#below, this.#max));
    this.#below = Math.min(2 * this.#below, this.#max);
    return now + wait;
  }
}
