/**
 * Undoes a body's changes to its values, so that shrinking and repetitions start from the same ones. A copy would not do:
 * it loses identity, as in `kind === WRITE`, and prototypes.
 */
import { types } from "node:util";

/** Remembers all of `values`, which must be plain data. Returns a function that puts the contents back. */
export function remember(values: unknown): () => void {
  const undo: (() => void)[] = [];
  const parts = new Set([values]);
  for (const part of parts) {
    if (typeof part !== "object" || part === null) continue;
    if (ArrayBuffer.isView(part)) {
      const bytes = new Uint8Array(part.buffer, part.byteOffset, part.byteLength);
      const before = bytes.slice();
      undo.push(() => void (bytes.length === before.length && bytes.set(before)));
    } else if (types.isDate(part)) {
      const time = part.getTime();
      undo.push(() => part.setTime(time));
    } else if (types.isMap(part) || types.isSet(part)) {
      const entries = [...part.entries()];
      for (const inner of entries.flat()) parts.add(inner);
      undo.push(() => {
        part.clear();
        for (const [key, value] of entries) void (types.isMap(part) ? part.set(key, value) : part.add(key));
      });
    } else {
      const fields = Reflect.ownKeys(part).map((key) => [key, Reflect.getOwnPropertyDescriptor(part, key)!] as const);
      for (const [, { value }] of fields) parts.add(value);
      undo.push(() => {
        for (const key of Reflect.ownKeys(part)) Reflect.deleteProperty(part, key);
        for (const [key, field] of fields) Reflect.defineProperty(part, key, field);
      });
    }
  }
  return () => undo.forEach((one) => one());
}
