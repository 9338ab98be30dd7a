/** Helpers for the inputs of the small models, which have a function name and an optional key. */
import { textOf } from "../values.ts";

export function named({ f, key }: { readonly f: string; readonly key?: unknown }): string {
  return key === undefined ? f : `${f} ${textOf(key)}:`;
}

export function keyComplaint({ key }: Readonly<Record<string, unknown>>): string | undefined {
  const fine = key === undefined || typeof key === "string" || typeof key === "number";
  return fine ? undefined : `a key is a string or a number, not ${textOf(key)}`;
}
