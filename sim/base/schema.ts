/** Schemas for the values in scenario files. Their errors say where a value is wrong, and what is expected. */
import * as v from "valibot";
import type { GenericSchema } from "valibot";
import type { Millis } from "../../core/actor.ts";
import { plural } from "./text.ts";
import { printable } from "../../core/base/printable.ts";

export type Schema<T> = GenericSchema<unknown, T>;

export const FOREVER = "forever";

const number = v.number("expected a number of milliseconds");
const bounded = v.finite<number, string>("expected a finite number of milliseconds");
export const millis: Schema<Millis> = v.pipe(number, v.minValue(0, "expected a duration of 0 ms or more"), bounded);
export const instant: Schema<Millis> = v.pipe(number, v.minValue(0, "expected a time that is not before 0"), bounded);
/** A number of `unit`, or "forever", since JSON has no Infinity. */
export function orForever(finite: Schema<number>, unit: string): Schema<number> {
  const forever = v.pipe(
    v.literal(FOREVER),
    v.transform(() => Infinity),
  );
  return v.union([finite, forever], `expected ${unit}, 0 or more, or "${FOREVER}"`);
}
export const lasting: Schema<Millis> = orForever(millis, "milliseconds");
export const whole: Schema<number> = v.pipe(
  v.number("expected a whole number"),
  v.safeInteger("expected a whole number"),
);
export const natural: Schema<number> = atLeast(whole, 0);
export const count: Schema<number> = atLeast(whole, 1);
const BITS_32 = "expected a number of 32 bits";
/** A jute int. */
export const int32: Schema<number> = v.pipe(whole, v.minValue(-(2 ** 31), BITS_32), v.maxValue(2 ** 31 - 1, BITS_32));
export function atLeast(schema: Schema<number>, least: number): Schema<number> {
  return v.pipe(schema, v.minValue(least, `expected ${least} or more`));
}
export function atMost(schema: Schema<number>, most: number): Schema<number> {
  return v.pipe(schema, v.maxValue(most, `expected ${most} or less`));
}
export const text: Schema<string> = v.string("expected text");
export const flag: Schema<boolean> = v.boolean("expected true or false");

export function oneOf<const T extends readonly string[]>(names: T): Schema<T[number]> {
  return v.picklist(names, `expected one of ${names.join(", ")}`);
}

/** An object with these keys and no others. The error for an unknown key lists the known ones. */
export function exactly<const Entries extends v.ObjectEntries>(
  entries: Entries,
): v.StrictObjectSchema<Entries, v.ErrorMessage<v.StrictObjectIssue>> {
  const names = Object.keys(entries).join(", ");
  const schema = v.strictObject(entries, ({ expected }) => {
    if (expected === "never") return `there is no such key; there are ${names}`;
    return expected === "Object" ? `expected { … } with ${names}` : "is missing";
  });
  return {
    ...schema,
    // valibot would accept an empty array as an object.
    "~run"(dataset, config) {
      return schema["~run"].call(this, Array.isArray(dataset.value) ? { value: undefined } : dataset, config);
    },
  };
}

/** Validates with the schema that `choose` picks, for a precise error. The JSON Schema lists `forms` instead. */
export function chosenFrom<T>(forms: readonly Schema<unknown>[], choose: (input: unknown) => Schema<T>): Schema<T> {
  return Object.assign(v.lazy(choose), { forms });
}

/** Parses `input`, or throws the error that `refuse` makes of the first few problems. */
export function read<T>(schema: Schema<T>, input: unknown, refuse: (problems: string) => Error): T {
  const result = v.safeParse(schema, input, { abortPipeEarly: true });
  if (result.success) return result.output;
  const lines = result.issues.map((issue) => {
    const where = v.getDotPath(issue);
    return where === null ? issue.message : `${where}: ${issue.message}`;
  });
  throw refuse(formatProblems(lines));
}

/** The first few problems, one a line, and the number of the others. */
export function formatProblems(problems: readonly string[]): string {
  const more = problems.length - PROBLEMS_MAX;
  return [
    ...problems.slice(0, PROBLEMS_MAX).map(printable),
    ...(more > 0 ? [`and ${plural(more, "more problem")}`] : []),
  ].join("\n");
}
const PROBLEMS_MAX = 5;

/** A replacer for `JSON.stringify` that writes Infinity as "forever". */
export function plain(_key: string, value: unknown): unknown {
  return value === Infinity ? FOREVER : value;
}
