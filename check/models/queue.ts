import type { Model } from "../model.ts";
import { partitionByKey } from "../model.ts";
import type { Value } from "../values.ts";
import { isRecord, sameValue, textOf } from "../values.ts";
import { keyComplaint, named } from "./calls.ts";

/** An operation of {@link queue}. `key` names the queue, if there are several. */
export type QueueInput = { readonly key?: string | number } & (
  | { readonly f: "enqueue"; readonly value: Value }
  | { readonly f: "dequeue" }
);
/** The element that a dequeue returned, or null if the queue was empty. */
export type QueueOutput = Value;

const SHOWN_MAX = 10;

/** A FIFO queue, initially empty. */
export const queue: Model<readonly Value[], QueueInput, QueueOutput> = {
  init: () => [],
  step(state, input, output) {
    if (input.f === "enqueue") return [...state, input.value];
    const [first = null] = state;
    if (output !== undefined && !sameValue(first, output)) return undefined;
    return state.length === 0 ? state : state.slice(1);
  },
  keyOf: textOf,
  isRead: ({ f }, output) => f === "dequeue" && output === null,
  partition: partitionByKey,
  describe(input, output) {
    if (input.f === "enqueue") return `${named(input)} ${textOf(input.value)}`;
    return `${named(input)} → ${output === undefined ? "?" : textOf(output)}`;
  },
  describeState(state) {
    if (state.length === 0) return "it is empty";
    const more = state.length > SHOWN_MAX ? ` and ${state.length - SHOWN_MAX} more` : "";
    return `it holds ${state.slice(0, SHOWN_MAX).map(textOf).join(", ")}${more}`;
  },
  complaint(input) {
    if (!isRecord(input)) return "its input is no object";
    const { f, value } = input;
    if (f !== "enqueue" && f !== "dequeue") return `a queue knows enqueue and dequeue, not ${textOf(f)}`;
    if (f === "enqueue" && (value === undefined || value === null)) return "an enqueue needs a value that is not null";
    return keyComplaint(input);
  },
};
