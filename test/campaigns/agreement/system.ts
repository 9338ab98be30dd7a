/** A small system with one log, and clients that write down what they asked and were told. It may be broken on purpose. */
import type { Prng } from "../../../core/base/prng.ts";
import type { Operation } from "../../../check/index.ts";
import type { Workload } from "./workloads.ts";

/** How systems go wrong. */
export const FAULTS = ["none", "lost write", "stale read", "written twice", "written late", "mixed up"] as const;
export type Fault = (typeof FAULTS)[number];

/** An operation, and the writes that the answer stood upon: numbers of operations, in the order of the log. */
export interface Told extends Operation {
  readonly id: number;
  readonly seen: readonly number[] | undefined;
}

type Asked = {
  -readonly [Name in keyof Told]: Told[Name];
};

export interface Shape {
  readonly operations: number;
  readonly clients: number;
  /** One in so many operations meets the fault. */
  readonly faulty: number;
  /** One in so many is never answered. */
  readonly silent: number;
}

export function run(workload: Workload, prng: Prng, fault: Fault, shape: Shape): Told[] {
  const system = new System(workload, prng, fault, shape.faulty);
  const told: Asked[] = [];
  /** What each client waits for; undefined if it is about to ask. */
  const waiting = Array.from({ length: shape.clients }, (): Asked | undefined => undefined);
  let now = 0;
  while (told.length < shape.operations || waiting.some((one) => one !== undefined)) {
    // Some things happen at the same instant.
    if (prng.chance(3, 4)) now++;
    system.catchUp();
    const client = prng.below(shape.clients);
    const asked = waiting[client];
    if (asked === undefined) {
      if (told.length === shape.operations) continue;
      const input = workload.draw(prng);
      const operation: Asked = {
        id: told.length,
        process: client,
        called: now,
        returned: Infinity,
        input,
        seen: undefined,
      };
      told.push(operation);
      if (prng.chance(1, shape.silent)) system.later(operation);
      else waiting[client] = operation;
    } else if (asked.seen === undefined) system.answer(asked);
    else {
      asked.returned = now;
      waiting[client] = undefined;
    }
  }
  return told;
}

class System {
  readonly #workload: Workload;
  readonly #prng: Prng;
  readonly #fault: Fault;
  readonly #faulty: number;
  /** After each write of the log, beginning with none. */
  readonly #states: unknown[];
  readonly #log: number[] = [];
  /** What may still be carried out, or never. */
  readonly #later: Asked[] = [];

  /** The last answer, for somebody else. */
  #stray: unknown;

  constructor(workload: Workload, prng: Prng, fault: Fault, faulty: number) {
    this.#workload = workload;
    this.#prng = prng;
    this.#fault = fault;
    this.#faulty = faulty;
    this.#states = [workload.whole.init()];
  }

  answer(operation: Asked): void {
    const { whole } = this.#workload;
    const goesWrong = this.#fault !== "none" && this.#prng.chance(1, this.#faulty);
    // Only reads are answered from the past; a write has to look at what is there.
    const isStale = goesWrong && this.#fault === "stale read" && whole.isRead!(operation.input, undefined);
    const newest = this.#log.length;
    const at = isStale ? this.#prng.below(newest + 1) : newest;
    const output = this.#workload.answer(this.#states[at], operation.input);
    const isRead = whole.isRead!(operation.input, output);
    operation.output = goesWrong && this.#fault === "mixed up" && output !== undefined ? this.#stray : output;
    this.#stray = output;
    operation.seen = this.#log.slice(0, at);
    if (isRead) return;
    const isLate = goesWrong && this.#fault === "written late";
    const isLost = goesWrong && this.#fault === "lost write";
    if (!isLate && !isLost) this.#write(operation);
    if (isLate || (goesWrong && this.#fault === "written twice")) this.#later.push(operation);
  }

  later(operation: Asked): void {
    this.#later.push(operation);
  }

  catchUp(): void {
    if (this.#later.length === 0 || !this.#prng.chance(1, 6)) return;
    const [operation] = this.#later.splice(this.#prng.below(this.#later.length), 1);
    if (this.#prng.chance(2, 3)) this.#write(operation!);
  }

  #write({ id, input }: Asked): void {
    const { whole } = this.#workload;
    const state = this.#states.at(-1);
    if (whole.isRead!(input, this.#workload.answer(state, input))) return;
    this.#states.push(whole.step(state, input, undefined));
    this.#log.push(id);
  }
}
