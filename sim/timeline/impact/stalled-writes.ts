/** Tells a stall that is an outage from one that is only slow, by what became of the clients' writes. */
import type { Micros } from "../../base/time.ts";
import type { Strike } from "../../faults/fault-log.ts";
import type { Call } from "../../workload/history.ts";
import { isWrite } from "../../workload/history.ts";
import type { Outcome } from "./outcomes.ts";
import { hasFailed } from "./outcomes.ts";

export class StalledWrites {
  readonly #failed: readonly Outcome[];
  readonly #answered: readonly Call[];

  constructor(writes: readonly Outcome[], calls: readonly Call[], strikes: readonly Strike[]) {
    const isClientStopped = ({ client, due, ended }: Outcome): boolean =>
      strikes.some(
        ({ at, fault }) =>
          (fault.kind === "crash" || fault.kind === "pause") && fault.host === client && due <= at && at <= ended,
      );
    this.#failed = writes.filter((write) => hasFailed(write) && !isClientStopped(write));
    this.#answered = calls.filter(({ request, answered }) => isWrite(request) && answered !== Infinity);
  }

  /** A write that was waiting at the end of a stall got its answer. */
  haveOutlasted(until: Micros): boolean {
    return this.#answered.some(({ asked, answered }) => asked < until && answered >= until);
  }

  /** A write failed after `limit` in this period without a commit, and none from its beginning got an answer after it. */
  haveFailed(from: Micros, until: Micros, limit: Micros): boolean {
    if (until - from < limit) return false;
    if (!this.#failed.some(({ due, ended }) => ended <= until && ended - Math.max(from, due) >= limit)) return false;
    return !this.#answered.some(({ asked, answered }) => asked < from + limit && answered >= until);
  }
}
