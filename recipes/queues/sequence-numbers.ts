/**
 * Refuses offers once a queue has used up its sequence numbers, because names would repeat.
 *
 * No transaction can depend on a parent's counter. So a producer reads it, unless a number that it got recently shows that
 * the end is still far. An offer that gets a repeated name all the same is still taken once: see repeated-names.ts.
 */
import { mayRepeat, NUMBERS_LEFT_MIN, numbersLeft, SEQUENCE_MAX } from "../../core/client/counters.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { now, since } from "../base/instants.ts";
import type { Instant } from "../base/instants.ts";
import { perClient, shared } from "../base/per-client.ts";
import { existsCurrent } from "../base/plain-node.ts";
import { withKnownOutcome } from "../contention/receipts.ts";
import { remember } from "../late-writes/late-nodes.ts";

/** Far more than an ensemble does. A new queue's counter is then known to last for 35 minutes. */
const CREATES_PER_MILLISECOND = 1000;

/** By path: how many numbers were left, at some time after `at`. */
const sightingsOf = perClient<{ readonly left: number; readonly at: Instant }>();

export class SequenceNumbers {
  readonly #zk: ZooKeeper;
  readonly #path: string;

  constructor(zk: ZooKeeper, path: string) {
    this.#zk = zk;
    this.#path = path;
  }

  get mayBeUsedUp(): boolean {
    const seen = sightingsOf(this.#zk).get(this.#path);
    return seen === undefined || seen.left - CREATES_PER_MILLISECOND * since(seen.at) < NUMBERS_LEFT_MIN;
  }

  /** An element that was sent after `at` has got this number. */
  noteUsed(sequence: number, at: Instant): void {
    this.#note(mayRepeat(sequence) ? 0 : SEQUENCE_MAX - sequence - 1, at);
  }

  /** An element could not be created, because its name was taken. */
  noteTakenName(): void {
    this.#note(0, now());
  }

  /** Rejects with a RangeError if no number is left. A client that may not read the queue's node goes by its own offers. */
  async requireOne(): Promise<void> {
    await shared(this.#zk, `numbers ${this.#path}`, () => this.#read());
    if (sightingsOf(this.#zk).get(this.#path)?.left !== 0) return;
    throw new RangeError(
      `${this.#path} has used up its sequence numbers, so the element was not added. ` +
        "Offer to a queue with a new path, and let the consumers empty this one before they move there.",
    );
  }

  async #read(): Promise<void> {
    const at = now();
    try {
      const stat = await existsCurrent(this.#zk, this.#path);
      this.#note(stat === null ? SEQUENCE_MAX : numbersLeft(stat), at);
    } catch (error) {
      if (!isZooKeeperError(error, "NOAUTH")) throw withKnownOutcome(error);
    }
  }

  #note(left: number, at: Instant): void {
    remember(sightingsOf(this.#zk), this.#path, { left, at });
  }
}
