/**
 * Tracks the non-voters (such as observers) that ask for the leader during an election. Each gets this server's
 * proposed leader, and the result as soon as there is one. Java answers with the previous leader and lets the non-voter
 * ask again. That leader may be dead, and non-voters here repeat the votes that they hear (vote-relay.ts). Java's
 * non-voter also backs off to 60 s between its questions.
 */
import type { Millis } from "../../actor.ts";

/** Voters only answer a non-voter and never notify it, so it asks at least this often. */
export const QUERY_INTERVAL_MAX: Millis = 2000;
/** A non-voter whose round is ahead replies to every answer, so the answers are limited. */
const ANSWER_INTERVAL_MIN: Millis = 100;
/** Each connection of an observer without an id counts as another server. One that is forgotten asks again. */
const REMEMBERED_MAX = 1024;

export class NonVoterQueries {
  readonly #answeredAt: Map<number, Millis> = new Map();

  /** True if `id` is to be answered now. */
  admit(now: Millis, id: number): boolean {
    if (now - (this.#answeredAt.get(id) ?? -Infinity) < ANSWER_INTERVAL_MIN) return false;
    if (this.#answeredAt.size >= REMEMBERED_MAX) this.#answeredAt.clear();
    this.#answeredAt.set(id, now);
    return true;
  }

  takeWaiting(): number[] {
    const ids = [...this.#answeredAt.keys()];
    this.#answeredAt.clear();
    return ids;
  }
}
