/** Deep equality and a canonical text form for the values in a history. */
import { willAllocate } from "./memory.ts";

/** A JSON value. */
export type Value = null | boolean | number | string | readonly Value[] | { readonly [name: string]: Value };

/** A Map key that is equal exactly for deeply equal values. */
export function keyOfValue(value: unknown): unknown {
  return typeof value === "object" && value !== null ? `\0${textOf(value)}` : value;
}

export function sameValue(a: unknown, b: unknown): boolean {
  return a === b || (typeof a === "object" && typeof b === "object" && textOf(a) === textOf(b));
}

/** JSON with sorted keys. Undefined and other non-JSON values get their own notation. */
export function textOf(value: unknown): string {
  willAllocate(64 + (typeof value === "string" ? 4 * value.length : Array.isArray(value) ? 32 * value.length : 0));
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value !== "object" || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(textOf).join(",")}]`;
  const entries = Object.entries(value).filter(([, field]) => field !== undefined);
  if (entries.length === 0) return textOfFieldless(value);
  entries.sort(([a], [b]) => byUnit(a, b));
  return `{${entries.map(([name, field]) => `${JSON.stringify(name)}:${textOf(field)}`).join(",")}}`;
}

const objectIds: WeakMap<object, number> = new WeakMap();
let lastObjectId = 0;

/** Formats an object without enumerable fields, which may be empty or have private state. */
function textOfFieldless(value: object): string {
  const prototype = Object.getPrototypeOf(value) as object | null;
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
  if (isPlain || ArrayBuffer.isView(value)) return "{}";
  if (value instanceof Map || value instanceof Set) return `#{${Array.from(value, textOf).sort(byUnit).join(",")}}`;
  if ("toJSON" in value && typeof value.toJSON === "function") return textOf(value.toJSON());
  // An opaque object is equal only to itself.
  let number = objectIds.get(value);
  if (number === undefined) objectIds.set(value, (number = ++lastObjectId));
  return `#${prototype.constructor.name} ${number}`;
}

/** A plain object, as opposed to an array or null. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Compares strings by code unit, independent of the locale. */
export function byUnit(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
