/**
 * Counts the bytes of some writes that a server has taken and is not done with. A write has up to two holders: its
 * sender, until it is answered or committed, and a leader's log, until it is durable there. It counts until both have
 * released it. The owner of a budget takes no further write while the budget is full.
 */
import { REQUEST_WORK } from "../limits.ts";
import type { Request } from "./request.ts";

export class WriteBudget {
  readonly #max: number;
  bytes = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** The last write may exceed the maximum, so a write of any size gets its turn. */
  get isFull(): boolean {
    return this.bytes >= this.#max;
  }

  /** Counts `request`, whose frame has `size` bytes, until {@link releaseWrite}. */
  charge(request: Request, size: number): void {
    request.budget = this;
    request.budgetBytes = REQUEST_WORK + size;
    request.budgetHolders = 1;
    this.bytes += request.budgetBytes;
  }

  /** What {@link bytes} must be, if `requests` has all that still have a holder. */
  bytesOf(requests: Iterable<Request>): number {
    let sum = 0;
    for (const { budget, budgetBytes } of new Set(requests)) if (budget === this) sum += budgetBytes;
    return sum;
  }
}

/** Adds a holder. Like {@link releaseWrite}, it ignores a request that no budget counts. */
export function holdWrite(request: Request): void {
  request.budgetHolders++;
}

export function releaseWrite(request: Request): void {
  if (request.budget === undefined || --request.budgetHolders > 0) return;
  request.budget.bytes -= request.budgetBytes;
  request.budget = undefined;
}
