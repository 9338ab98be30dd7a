/**
 * Helpers for the register, map, queue and mutex models, whose inputs have a function name `f` and an optional key.
 * `named` formats the two, and `keyComplaint` returns an error message for an invalid key.
 */
import { textOf } from "../values.ts";

export function named({ f, key }: { readonly f: string; readonly key?: unknown }): string {
  return key === undefined ? f : `${f} ${textOf(key)}:`;
}

export function keyComplaint({ key }: Readonly<Record<string, unknown>>): string | undefined {
  const fine = key === undefined || typeof key === "string" || typeof key === "number";
  return fine ? undefined : `a key is a string or a number, not ${textOf(key)}`;
}
