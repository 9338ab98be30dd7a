/**
 * Reads Jepsen's histories (jepsen.history, "Operation Structure") and the tables of its log and history.txt. `:ok`
 * happened, `:fail` did not, `:info` is unknown. Non-numeric processes are Jepsen's own, and are skipped.
 */
import type { Value } from "../values.ts";
import { isRecord, textOf } from "../values.ts";
import { DataReader, FormatError, UndecodedError } from "./data-reader.ts";
import type { MutableOperation, Recorded } from "./recorded.ts";
import { willAllocate } from "../memory.ts";

/** Operations whose value is the input. Operations with other names have maps as values. */
export const STORING: readonly string[] = ["write", "cas", "put", "append", "enqueue"];
/** Operations whose value is the result. */
export const ASKING: readonly string[] = ["read", "get", "dequeue"];
/** `0  :invoke  :cas  [1 2]`, alone or after a logger's prefix. */
const TABLE_LINE = /(?:^|\s)(\S+)\s+(:(?:invoke|ok|fail|info))\s+(:\S+)(?:[ \t]+(.*))?$/;

interface Event {
  readonly line: number;
  readonly process: Value;
  readonly type: string;
  readonly f: string;
  readonly key: Value | undefined;
  readonly value: Value;
  readonly order: Value | undefined;
  readonly isRefused: boolean;
}

/** @throws {FormatError} */
export function readEdn(text: string): Recorded {
  const events: Event[] = [];
  for (const { value, line } of new DataReader(text, "edn").items()) {
    if (!isRecord(value)) throw new FormatError(line, `an operation is a map, not ${textOf(value)}`);
    const fields = value as Readonly<Record<string, Value | undefined>>;
    const {
      ":process": process,
      ":type": type,
      ":f": f,
      ":key": key,
      ":value": opValue = null,
      ":order": order,
    } = fields;
    const isRefused = fields[":refused"] === true;
    if (process === undefined) throw new FormatError(line, "an operation needs a :process");
    if (typeof type !== "string") throw new FormatError(line, "an operation needs a :type");
    events.push({ line, process, type, f: nameOf(f), key, value: opValue, order, isRefused });
  }
  return pairUp(events);
}

/** @throws {FormatError} */
export function readTable(text: string): Recorded {
  const events: Event[] = [];
  for (const [line, row] of linesOf(text)) {
    const [, process, type, f, value = "nil"] = TABLE_LINE.exec(row) ?? [];
    if (type === undefined) continue;
    const read = (notation: string): Value => {
      const reader = new DataReader(notation, "edn");
      return reader.peek() === "" ? null : reader.value();
    };
    try {
      events.push({
        line,
        process: read(process!),
        type,
        f: nameOf(f),
        key: undefined,
        value: read(value),
        order: undefined,
        isRefused: false,
      });
    } catch (error) {
      if (error instanceof UndecodedError) throw new UndecodedError(line);
      throw error instanceof FormatError ? new FormatError(line, `${value} is no value`) : error;
    }
  }
  return pairUp(events);
}

/** One at a time, because most lines of a log are no events. */
function* linesOf(text: string): Generator<[line: number, row: string]> {
  for (let [line, from] = [1, 0]; from < text.length; line++) {
    const end = text.indexOf("\n", from);
    yield [line, end < 0 ? text.slice(from) : text.slice(from, text[end - 1] === "\r" ? end - 1 : end)];
    from = end < 0 ? text.length : end + 1;
  }
}

/**
 * Pairs each call with its completion. An event's time is its line number, or slightly more if it shares a line. File
 * order is used because several events can have the same `:time`.
 */
function pairUp(events: readonly Event[]): Recorded {
  willAllocate(24 * events.length);
  const clients = events.filter(({ process }) => typeof process === "number");
  const isKeyed = haveTuples(clients);
  const begun = new Map<Value, { readonly call: Event; readonly operation: MutableOperation }>();
  const calls: { readonly call: Event; readonly operation: MutableOperation }[] = [];
  const failed = new Set<Event>();
  let now = 0;
  for (const event of clients) {
    willAllocate(256);
    now = Math.max(now + 1, event.line);
    const process = event.process as number;
    const { line, type, f } = event;
    const [key, value] =
      isKeyed && Array.isArray(event.value) ? (event.value as [Value, Value]) : [event.key, event.value];
    const open = begun.get(process);
    if (type === ":invoke") {
      if (open !== undefined) {
        throw new FormatError(line, `process ${process} calls, and waits for an answer since line ${open.call.line}`);
      }
      const input = { f, ...(key === undefined ? {} : { key }), ...argumentsOf(f, value) };
      const one = { call: event, operation: { process, called: now, returned: Infinity, input } };
      begun.set(process, one);
      calls.push(one);
      continue;
    }
    if (![":ok", ":fail", ":info"].includes(type)) throw new FormatError(line, `${type} is no type of operation`);
    if (open === undefined) throw new FormatError(line, `process ${process} has an answer, and had not called`);
    if (open.call.f !== f)
      throw new FormatError(line, `this answers a ${f}; on line ${open.call.line} it was a ${open.call.f}`);
    begun.delete(process);
    // A cas that found another value is an observation, but Jepsen records it like one that never ran.
    const isRefused = type === ":fail" && event.isRefused;
    if (type === ":fail" && !isRefused) failed.add(open.call);
    if (type !== ":ok" && !isRefused) continue;
    open.operation.returned = now;
    open.operation.output = isRefused ? false : answerOf(f, value);
    if (typeof event.order === "number") open.operation.order = event.order;
  }
  willAllocate(32 * calls.length);
  const happened = calls.filter(({ call }) => !failed.has(call));
  if (calls.length > 0 && happened.length === 0) {
    const problem = `every operation failed (${calls.length} with :fail), so there is nothing to check`;
    throw new FormatError(calls[0]!.call.line, problem);
  }
  return {
    operations: happened.map(({ operation }) => operation),
    lines: happened.map(({ call }) => call.line),
    model: undefined,
    pipelined: false,
  };
}

/** Whether every value is a [key, value] pair, as in the histories of jepsen.independent. */
function haveTuples(events: readonly Event[]): boolean {
  const calls = events.filter(({ type }) => type === ":invoke");
  const isPair = (value: Value | undefined): boolean => Array.isArray(value) && value.length === 2;
  return (
    calls.length > 0 &&
    calls.every(({ f, key, value }) => {
      if (key !== undefined || !isPair(value)) return false;
      const [first, second] = value as readonly Value[];
      // A txn with two accesses also looks like a pair.
      return f === "txn" ? !Array.isArray(first) : f !== "cas" || isPair(second);
    })
  );
}

function argumentsOf(f: string, value: Value): { readonly [name: string]: Value } {
  if (ASKING.includes(f) || (value === null && !STORING.includes(f))) return {};
  return isRecord(value) && !STORING.includes(f) ? (withoutColons(value) as { [name: string]: Value }) : { value };
}

function answerOf(f: string, value: Value): Value | undefined {
  if (ASKING.includes(f)) return value;
  if (STORING.includes(f)) return f === "cas" ? true : undefined;
  return value === null ? undefined : withoutColons(value);
}

function nameOf(f: Value | undefined): string {
  return typeof f === "string" ? f.replace(/^:/, "") : textOf(f);
}

function withoutColons(value: Value): Value {
  willAllocate(64);
  if (Array.isArray(value)) return value.map(withoutColons);
  if (!isRecord(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) => [name.replace(/^:/, ""), withoutColons(one as Value)]),
  );
}
