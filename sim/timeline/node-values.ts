/** Formats the data that requests wrote and read: escaped, and shortened to the parts in which a node's values differ. */
import { decodeUtf8, encodeUtf8 } from "../../core/jute/utf8.ts";
import { grouped } from "../base/text.ts";
import type { NodeValue } from "../workload/history.ts";

/** In bytes: the longest value that is shown whole, and the parts that are shown of a longer one. */
interface Limits {
  readonly whole: number;
  readonly head: number;
  readonly beforeDifference: number;
  readonly fromDifference: number;
}
const TEXT: Limits = { whole: 80, head: 24, beforeDifference: 12, fromDifference: 12 };
const BINARY: Limits = { whole: 24, head: 8, beforeDifference: 2, fromDifference: 4 };
/** A read may return one of a node's older values. So many are compared with it. */
const RECENT_MAX = 8;

const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
const ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

type Range = [start: number, end: number];

class Value implements NodeValue {
  readonly bytes: Uint8Array;
  /** The values that a reader will compare with this one. */
  previous: Value | undefined;
  next: Value | undefined;
  #text: string | undefined;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  format(): string {
    return (this.#text ??= formatBytes(this.bytes, this.previous?.bytes, this.next?.bytes));
  }
}

const NULL: NodeValue = { format: () => "null" };

/** The values of a run. Format them only after the last has been added. */
export class NodeValues {
  readonly #recent: Map<string, Value[]> = new Map();
  #lastLong: Value | undefined;

  /** Copies `bytes`. */
  add(path: string, bytes: Uint8Array | null): NodeValue {
    if (bytes === null) return NULL;
    const recent = this.#recent.get(path) ?? [];
    const known = recent.findLast((one) => isEqual(one.bytes, bytes));
    if (known !== undefined) return known;
    const value = new Value(new Uint8Array(bytes));
    const older = recent.at(-1);
    // The first value of a node is compared with that of another node.
    value.previous = older ?? this.#lastLong;
    if (older !== undefined) older.next = value;
    else if (this.#lastLong !== undefined && bytes.length > BINARY.whole) this.#lastLong.next ??= value;
    if (bytes.length > BINARY.whole) this.#lastLong = value;
    this.#recent.set(path, [...recent.slice(1 - RECENT_MAX), value]);
    return value;
  }
}

/** Escapes the characters that a terminal would act on, or would not show. */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, (one) => ESCAPES[one] ?? `\\u{${one.codePointAt(0)!.toString(16)}}`);
}

/** UTF-8 as quoted text, and other data in hexadecimal. */
function formatBytes(bytes: Uint8Array, previous: Uint8Array | undefined, next: Uint8Array | undefined): string {
  const isText = !bytes.includes(0) && isEqual(encodeUtf8(decodeUtf8(bytes, 0, bytes.length)), bytes);
  const ranges = shownRanges(bytes, [previous, next], isText ? TEXT : BINARY);
  const parts = (isText ? merged(ranges.map((range) => wholeCharacters(bytes, range))) : merged(ranges)).map(
    ([start, end]) => {
      const part = isText ? decodeUtf8(bytes, start, end) : bytes.subarray(start, end).toHex();
      return { text: end < bytes.length ? `${part}…` : part, isWhole: end - start === bytes.length };
    },
  );
  const text = parts.map((part) => part.text).join("");
  return `${isText ? quoted(text) : `0x${text}`}${parts[0]!.isWhole ? "" : ` (${grouped(bytes.length)} bytes)`}`;
}

/** The head, and the surroundings of the first and the last difference from each of `others`. */
function shownRanges(bytes: Uint8Array, others: readonly (Uint8Array | undefined)[], limits: Limits): Range[] {
  const { length } = bytes;
  if (length <= limits.whole) return [[0, length]];
  const differences = others.flatMap((other) => {
    if (other === undefined) return [];
    const [prefix, suffix] = [commonPrefix(bytes, other), commonSuffix(bytes, other)];
    // Values that differ in their heads and at their ends have little in common.
    return prefix < limits.head && suffix === 0 ? [] : [prefix, Math.max(prefix, length - suffix - 1)];
  });
  const late = differences.filter((at) => at >= limits.head).sort((a, b) => a - b);
  if (late.length === 0) return [[0, 2 * limits.head]];
  const around = (at: number): Range => [at - limits.beforeDifference, Math.min(length, at + limits.fromDifference)];
  return [[0, limits.head], ...late.map(around)];
}

/** `ranges` are in order. */
function merged(ranges: readonly Range[]): Range[] {
  const result: Range[] = [];
  for (const [start, end] of ranges) {
    const last = result.at(-1);
    if (last !== undefined && start <= last[1] + 1) last[1] = Math.max(last[1], end);
    else result.push([start, end]);
  }
  return result;
}

function wholeCharacters(bytes: Uint8Array, [start, end]: Range): Range {
  const isContinuation = (at: number): boolean => ((bytes[at] ?? 0) & 0xc0) === 0x80;
  while (isContinuation(start)) start--;
  while (isContinuation(end)) end++;
  return [start, end];
}

/** JSON gets single quotes, so that its own need no escapes. */
function quoted(text: string): string {
  const quote = text.includes('"') && !text.includes("'") ? "'" : '"';
  return `${quote}${printable(text.replaceAll("\\", "\\\\").replaceAll(quote, `\\${quote}`))}${quote}`;
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && commonPrefix(a, b) === a.length;
}

function commonPrefix(a: Uint8Array, b: Uint8Array): number {
  const limit = Math.min(a.length, b.length);
  let length = 0;
  while (length < limit && a[length] === b[length]) length++;
  return length;
}

function commonSuffix(a: Uint8Array, b: Uint8Array): number {
  const limit = Math.min(a.length, b.length);
  let length = 0;
  while (length < limit && a[a.length - 1 - length] === b[b.length - 1 - length]) length++;
  return length;
}
