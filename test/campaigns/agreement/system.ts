/**
 * Generates histories: a small system with one log, optionally with a planted bug, and clients that record their calls
 * and replies.
 */
import type { Prng } from "../../../core/base/prng.ts";
import type { Operation } from "../../../check/index.ts";
import type { Workload } from "./workloads.ts";

/** The bugs that can be planted. */
export const FAULTS = ["none", "lost write", "stale read", "written twice", "written late", "mixed up"] as const;
export type Fault = (typeof FAULTS)[number];

/** An operation, and the ids of the writes that its reply reflects, in log order. */
export interface Recorded extends Operation {
  readonly id: number;
  readonly seen: readonly number[] | undefined;
}

type Pending = {
  -readonly [Name in keyof Recorded]: Recorded[Name];
};

export interface Shape {
  readonly operations: number;
  readonly clients: number;
  /** One in this many operations is affected by the fault. */
  readonly faulty: number;
  /** One in this many operations gets no reply. */
  readonly silent: number;
}

export function run(workload: Workload, prng: Prng, fault: Fault, shape: Shape): Recorded[] {
  const system = new System(workload, prng, fault, shape.faulty);
  const recorded: Pending[] = [];
  /** Each client's pending operation; undefined if it is about to start one. */
  const waiting = Array.from({ length: shape.clients }, (): Pending | undefined => undefined);
  let now = 0;
  while (recorded.length < shape.operations || waiting.some((one) => one !== undefined)) {
    // Let some events share a timestamp.
    if (prng.chance(3, 4)) now++;
    system.catchUp();
    const client = prng.below(shape.clients);
    const pending = waiting[client];
    if (pending === undefined) {
      if (recorded.length === shape.operations) continue;
      const input = workload.draw(prng);
      const operation: Pending = {
        id: recorded.length,
        process: client,
        called: now,
        returned: Infinity,
        input,
        seen: undefined,
      };
      recorded.push(operation);
      if (prng.chance(1, shape.silent)) system.later(operation);
      else waiting[client] = operation;
    } else if (pending.seen === undefined) system.answer(pending);
    else {
      pending.returned = now;
      waiting[client] = undefined;
    }
  }
  return recorded;
}

class System {
  readonly #workload: Workload;
  readonly #prng: Prng;
  readonly #fault: Fault;
  readonly #faulty: number;
  /** The state after each write of the log, starting with the initial one. */
  readonly #states: unknown[];
  readonly #log: number[] = [];
  /** Operations that may still be applied, or never. */
  readonly #later: Pending[] = [];

  /** The previous reply, which "mixed up" gives to the wrong client. */
  #previousReply: unknown;

  constructor(workload: Workload, prng: Prng, fault: Fault, faulty: number) {
    this.#workload = workload;
    this.#prng = prng;
    this.#fault = fault;
    this.#faulty = faulty;
    this.#states = [workload.whole.init()];
  }

  answer(operation: Pending): void {
    const { whole } = this.#workload;
    const isFaulty = this.#fault !== "none" && this.#prng.chance(1, this.#faulty);
    // Only reads can be stale; a write always uses the current state.
    const isStale = isFaulty && this.#fault === "stale read" && whole.isRead!(operation.input, undefined);
    const newest = this.#log.length;
    const at = isStale ? this.#prng.below(newest + 1) : newest;
    const output = this.#workload.answer(this.#states[at], operation.input);
    const isRead = whole.isRead!(operation.input, output);
    operation.output = isFaulty && this.#fault === "mixed up" && output !== undefined ? this.#previousReply : output;
    this.#previousReply = output;
    operation.seen = this.#log.slice(0, at);
    if (isRead) return;
    const isLate = isFaulty && this.#fault === "written late";
    const isLost = isFaulty && this.#fault === "lost write";
    if (!isLate && !isLost) this.#write(operation);
    if (isLate || (isFaulty && this.#fault === "written twice")) this.#later.push(operation);
  }

  later(operation: Pending): void {
    this.#later.push(operation);
  }

  catchUp(): void {
    if (this.#later.length === 0 || !this.#prng.chance(1, 6)) return;
    const [operation] = this.#later.splice(this.#prng.below(this.#later.length), 1);
    if (this.#prng.chance(2, 3)) this.#write(operation!);
  }

  #write({ id, input }: Pending): void {
    const { whole } = this.#workload;
    const state = this.#states.at(-1);
    if (whole.isRead!(input, this.#workload.answer(state, input))) return;
    this.#states.push(whole.step(state, input, undefined));
    this.#log.push(id);
  }
}
