import { DataReader, FormatError } from "./data-reader.ts";
import { readEdn, readTable } from "./jepsen.ts";
import { readJson } from "./json.ts";
import type { Recorded } from "./recorded.ts";
import { HeapError, withinHeap } from "../api/heap.ts";

/**
 * Parses a history in JSON, or in Jepsen's EDN or table form. The format is detected from the text.
 *
 * @throws {FormatError} if the text is in none of these, is truncated or inconsistent, or has no operations.
 * @throws {RangeError} if Node's heap is too small for the operations.
 */
export function readHistory(text: string): Recorded {
  // Strip a byte order mark.
  const content = text.startsWith("\uFEFF") ? text.slice(1) : text;
  const recorded = withinHeap(() => readerOf(content)(content));
  if (recorded === undefined) throw new HeapError("the heap is too small for this history");
  if (recorded.operations.length === 0) throw new FormatError(1, "there is no operation in it");
  return recorded;
}

function readerOf(text: string): (text: string) => Recorded {
  // JSON has string keys. EDN has keywords, and perhaps tags before its maps.
  const start = new DataReader(text, "edn");
  while (start.accept("[") || start.accept("(")) continue;
  const next = start.peek();
  if (next === "/") return readJson;
  if (next === "#") return readEdn;
  if (!start.accept("{")) return readTable;
  return start.peek() === ":" ? readEdn : readJson;
}
