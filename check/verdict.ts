import type { Operation } from "./history.ts";
import type { Model } from "./model.ts";
import { textOf } from "./values.ts";

/** A checker's result. Switch on `kind`. */
export type Verdict<Input = unknown, Output = unknown> =
  | Linearizable<Input, Output>
  | Violation<Input, Output>
  | Undecided;

/** The history is linearizable. */
export interface Linearizable<Input = unknown, Output = unknown> {
  readonly kind: "linearizable";
  /** One valid order. An operation that it omits need not have taken effect. */
  readonly order: readonly Operation<Input, Output>[];
}

/** The history is not linearizable. */
export interface Violation<Input = unknown, Output = unknown> {
  readonly kind: "violation";
  /** The operation that cannot be placed. */
  readonly operation: Operation<Input, Output>;
  /** Why, as several lines of text without a final newline. */
  readonly explanation: string;
  /** From {@link findOrder}: the longest valid order found for the operation's part. */
  readonly prefix?: readonly Operation<Input, Output>[];
  /** From {@link findOrder}: the unplaced operations that are concurrent with it. */
  readonly concurrent?: readonly Operation<Input, Output>[];
}

/** The search reached a limit without a result. Raise {@link SearchLimits.steps}, unless it is `outOfMemory`. */
export interface Undecided {
  readonly kind: "undecided";
  /** The number of model steps taken. */
  readonly steps: number;
  /** The check ended because it would have filled the memory. A larger heap lets it go on. */
  readonly outOfMemory?: true;
}

/** Formats an operation as one line: process, input, output and times. */
export function describe<State, Input, Output>(
  operation: Operation<Input, Output>,
  model: Model<State, Input, Output>,
): string {
  const { process, called, returned } = operation;
  const what = summarize(operation, model);
  const until = returned === Infinity ? "no answer" : `answered at ${returned}`;
  return printable(`process ${process}: ${what} (called at ${called}, ${until})`);
}

/** As in core/base/printable.ts, which the checker may not import. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\u2028\u2029]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

export function summarize<State, Input, Output>(
  { input, output }: Operation<Input, Output>,
  model: Model<State, Input, Output>,
): string {
  return model.describe?.(input, output) ?? `${textOf(input)}${output === undefined ? "" : ` → ${textOf(output)}`}`;
}
