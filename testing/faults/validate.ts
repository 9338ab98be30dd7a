/** Validates the faults that a test or a saved run names. */
import * as v from "valibot";
import { FAULT_KINDS, faultSchema, scheduledFaultSchema } from "../../sim/faults/table.ts";
import type { Fault, ScheduledFault } from "../../sim/faults/table.ts";
import { count, exactly, text } from "../../sim/base/schema.ts";
import type { Schema } from "../../sim/base/schema.ts";
import type { PlannedFault } from "./faults.ts";

const FAULT_AT_CALL: Schema<ScheduledFault> = exactly({
  when: exactly({ process: text, nth: count, passes: text }),
  fault: faultSchema,
});
/** A scheduled fault, which may be `optional`. Its trigger may also be `passes`: the nth time that a process makes a given call. */
export const plannedFaultSchema: Schema<PlannedFault> = v.lazy((input): Schema<PlannedFault> => {
  const { when, optional } = Object(input);
  const schema = "passes" in Object(when) ? FAULT_AT_CALL : scheduledFaultSchema;
  if (typeof optional !== "boolean") return schema;
  return v.pipe(
    v.unknown(),
    v.transform((entry) => Object.fromEntries(Object.entries(Object(entry)).filter(([key]) => key !== "optional"))),
    schema,
    v.transform((entry) => ({ ...(entry as ScheduledFault), optional })),
  );
});

/** Throws a TypeError for an unknown kind or a missing duration. */
export function validateFault(fault: Fault): void {
  const example = FAULT_KINDS.find(({ kind }) => kind === fault?.kind)?.example;
  if (example === undefined)
    throw new TypeError(
      `unknown fault "${fault?.kind}"; the kinds are ${FAULT_KINDS.map(({ kind }) => kind).join(", ")}`,
    );
  const missing = ["lasts", "down"].find((key) => key in example && !(Reflect.get(fault, key) >= 0));
  if (missing !== undefined)
    throw new TypeError(`a ${fault.kind} fault needs ${missing} in milliseconds, as in ${JSON.stringify(example)}`);
}
