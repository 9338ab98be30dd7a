/**
 * Histories as JSON: one operation per line, with the fields of {@link Operation}; `returned` is omitted if there was
 * no reply. The first line may be a header: `{"model": "register", "pipelined": true}`. The same values in one array
 * work too.
 */
import type { History } from "../history.ts";
import type { Value } from "../values.ts";
import { isRecord, textOf } from "../values.ts";
import { DataReader, FormatError } from "./data-reader.ts";
import type { MutableOperation, Recorded } from "./recorded.ts";
import { joinLines } from "./recorded.ts";
import { willAllocate } from "../memory.ts";

const FIELDS = ["process", "called", "returned", "input", "output", "order"];
const HEADER_FIELDS = ["model", "pipelined"];

/** @throws {FormatError} */
export function readJson(text: string): Recorded {
  const instants = new RelativeNumbers();
  const orders = new RelativeNumbers();
  const operations: MutableOperation[] = [];
  const lines: number[] = [];
  let header: Pick<Recorded, "model" | "pipelined"> = { model: undefined, pipelined: false };
  for (const { value, line } of new DataReader(text, "json").items()) {
    if (!isRecord(value)) throw new FormatError(line, `an operation is an object, not ${textOf(value)}`);
    const isHeader = lines.length === 0 && HEADER_FIELDS.some((name) => name in value);
    const fields = isHeader ? HEADER_FIELDS : FIELDS;
    const unknown = Object.keys(value).find((name) => !fields.includes(name));
    if (unknown !== undefined) throw new FormatError(line, `"${unknown}" is none of ${fields.join(", ")}`);
    if (isHeader) header = readHeader(value, line);
    else {
      operations.push(readOperation(value, line, instants, orders));
      lines.push(line);
    }
  }
  return { ...header, operations, lines };
}

/** Serializes a history as JSON lines for `readHistory`: a header, then one line per operation. */
export function writeJson({ operations, pipelined = false }: History, model?: string): string {
  const header = { ...(model === undefined ? {} : { model }), ...(pipelined ? { pipelined } : {}) };
  const lines = Object.keys(header).length === 0 ? [] : [JSON.stringify(header)];
  for (const { process, called, returned, input, output, order } of operations) {
    const answer = returned === Infinity ? {} : { returned };
    lines.push(JSON.stringify({ process, called, ...answer, input, output, order }));
    willAllocate(2 * lines.at(-1)!.length);
  }
  return joinLines(lines);
}

function readHeader(header: Readonly<Record<string, unknown>>, line: number): Pick<Recorded, "model" | "pipelined"> {
  const { model, pipelined = false } = header;
  if (model !== undefined && typeof model !== "string") throw new FormatError(line, "the name of a model is text");
  if (typeof pipelined !== "boolean") throw new FormatError(line, "pipelined is true or false");
  return { model, pipelined };
}

function readOperation(
  fields: Readonly<Record<string, unknown>>,
  line: number,
  instants: RelativeNumbers,
  orders: RelativeNumbers,
): MutableOperation {
  const { process, called, returned, input, output, order } = fields as Readonly<Record<string, Value | undefined>>;
  if (typeof process !== "string" && typeof process !== "number") {
    throw new FormatError(line, "an operation needs a process, a number or a name");
  }
  const from = instants.from(called);
  if (from === undefined) throw new FormatError(line, "an operation needs a number for when it was called");
  const until = returned === undefined || returned === null ? Infinity : instants.from(returned);
  if (until === undefined) throw new FormatError(line, `it cannot have returned at ${textOf(returned)}`);
  if (input === undefined) throw new FormatError(line, "an operation needs an input");
  const place = orders.from(order);
  if (place === undefined && order !== undefined)
    throw new FormatError(line, `its order is no number: ${textOf(order)}`);
  // Many programs write null for an absent value.
  const answer = until === Infinity && output === null ? undefined : output;
  return { process, called: from, returned: until, input, output: answer, order: place };
}

/** Nanoseconds since 1970 exceed a number's precision, so such times are made relative to the first. */
class RelativeNumbers {
  #first: bigint | undefined;

  from(value: Value | undefined): number | undefined {
    if (typeof value === "number") return value;
    if (typeof value !== "string" || !/^-?\d+$/.test(value)) return undefined;
    const exact = BigInt(value);
    this.#first ??= exact;
    return Number(exact - this.#first);
  }
}
