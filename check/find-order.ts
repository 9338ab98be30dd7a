/** Checks linearizability by search. The model may split a history into independent parts, such as one for each key. */
import type { History, Operation } from "./history.ts";
import { assertWellFormed } from "./history.ts";
import type { Model, Part } from "./model.ts";
import { PartSearch } from "./part-search.ts";
import type { Verdict } from "./verdict.ts";
import { willAllocate } from "./memory.ts";

/** Limits of {@link findOrder}. */
export interface SearchLimits {
  /** Model steps before the verdict is `undecided`. A million take up to a second. Default: ten million. */
  readonly steps?: number;
}

const STEPS = 10_000_000;
/** The steps that each part gets first, so that one hard part cannot hide a violation in another. */
const STEPS_FIRST = 10_000;
const STEPS_GROWTH = 8;

/** api/functions.ts describes it. */
export function findOrder<State, Input, Output>(
  history: History<Input, Output>,
  model: Model<State, Input, Output>,
  limits: SearchLimits = {},
): Verdict<Input, Output> {
  const { steps = STEPS } = limits;
  assertWellFormed(history);
  const parts: readonly Part<Input, Output>[] = model.partition?.(history.operations) ?? [
    { name: "", operations: history.operations },
  ];
  const orders: Operation<Input, Output>[][] = [];
  let open: readonly (Part<Input, Output> | PartSearch<State, Input, Output>)[] = parts;
  let used = 0;
  for (let stepsPerPart = STEPS_FIRST; open.length > 0; stepsPerPart *= STEPS_GROWTH) {
    const unfinished: PartSearch<State, Input, Output>[] = [];
    for (const part of open) {
      if (used >= steps) return { kind: "undecided", steps: used };
      // A search takes kilobytes, and most end in their first round, so they are not all created at once.
      const search = part instanceof PartSearch ? part : new PartSearch(model, part);
      const before = search.steps;
      const found = search.run(Math.min(stepsPerPart, steps - used));
      used += search.steps - before;
      if (found === false) return search.violation();
      if (found === undefined) unfinished.push(search);
      else orders.push(search.order());
    }
    open = unfinished;
  }
  return { kind: "linearizable", order: merged(orders) };
}

/**
 * Merges the parts' orders. An operation takes effect at the latest call time up to it in its part's order. That lies
 * between its own call and return, and never decreases within a part.
 */
function merged<Input, Output>(orders: readonly (readonly Operation<Input, Output>[])[]): Operation<Input, Output>[] {
  const [only] = orders;
  if (orders.length === 1) return [...only!];
  const placed: { readonly operation: Operation<Input, Output>; readonly instant: number }[] = [];
  for (const order of orders) {
    let instant = -Infinity;
    for (const operation of order) {
      willAllocate(96);
      instant = Math.max(instant, operation.called);
      placed.push({ operation, instant });
    }
  }
  willAllocate(24 * placed.length);
  return placed.sort((a, b) => a.instant - b.instant).map(({ operation }) => operation);
}
