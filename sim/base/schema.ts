/** The vocabulary of a scenario file, as schemas: what reads it says where it is wrong and what would be right. */
import * as v from "valibot";
import type { GenericSchema } from "valibot";
import type { Millis } from "../../core/actor.ts";

/** Reads anything, and gives a `T` or says what is wrong. */
export type Schema<T> = GenericSchema<unknown, T>;

const FOREVER = "forever";

export const millis: Schema<Millis> = v.pipe(
  v.number("expected a number of milliseconds"),
  v.minValue(0, "expected a time that is not before 0"),
  v.finite("expected a finite number of milliseconds"),
);
/** JSON has no infinity. */
export const lasting: Schema<Millis> = v.union(
  [
    millis,
    v.pipe(
      v.literal(FOREVER),
      v.transform(() => Infinity),
    ),
  ],
  `expected milliseconds, 0 or more, or "${FOREVER}"`,
);
export const whole: Schema<number> = v.pipe(
  v.number("expected a whole number"),
  v.safeInteger("expected a whole number"),
);
export const natural: Schema<number> = v.pipe(
  v.number("expected a whole number"),
  v.safeInteger("expected a whole number"),
  v.minValue(0, "expected 0 or more"),
);
export const count: Schema<number> = v.pipe(
  v.number("expected a whole number"),
  v.safeInteger("expected a whole number"),
  v.minValue(1, "expected 1 or more"),
);
/** What ZooKeeper sends as an int. */
export const int32: Schema<number> = v.pipe(
  v.number("expected a whole number"),
  v.safeInteger("expected a whole number"),
  v.minValue(-(2 ** 31), "expected a number of 32 bits"),
  v.maxValue(2 ** 31 - 1, "expected a number of 32 bits"),
);
export function atMost(schema: Schema<number>, most: number): Schema<number> {
  return v.pipe(schema, v.maxValue(most, `expected ${most} or less`));
}
export const text: Schema<string> = v.string("expected text");
export const flag: Schema<boolean> = v.boolean("expected true or false");

export function oneOf<const T extends readonly string[]>(names: T): Schema<T[number]> {
  return v.picklist(names, `expected one of ${names.join(", ")}`);
}

/** These keys and no others; whoever writes another one is told which there are. */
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
    // To valibot an array is an object, too, and an empty one has no key that is wrong.
    "~run"(dataset, config) {
      return schema["~run"].call(this, Array.isArray(dataset.value) ? { value: undefined } : dataset, config);
    },
  };
}

/** Validates with the schema that `choose` picks, for a precise complaint. The JSON Schema lists `forms` instead. */
export function chosenFrom<T>(forms: readonly Schema<unknown>[], choose: (input: unknown) => Schema<T>): Schema<T> {
  return Object.assign(v.lazy(choose), { forms });
}

/** What the schema makes of `input`. Throws what `refuse` makes of its complaints: where, and what would be right. */
export function read<T>(schema: Schema<T>, input: unknown, refuse: (complaints: string) => Error): T {
  const result = v.safeParse(schema, input, { abortPipeEarly: true });
  if (result.success) return result.output;
  const lines = result.issues.slice(0, COMPLAINTS_MAX).map((issue) => {
    const where = v.getDotPath(issue);
    return where === null ? issue.message : `${where}: ${issue.message}`;
  });
  throw refuse(lines.join("\n"));
}
const COMPLAINTS_MAX = 5;

/** What `JSON.stringify` calls a replacer: the inverse of the transformations above. */
export function plain(_key: string, value: unknown): unknown {
  return value === Infinity ? FOREVER : value;
}
