import type { Operation } from "./history.ts";
import { willAllocate } from "./memory.ts";

/**
 * A sequential specification, made of pure, synchronous functions. The next state depends on the state and the input
 * alone; the output is only checked. An output that means "refused" makes the operation a read.
 */
export interface Model<State, Input, Output> {
  /** The state before the first operation. */
  init(): State;
  /** The next state; undefined if `output` is impossible or the call would block. Undefined `output` matches any. */
  step(state: State, input: Input, output: Output | undefined): State | undefined;
  /** A Map key that is equal exactly for equal states. Default: the state itself. */
  keyOf?(state: State): unknown;
  /** Whether the operation, with this output, leaves the state unchanged. It prunes most of the search. */
  isRead?(input: Input, output: Output | undefined): boolean;
  /**
   * Splits the history into independent parts, each checked from `init()`. This is sound because linearizability is
   * local (Herlihy and Wing, 1990, section 3.3). Default: one part.
   */
  partition?(operations: readonly Operation<Input, Output>[]): readonly Part<Input, Output>[];
  /** Formats an operation for explanations. */
  describe?(input: Input, output: Output | undefined): string;
  /** Formats a state for explanations. */
  describeState?(state: State): string;
  /** Validates an operation read from a file: returns an error message, or undefined. */
  complaint?(input: unknown, output: unknown): string | undefined;
}

/** An independent part of a history, from {@link Model.partition}. */
export interface Part<Input, Output> {
  /** Its name in explanations; may be empty. */
  readonly name: string;
  /** The operations to check. */
  readonly operations: readonly Operation<Input, Output>[];
  /** Operations that finished earlier and set up the state. They are applied in order; another part checks them. */
  readonly before?: readonly Operation<Input, Output>[];
  /** @internal A state is a set of candidates, which any output may narrow. The search can then prune less. */
  readonly outputsNarrow?: boolean;
}

/** One part for each `key` of an input. */
export function partitionByKey<Input extends { readonly key?: string | number }, Output>(
  operations: readonly Operation<Input, Output>[],
): Part<Input, Output>[] {
  const parts = new Map<string | number | undefined, Operation<Input, Output>[]>();
  for (const operation of operations) {
    willAllocate(64);
    const { key } = operation.input;
    const part = parts.get(key);
    if (part === undefined) parts.set(key, [operation]);
    else part.push(operation);
  }
  willAllocate(128 * parts.size);
  return Array.from(parts, ([key, part]) => ({
    name: key === undefined ? "" : `key ${key}`,
    operations: part,
  }));
}
