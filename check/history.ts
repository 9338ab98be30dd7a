/** A history of calls and their results: the input of the linearizability checkers `findOrder` and `verifyOrder`. */
import { willAllocate } from "./memory.ts";

/** Names one sequential client. */
export type Process = number | string;

/** One call and its result. */
export interface Operation<Input = unknown, Output = unknown> {
  /** The client that called it. */
  readonly process: Process;
  /** When it was called, in any unit. Only the order of times matters. */
  readonly called: number;
  /** When it returned. `Infinity` if it never did: it then took effect at most once, at any time after `called`. */
  readonly returned: number;
  /** The request, in the model's form. */
  readonly input: Input;
  /** The result. Undefined is not checked. */
  readonly output?: Output | undefined;
  /** Its position in the order that the system claims, such as a zxid. Only {@link verifyOrder} reads it. */
  readonly order?: number | undefined;
}

/** The operations that clients performed on a system. */
export interface History<Input = unknown, Output = unknown> {
  /** In any order. */
  readonly operations: readonly Operation<Input, Output>[];
  /** Allows one process's operations to overlap, and then to take effect in any order. Otherwise that is an error. */
  readonly pipelined?: boolean | undefined;
}

/** The history is malformed, so it cannot be checked. */
export class HistoryError extends Error {
  override readonly name = "HistoryError";
  /** The index of the malformed operation. */
  readonly index: number;
  /** The message without the index. */
  readonly complaint: string;

  constructor(index: number, complaint: string) {
    super(`operation ${index}: ${complaint}`);
    this.index = index;
    this.complaint = complaint;
  }
}

/** @throws {HistoryError} at the first malformed operation. */
export function assertWellFormed({ operations, pipelined = false }: History): void {
  let sorted = true;
  let latest = -Infinity;
  for (const [index, { called, returned, output }] of operations.entries()) {
    if (!Number.isFinite(called)) throw new HistoryError(index, `its call time ${called} is not a finite number`);
    // Written so that NaN fails, too.
    if (!(returned >= called)) throw new HistoryError(index, `it was called at ${called} and returned at ${returned}`);
    // An unanswered operation must have no output: the search relies on that.
    if (returned === Infinity && output !== undefined) {
      throw new HistoryError(index, "it has an answer, and the history does not say when that came (`returned`)");
    }
    sorted &&= called >= latest;
    latest = called;
  }
  if (pipelined) return;
  willAllocate(32 * operations.length);
  const indices = [...operations.keys()];
  if (!sorted) indices.sort((a, b) => operations[a]!.called - operations[b]!.called);
  const answered = new Map<Process, number>();
  for (const index of indices) {
    const { process, called, returned } = operations[index]!;
    willAllocate(64);
    const before = answered.get(process);
    if (before !== undefined && called < before) {
      const complaint = `process ${process} called at ${called}, while it waited for an answer that came at ${before}`;
      throw new HistoryError(index, `${complaint}; a history in which that is right says that it is "pipelined"`);
    }
    // A process may continue after an operation that got no reply.
    if (returned !== Infinity) answered.set(process, returned);
  }
}
