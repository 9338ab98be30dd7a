/** What a system is supposed to do, one operation after the other. */
import type { Operation } from "./history.ts";

/**
 * A sequential specification. All of it is pure. What state follows is decided by the state and the input alone: an
 * output is right or wrong, it does not change what happens (one that says "refused, nothing was done" makes the operation
 * a read).
 */
export interface Model<State, Input, Output> {
  /** The state before the first operation. */
  init(): State;
  /**
   * The state after `input` was carried out in `state`, or undefined if the answer could not have been `output`. Where
   * `output` is undefined, every answer could. It is also undefined for an operation that would block in `state`.
   */
  step(state: State, input: Input, output: Output | undefined): State | undefined;
  /** Equal for equal states and for no others, as the keys of a Map are compared. Left out: the state itself is. */
  keyOf?(state: State): unknown;
  /** Whether the operation, having had this answer, left the state as it was. It spares the search most of its work. */
  isRead?(input: Input, output: Output | undefined): boolean;
  /**
   * Parts that have nothing to do with each other. Each begins with `init()` and is judged by itself, which is sound
   * because linearizability is local (Herlihy and Wing, 1990, section 3.3). Left out: everything is one part.
   */
  partition?(operations: readonly Operation<Input, Output>[]): readonly Part<Input, Output>[];
  /** The operation in words. */
  describe?(input: Input, output: Output | undefined): string;
  describeState?(state: State): string;
  /** What is wrong with an operation that was read from a file and may be anything. */
  complaint?(input: unknown, output: unknown): string | undefined;
}

export interface Part<Input, Output> {
  /** For people; empty when there is nothing to tell apart. */
  readonly name: string;
  readonly operations: readonly Operation<Input, Output>[];
  /**
   * What had been done before any of them was called. It is carried out first, in this order, whatever it answered: some
   * other part judges that.
   */
  readonly before?: readonly Operation<Input, Output>[];
}

/** One part for each `key` of an input. */
export function partitionByKey<Input extends { readonly key?: string | number }, Output>(
  operations: readonly Operation<Input, Output>[],
): Part<Input, Output>[] {
  const parts = new Map<string | number | undefined, Operation<Input, Output>[]>();
  for (const operation of operations) {
    const { key } = operation.input;
    const part = parts.get(key);
    if (part === undefined) parts.set(key, [operation]);
    else part.push(operation);
  }
  return Array.from(parts, ([key, part]) => ({
    name: key === undefined ? "" : `key ${key}`,
    operations: part,
  }));
}
