/** Writes histories for Jepsen's own tools, in the form that jepsen.ts reads. */
import type { History, Operation, Process } from "../history.ts";
import { isRecord } from "../values.ts";
import { ASKING, STORING } from "./jepsen.ts";
import { willAllocate } from "../memory.ts";
import { joinLines } from "./recorded.ts";

const KEYWORD = /^:[\w.*+!?<>=-]+$/;

/**
 * Serializes a history as Jepsen's EDN, one map per call and completion. A Jepsen process is a number, makes one call
 * at a time and ends at an unanswered call. A process that breaks these rules is written as several.
 */
export function writeEdn({ operations }: History): string {
  willAllocate(192 * operations.length);
  const events = operations.flatMap((operation) => [
    { operation, isCall: true, instant: operation.called },
    { operation, isCall: false, instant: operation.returned },
  ]);
  // Intervals that touch count as overlapping, so at equal times calls come first.
  events.sort((a, b) => (a.instant === b.instant ? Number(b.isCall) - Number(a.isCall) : a.instant - b.instant));
  const processes = new Processes();
  const lines = events.map(({ operation, isCall, instant }, index) => {
    const { input, output, returned, order } = operation;
    const { f = "call", key, ...given } = isRecord(input) ? input : { value: input };
    const isRefused = !isCall && returned !== Infinity && f === "cas" && output === false;
    const answer = returned === Infinity ? ":info" : isRefused ? ":fail" : ":ok";
    const hasResult = !isCall && returned !== Infinity && output !== undefined && !STORING.includes(String(f));
    const fields = [`:process ${processes.numberOf(operation, isCall)}`, `:type ${isCall ? ":invoke" : answer}`];
    fields.push(`:f :${String(f)}`);
    if (key !== undefined) fields.push(`:key ${ednOf(key)}`);
    fields.push(`:value ${ednOf(hasResult ? resultOf(String(f), output) : argument(given))}`, `:index ${index}`);
    if (instant !== Infinity) fields.push(`:time ${instant}`);
    if (isRefused) fields.push(":refused true");
    if (!isCall && order !== undefined) fields.push(`:order ${order}`);
    return `{${fields.join(", ")}}`;
  });
  return joinLines(lines);
}

class Processes {
  readonly #numbers: Map<Operation, number> = new Map();
  readonly #idle: Map<Process, number[]> = new Map();
  #count = 0;

  numberOf(operation: Operation, isCall: boolean): number {
    let idle = this.#idle.get(operation.process);
    if (idle === undefined) this.#idle.set(operation.process, (idle = []));
    const number = this.#numbers.get(operation) ?? idle.pop() ?? this.#count++;
    this.#numbers.set(operation, number);
    if (!isCall && operation.returned !== Infinity) idle.push(number);
    return number;
  }
}

/** A lone `value` argument is written bare, and named arguments as a map. */
function argument(given: Readonly<Record<string, unknown>>): unknown {
  const names = Object.keys(given);
  if (names.length === 0) return null;
  return names.length === 1 && "value" in given ? given["value"] : withColons(given);
}

function resultOf(f: string, output: unknown): unknown {
  return ASKING.includes(f) ? output : withColons(output);
}

function withColons(value: unknown): unknown {
  willAllocate(64);
  if (Array.isArray(value)) return value.map(withColons);
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [`:${name}`, withColons(one)]));
}

function ednOf(value: unknown): string {
  willAllocate(256 + (typeof value === "string" ? 4 * value.length : 0));
  if (value === null || value === undefined) return "nil";
  if (typeof value === "string") return KEYWORD.test(value) ? value : JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(ednOf).join(" ")}]`;
  if (!isRecord(value)) return JSON.stringify(value);
  const entries = Object.entries(value).filter(([, one]) => one !== undefined);
  return `{${entries.map(([name, one]) => `${ednOf(name)} ${ednOf(one)}`).join(", ")}}`;
}
