import type { Model } from "../model.ts";
import { partitionByKey } from "../model.ts";
import type { Value } from "../values.ts";
import { isRecord, keyOfValue, sameValue, textOf } from "../values.ts";
import { keyComplaint, named } from "./calls.ts";

/** An operation of {@link register}. `key` names the register, if there are several. A cas has `[from, to]`. */
export type RegisterInput = { readonly key?: string | number } & (
  | { readonly f: "read" }
  | { readonly f: "write"; readonly value: Value }
  | { readonly f: "cas"; readonly value: readonly [Value, Value] }
);
/** The value that a read returned, or whether a cas succeeded. */
export type RegisterOutput = Value;

/** Jepsen's register and cas-register: read, write and compare-and-set on a value that is initially null. */
export const register: Model<Value, RegisterInput, RegisterOutput> = {
  init: () => null,
  step(state, input, output) {
    switch (input.f) {
      case "read":
        return output === undefined || sameValue(state, output) ? state : undefined;
      case "write":
        return input.value;
      case "cas": {
        const [from, to] = input.value;
        const found = sameValue(state, from);
        if (output !== undefined && output !== found) return undefined;
        return found ? to : state;
      }
    }
  },
  keyOf: keyOfValue,
  isRead: ({ f }, output) => f === "read" || (f === "cas" && output === false),
  partition: partitionByKey,
  describe(input, output) {
    const name = named(input);
    if (input.f === "read") return `${name} → ${output === undefined ? "?" : textOf(output)}`;
    if (input.f === "write") return `${name} ${textOf(input.value)}`;
    return `${name} ${input.value.map(textOf).join(" to ")}${output === false ? ", refused" : ""}`;
  },
  describeState: (state) => `it holds ${textOf(state)}`,
  complaint(input, output) {
    if (!isRecord(input)) return "its input is no object";
    const { f, value } = input;
    if (f !== "read" && f !== "write" && f !== "cas") return `a register knows read, write and cas, not ${textOf(f)}`;
    if (f === "write" && value === undefined) return "a write needs a value";
    if (f === "cas" && !(Array.isArray(value) && value.length === 2)) return "a cas needs a value [from, to]";
    if (f === "cas" && output !== undefined && typeof output !== "boolean") return "a cas answers true or false";
    return keyComplaint(input);
  },
};
