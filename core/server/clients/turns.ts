/**
 * Limits the work for client requests in one turn of the event loop, and shares it among the connections. Small and
 * large requests have separate budgets and queues, so a ping never waits for the large reads of other clients. Work is
 * counted in bytes: a request costs REQUEST_WORK, its own bytes and those of its reply. The bytes of lists and texts
 * cost more (workOf, TEXT_WORK). docs/internals/limits.md says what bounds each kind of work.
 */
import { RoundRobin } from "../../base/round-robin.ts";
import type { Limits } from "../../limits.ts";
import { REQUEST_WORK, TURN_WORK } from "../../limits.ts";
import { isSetWatches } from "../../pipeline/reads.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import type { ClientLink } from "./connection.ts";
import { Hold } from "./connection.ts";
import type { Audit } from "../../verify.ts";

export class Turns {
  readonly #small: RoundRobin<ClientLink>;
  readonly #large: RoundRobin<ClientLink>;
  readonly #smallMax: number;

  constructor(limits: Limits) {
    const budget = limits.turnWork;
    this.#small = new RoundRobin(budget);
    this.#large = new RoundRobin(budget);
    this.#smallMax = REQUEST_WORK + Math.max(100, budget / 32);
  }

  /** Any request may run now, so its work need not be estimated. */
  get hasRoom(): boolean {
    return !this.#small.isSpent && !this.#large.isSpent;
  }
  get hasWaiting(): boolean {
    return this.#small.hasWaiting || this.#large.hasWaiting;
  }

  /** Whether a request of about so much work may run now. If not, its connection is held until a later turn. */
  admit(link: ClientLink, work: number): boolean {
    const queue = this.#queueFor(work);
    if (!queue.isSpent) return true;
    link.holds |= Hold.turn;
    queue.wait(link);
    return false;
  }

  /** Once the large budget is spent, only small requests are admitted, so work is charged to the small budget. */
  spend(work: number): void {
    (this.#large.isSpent ? this.#small : this.#queueFor(work)).spend(work);
  }

  forget(link: ClientLink): void {
    this.#small.remove(link);
    this.#large.remove(link);
  }

  nextTurn(resume: (link: ClientLink) => void): void {
    this.#small.nextTurn(resume);
    this.#large.nextTurn(resume);
  }

  #queueFor(work: number): RoundRobin<ClientLink> {
    return work > this.#smallMax ? this.#large : this.#small;
  }

  verify(audit: Audit, links: ReadonlySet<ClientLink>): void {
    const waiting = new Set([...this.#small.waiting, ...this.#large.waiting]);
    for (const link of waiting) audit.holds(links.has(link), "a connection that waits for a turn is open");
    for (const link of links)
      audit.holds(
        link.phase === "closing" || !link.isHeldFor(Hold.turn) || waiting.has(link),
        "a connection that is held for a turn waits for one",
      );
  }
}

/** The work of a request without its reply. Each entry of a list costs far more than copying its bytes. */
export function workOf(type: number, size: number): number {
  const isWatches = isSetWatches(type);
  // A client that restores many watches sends requests of about 128 KiB. Each takes milliseconds, so one fills a turn.
  if (isWatches && size >= TURN_WORK / 16) return REQUEST_WORK + size * 16;
  const isList = isWatches || type === OpCode.multi || type === OpCode.multiRead;
  return REQUEST_WORK + size * (isList ? 8 : 1);
}
