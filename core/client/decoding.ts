/** Converts the data of replies, for the options `encoding` and `buffers`. */
import { warnOnce } from "../base/warnings.ts";
import { decodeUtf8 } from "../jute/utf8.ts";
import type { Operation } from "./operations.ts";

export type Decode = (bytes: Uint8Array) => Uint8Array | string;

/** Undefined if the data stays bytes. Another encoding is ignored with a warning. */
export function decoderOf(encoding: unknown): ((bytes: Uint8Array) => string) | undefined {
  if (encoding === undefined || encoding === null) return undefined;
  if (typeof encoding === "string" && /^utf-?8$/i.test(encoding)) return toText;
  warnOnce(`A read ignores the encoding ${JSON.stringify(encoding)}, and returns bytes. The only encoding is "utf8".`);
  return undefined;
}

function toText(bytes: Uint8Array): string {
  return decodeUtf8(bytes, 0, bytes.length);
}

/** Applies `decode` to the `data` of the result, or of each result of a multiRead. Null stays null. */
export function decoded<T>(operation: Operation<unknown>, decode: Decode | undefined): Operation<T> {
  if (decode === undefined) return operation as Operation<T>;
  return {
    ...(operation as Operation<T>),
    read(reply) {
      const result = operation.read(reply);
      for (const node of (Array.isArray(result) ? result : [result]) as { data?: unknown }[]) {
        if (node.data instanceof Uint8Array) node.data = decode(node.data);
      }
      return result as T;
    },
  };
}
