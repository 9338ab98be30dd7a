/**
 * The states of `queue`, `multiRegister` and `map` are plain values, on which callers' models rely. Each step copies
 * them, so a history with large states is checked with an equivalent model whose states share their memory.
 */
import type { Operation } from "../history.ts";
import type { Model } from "../model.ts";
import type { Value } from "../values.ts";
import { byUnit, sameValue } from "../values.ts";
import { CanonicalMap } from "./canonical-map.ts";
import type { MapInput } from "./map.ts";
import { map } from "./map.ts";
import type { MultiRegisterInput, RegisterAccess } from "./multi-register.ts";
import { multiRegister, runTxn } from "./multi-register.ts";
import type { QueueInput, QueueOutput } from "./queue.ts";
import { queue } from "./queue.ts";
import { SharedQueue } from "./shared-queue.ts";
import { withSharedText } from "./shared-text.ts";
import type { AnyModel } from "./table.ts";
import { willAllocate } from "../memory.ts";
import { isLong, shortTexts } from "./short-texts.ts";

/** Up to this many elements, registers or appends, a copy is cheap. */
const COPIED_MAX = 32;

/** Returns `model` itself if its states are small, or if it has a caller's own functions on states. */
export function forLargeStates(model: AnyModel, operations: readonly Operation[]): AnyModel {
  const hasLongValue = (): boolean => operations.some(({ input }) => isLong((input as { value?: Value }).value));
  if (isVariantOf(queue, model)) {
    willAllocate(32 * operations.length);
    const initial = (model as typeof queue).init();
    const backlog = initial.length + backlogOf(operations as Operation<QueueInput>[]);
    return backlog > COPIED_MAX || initial.some(isLong) || hasLongValue()
      ? withSharedQueue(model as typeof queue)
      : model;
  }
  if (isVariantOf(multiRegister, model) && model.init === multiRegister.init) {
    const names = new Set<RegisterAccess[1]>();
    const isLarge = operations.some(({ input }) =>
      (input as MultiRegisterInput).value.some(([, name, value]) => names.add(name).size > COPIED_MAX || isLong(value)),
    );
    return isLarge ? withSharedRegisters(model as typeof multiRegister) : model;
  }
  if (isVariantOf(map, model)) {
    const appends = operations.filter(({ input }) => (input as MapInput).f === "append");
    return appends.length > COPIED_MAX || (appends.length > 0 && hasLongValue())
      ? withSharedText(model as typeof map)
      : model;
  }
  return model;
}

/** As after `withInitial`. The methods of a class would be lost in a copy. */
function isVariantOf(builtIn: AnyModel, model: AnyModel): boolean {
  if (Object.getPrototypeOf(model) !== Object.prototype) return false;
  return model.step === builtIn.step && model.keyOf === builtIn.keyOf && model.describeState === builtIn.describeState;
}

/** An estimate of the longest that a queue gets. */
function backlogOf(operations: readonly Operation<QueueInput>[]): number {
  const lengths = new Map<QueueInput["key"], number>();
  let longest = 0;
  for (const { input, returned } of operations.toSorted((a, b) => a.called - b.called)) {
    if (returned === Infinity) continue;
    const length = Math.max(0, (lengths.get(input.key) ?? 0) + (input.f === "enqueue" ? 1 : -1));
    lengths.set(input.key, length);
    longest = Math.max(longest, length);
  }
  return longest;
}

function withSharedQueue(model: typeof queue): Model<SharedQueue, QueueInput, QueueOutput> {
  return {
    ...model,
    init: () => SharedQueue.of(model.init()),
    step(state, input, output) {
      if (input.f === "enqueue") return state.with(input.value);
      return output === undefined || sameValue(state.first, output) ? state.withoutFirst() : undefined;
    },
    keyOf: (state) => state,
    describeState: (state) => queue.describeState!(state.toArray()),
  };
}

function withSharedRegisters(
  model: typeof multiRegister,
): Model<CanonicalMap<Value>, MultiRegisterInput, readonly RegisterAccess[]> {
  return {
    ...model,
    init: () => CanonicalMap.empty<Value>(shortTexts()),
    step: (state, input, output) =>
      runTxn(state, input, output, (registers, name, value) => registers.with(name, value ?? undefined)),
    keyOf: (state) => state.id,
    describeState(state) {
      const names = state.keys().sort(byRegister);
      return multiRegister.describeState!(new Map(names.map((name) => [name, state.get(name) ?? null])));
    },
  };
}

/** Numbers sort by value. The other names begin with a quotation mark, which sorts before every number. */
function byRegister(a: string, b: string): number {
  return Number(a) - Number(b) || byUnit(a, b);
}
