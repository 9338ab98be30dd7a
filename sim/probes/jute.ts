/** Encodes messages field by field, so that a test cannot share a bug in the server's record layouts. */
import { printable } from "../../core/base/printable.ts";
import type { Reader } from "../../core/jute/reader.ts";
import { Writer } from "../../core/jute/writer.ts";

/** A number is an int and a bigint a long. Null is a null string or vector. Bytes and lists get no length. */
export type Field = number | bigint | boolean | string | null | Uint8Array | readonly Field[];

export const OPEN_ACL: Field = [1, 31, "world", "anyone"];
export const MULTI_END: Field = [-1, true, -1];
export const multiPart = (type: number, ...body: Field[]): Field => [type, false, -1, body];

export function jute(...fields: Field[]): Uint8Array {
  const w = new Writer();
  const write = (field: Field): void => {
    if (typeof field === "number") w.int(field);
    else if (typeof field === "bigint") w.int64(field);
    else if (typeof field === "boolean") w.boolean(field);
    else if (typeof field === "string" || field === null) w.string(field);
    else if (field instanceof Uint8Array) w.raw(field);
    else field.forEach(write);
  };
  write(fields);
  return w.take();
}

/** Prefixes the fields with their length, as in a frame or a buffer. */
export function sized(...fields: Field[]): Uint8Array {
  const bytes = jute(fields);
  return jute(bytes.length, bytes);
}

export function restOf(r: Reader): Uint8Array {
  return r.bytes.subarray(r.offset, r.end);
}

export function formatFields(fields: Field): string {
  return `(${printable(String(fields).slice(0, 200))})`;
}
