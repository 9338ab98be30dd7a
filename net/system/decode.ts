/**
 * Turns the files that users save into text: UTF-16 if they begin with its byte order mark, and otherwise UTF-8.
 *
 * `encoding-sniffer` has only ES modules. It is in `bundleDependencies`, so it lies inside the installed package, where the
 * Jest settings of the manual compile it.
 */
import { isUtf8 } from "node:buffer";
import { pipeline } from "node:stream";
import { decodeBuffer, DecodeStream, getEncoding } from "encoding-sniffer";
import { markUndecoded } from "../../core/base/undecoded.ts";

/** The library must look only for a byte order mark, and not for a charset of HTML or XML. */
const BY_MARK = { userEncoding: "utf-8", maxBytes: 3 };

/** Marks each U+FFFD, so that a parser refuses it in a value, and skips it in a comment. */
export function decodeText(bytes: Buffer): string {
  return markUndecoded(decodeBuffer(bytes, BY_MARK));
}

/** For a file that Vivarium may have written. That is valid UTF-8, and a U+FFFD in it is data. */
export function decodeStoredText(bytes: Buffer): string {
  const text = decodeBuffer(bytes, BY_MARK);
  return isUtf8(bytes) ? text : markUndecoded(text);
}

/** Marks nothing. An error of `input` ends the iteration. */
export function decodeChunks(input: AsyncIterable<Buffer>): AsyncIterable<string> {
  return pipeline(input, new DecodeStream(BY_MARK), () => {});
}

export function isUtf16(bytes: Buffer): boolean {
  return getEncoding(bytes, BY_MARK) !== "UTF-8";
}
