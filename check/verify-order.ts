/**
 * Checks linearizability against the order that the system itself claims, such as its zxids. That takes a sort and two
 * passes, cheap enough for every simulated run. It searches only where unanswered operations could explain the results.
 *
 * Apart from that search it shares only the model with `findOrder`, so the two can check each other: `npm run campaign
 * -- agreement` compares their verdicts on 100,000 random histories.
 */
import type { SearchLimits } from "./find-order.ts";
import { findOrder } from "./find-order.ts";
import type { History, Operation } from "./history.ts";
import { assertWellFormed, HistoryError } from "./history.ts";
import type { Model } from "./model.ts";
import type { Verdict, Violation } from "./verdict.ts";
import { describe, printable } from "./verdict.ts";
import { willAllocate } from "./memory.ts";

/** api/functions.ts describes it. */
export function verifyOrder<State, Input, Output>(
  history: History<Input, Output>,
  model: Model<State, Input, Output>,
  limits: SearchLimits = {},
): Verdict<Input, Output> {
  assertWellFormed(history);
  const { operations } = history;
  willAllocate(32 * operations.length);
  const order: Operation<Input, Output>[] = [];
  const unplaced: Operation<Input, Output>[] = [];
  for (const [index, operation] of operations.entries()) {
    if (operation.order !== undefined) order.push(operation);
    else if (operation.returned === Infinity) unplaced.push(operation);
    else throw new HistoryError(index, "it was answered, and the history does not say where it belongs (`order`)");
  }
  const isRead = ({ input, output }: Operation<Input, Output>): boolean => model.isRead?.(input, output) ?? false;
  order.sort((a, b) => a.order! - b.order! || Number(isRead(a)) - Number(isRead(b)) || a.called - b.called);
  const realTimeViolation = checkRealTime(order, model, isRead);
  if (realTimeViolation !== undefined) return realTimeViolation;
  const modelViolation = checkModel(order, model);
  if (modelViolation === undefined) return { kind: "linearizable", order };
  return unplaced.length === 0 ? modelViolation : findPlaces(order, unplaced, model, limits);
}

/**
 * Whether some of the operations without an `order` explain the others' results. That needs a search, in which each
 * claimed position serves as the operation's time.
 */
function findPlaces<State, Input, Output>(
  order: readonly Operation<Input, Output>[],
  unplaced: readonly Operation<Input, Output>[],
  model: Model<State, Input, Output>,
  limits: SearchLimits,
): Verdict<Input, Output> {
  willAllocate(256 * (order.length + unplaced.length));
  const originals = new Map<Operation<Input, Output>, Operation<Input, Output>>();
  for (const [place, operation] of order.entries()) {
    originals.set({ ...operation, called: place, returned: place }, operation);
  }
  for (const operation of unplaced) {
    const last = order.findLastIndex(({ returned }) => returned < operation.called);
    originals.set({ ...operation, called: last + 0.5 }, operation);
  }
  const verdict = findOrder({ operations: [...originals.keys()], pipelined: true }, model, limits);
  if (verdict.kind === "undecided") return verdict;
  if (verdict.kind === "linearizable") return { ...verdict, order: verdict.order.map((one) => originals.get(one)!) };
  const operation = originals.get(verdict.operation)!;
  const explanation = `The claimed order has no place for\n  ${describe(operation, model)}\nwhichever of those without an answer happened.`;
  return { kind: "violation", operation, explanation };
}

/** An operation that returned before another was called must precede it. */
function checkRealTime<State, Input, Output>(
  order: readonly Operation<Input, Output>[],
  model: Model<State, Input, Output>,
  isRead: (operation: Operation<Input, Output>) => boolean,
): Violation<Input, Output> | undefined {
  /** The latest call among the preceding operations. */
  let latest = order[0];
  let before = order[0];
  for (const operation of order) {
    if (operation.returned < latest!.called) {
      const [late, early] = [describe(latest!, model), describe(operation, model)];
      const explanation = `The claimed order has\n  ${late}\nbefore\n  ${early}\nwhich was answered before the other was called.`;
      return { kind: "violation", operation, explanation };
    }
    if (operation !== before && operation.order === before!.order && !isRead(operation)) {
      const both = `  ${describe(before!, model)}\n  ${describe(operation, model)}`;
      return { kind: "violation", operation, explanation: `Two operations claim place ${operation.order}:\n${both}` };
    }
    if (operation.called > latest!.called) latest = operation;
    before = operation;
  }
  return undefined;
}

function checkModel<State, Input, Output>(
  order: readonly Operation<Input, Output>[],
  model: Model<State, Input, Output>,
): Violation<Input, Output> | undefined {
  const parts = model.partition?.(order) ?? [{ name: "", operations: order }];
  for (const { operations, before = [] } of parts) {
    let state = model.init();
    for (const { input } of before) state = model.step(state, input, undefined) ?? state;
    for (const [index, operation] of operations.entries()) {
      const after = model.step(state, operation.input, operation.output);
      if (after === undefined) {
        const last = operations[index - 1];
        const lines = [`The claimed order has no place for\n  ${describe(operation, model)}`];
        if (last !== undefined) lines.push(`right after\n  ${describe(last, model)}`);
        if (model.describeState !== undefined) lines.push(printable(`when ${model.describeState(state)}.`));
        return { kind: "violation", operation, explanation: lines.join("\n") };
      }
      state = after;
    }
  }
  return undefined;
}
