/** The model `map` with short keys for its states, so that an append does not read or copy the text before it. */
import type { Model } from "../model.ts";
import type { Value } from "../values.ts";
import { textOf } from "../values.ts";
import type { MapInput, MapOutput } from "./map.ts";
import { map } from "./map.ts";
import { willAllocate } from "../memory.ts";

const KEY_MAX = 128;

interface State {
  /** JavaScript engines concatenate strings without a copy, as long as nothing reads the result. */
  readonly value: Value;
  /** Equal exactly for equal values. For a text: the number of its beginning, a colon, and its rest. */
  readonly key: string;
  /** The numbers of the beginnings, from 1. All states of a part share them. */
  readonly beginnings: Map<string, number>;
}

export function withSharedText(model: typeof map): Model<State, MapInput, MapOutput> {
  return {
    ...model,
    init: () => stateOf(model.init(), new Map()),
    step(state, input, output) {
      // The comparison with an output copies the text.
      if (typeof output === "string") willAllocate(2 * output.length);
      const value = map.step(state.value, input, output);
      if (value === undefined) return undefined;
      if (input.f === "get") return state;
      const { key, beginnings } = state;
      if (input.f !== "append" || typeof state.value !== "string") return stateOf(value, beginnings);
      return { value, key: extend(key, String(input.value), beginnings), beginnings };
    },
    keyOf: ({ key }) => key,
    describeState: ({ value }) => map.describeState!(value),
  };
}

function stateOf(value: Value, beginnings: State["beginnings"]): State {
  const key = typeof value === "string" ? extend("0:", value, beginnings) : `=${textOf(value)}`;
  return { value, key, beginnings };
}

/** A key is replaced by a number whenever it is full, so the result does not depend on how the text was divided. */
function extend(key: string, text: string, beginnings: State["beginnings"]): string {
  willAllocate(4 * text.length);
  let head = key;
  let from = 0;
  while (head.length + text.length - from >= KEY_MAX) {
    const until = from + KEY_MAX - head.length;
    const full = head + text.slice(from, until);
    const number = beginnings.get(full) ?? beginnings.size + 1;
    beginnings.set(full, number);
    head = `${number}:`;
    from = until;
  }
  return head + text.slice(from);
}
