import type { Model } from "../model.ts";
import { partitionByKey } from "../model.ts";
import type { Value } from "../values.ts";
import { isRecord, keyOfValue, sameValue, textOf } from "../values.ts";
import { keyComplaint, named } from "./calls.ts";

/** An operation of {@link map}. An `append` treats an absent value as empty text. */
export type MapInput = { readonly key: string | number } & (
  | { readonly f: "get" | "delete" }
  | { readonly f: "put"; readonly value: Value }
  | { readonly f: "append"; readonly value: string }
);
/** The value that a get returned, or null if the key was absent. */
export type MapOutput = Value;

/** A key-value store with get, put, append and delete. Each key is checked separately. */
export const map: Model<Value, MapInput, MapOutput> = {
  init: () => null,
  step(state, input, output) {
    switch (input.f) {
      case "get":
        // Many systems do not distinguish absent from empty.
        if (output === undefined || (state === null && output === "")) return state;
        return sameValue(state, output) ? state : undefined;
      case "put":
        return input.value;
      case "append":
        return `${typeof state === "string" ? state : state === null ? "" : textOf(state)}${input.value}`;
      case "delete":
        return null;
    }
  },
  keyOf: keyOfValue,
  isRead: ({ f }) => f === "get",
  partition: partitionByKey,
  describe(input, output) {
    if (input.f === "get") return `${named(input)} → ${output === undefined ? "?" : textOf(output)}`;
    return "value" in input ? `${named(input)} ${textOf(input.value)}` : named(input);
  },
  describeState: (state) => (state === null ? "it is absent" : `it holds ${textOf(state)}`),
  complaint(input) {
    if (!isRecord(input)) return "its input is no object";
    const { f, key, value } = input;
    if (f !== "get" && f !== "put" && f !== "append" && f !== "delete") {
      return `a map knows get, put, append and delete, not ${textOf(f)}`;
    }
    if (key === undefined) return `a ${f} needs a key`;
    if (f === "put" && value === undefined) return "a put needs a value";
    if (f === "append" && typeof value !== "string") return "an append needs a value that is text";
    return keyComplaint(input);
  },
};
