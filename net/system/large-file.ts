/** Reads the files whose limits follow the heap. V8 aborts the process when the heap is full, so they are checked ahead. */
import { isUtf8 } from "node:buffer";
import { getHeapStatistics } from "node:v8";
import { decodeStoredText, isUtf16 } from "./decode.ts";
import { heapUse } from "./memory.ts";
import { readBounded } from "./read-file.ts";

export const MORE_MEMORY: string = `raise the limit with NODE_OPTIONS=--max-old-space-size=${Math.max(2, Math.ceil(getHeapStatistics().heap_size_limit / 2 ** 29)) * 1024}`;

export const TOO_MANY_VALUES: string = `its values are too many or too large for the heap. To read it, ${MORE_MEMORY}`;

/** V8 has no string of 512 MiB. */
const TEXT_BYTES_MAX = 511 * 2 ** 20;
/** A value that a schema refuses takes this much, with its error. A valid one takes a tenth. */
const VALUE_BYTES = 1024;
/** The parser for comments keeps this much for a line, a space or an escape. */
const CHARACTER_BYTES = 32;
/** For a character, which is in the text and in three parsed copies, with two bytes each. */
const COPIES_BYTES = 8;
/** What the program itself takes. */
const PROGRAM_BYTES = 32 * 2 ** 20;
/** Of a page, only a small part is validated. */
const PAGE_SHARE = 8;

/**
 * For a parser that watches the heap itself. A character may take two bytes, so the text takes up to two thirds of the
 * heap. Throws as {@link readBounded} does.
 */
export function readLargeText(file: string | 0): string {
  return readText(file, 3, "a third");
}

/** For `parseJson` and a schema, or for a page with JSON in it, if the text matches `page`. Throws as {@link readBounded} does. */
export function readJsonText(file: string, page?: RegExp): string {
  const text = readText(file, 8, "an eighth");
  if (!fitsHeap(text, page?.test(text) ? PAGE_SHARE : 1)) throw new Error(TOO_MANY_VALUES);
  return text;
}

/** Whether `json` can be parsed and validated. `times` raises the limit. */
export function fitsHeap(json: string, times: number = 1): boolean {
  const { limit } = heapUse();
  const bytesMax = Math.max(limit - PROGRAM_BYTES, limit / 4) * times - json.length * COPIES_BYTES;
  return json.length * VALUE_BYTES <= bytesMax || parsedBytes(json) <= bytesMax;
}

function readText(file: string | 0, divisor: number, share: string): string {
  const { limit } = heapUse();
  const advice = limit / divisor < TEXT_BYTES_MAX ? `, which is ${share} of the heap. To read it, ${MORE_MEMORY}` : "";
  const bytes = readBounded(file, Math.min(limit / divisor, TEXT_BYTES_MAX), advice);
  // The marking of invalid bytes takes many times their size.
  if (bytes.length > limit / 64 && !isUtf8(bytes) && !isUtf16(bytes))
    throw new Error(
      `it is larger than ${Math.floor(limit / 2 ** 26)} MiB, and has bytes that are not UTF-8. Save it as UTF-8`,
    );
  return decodeStoredText(bytes);
}

/** An upper bound of the memory for parsing and validating, apart from the content of strings. */
function parsedBytes(text: string): number {
  let bytes = 0;
  /** What ends the string or the comment. */
  let closing = "";
  for (let at = 0; at < text.length; at++) {
    const character = text[at]!;
    if (closing === "") {
      bytes += character === "," || character === "[" || character === "{" ? VALUE_BYTES : CHARACTER_BYTES;
      if (character === '"') closing = '"';
      else if (text.startsWith("//", at)) closing = "\n";
      else if (text.startsWith("/*", at)) [closing, at] = ["*/", at + 1];
    } else if (character === "\n" || character === "\r") {
      bytes += CHARACTER_BYTES;
      if (closing !== "*/") closing = "";
    } else if (character === "\\" && closing === '"') [bytes, at] = [bytes + 2 * CHARACTER_BYTES, at + 1];
    else if (character === closing[0] && text.startsWith(closing, at)) [closing, at] = ["", at + closing.length - 1];
  }
  return bytes;
}
