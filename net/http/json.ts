/**
 * Replies in Jackson's layout, because probes grep for `"error" : null`. Session ids keep all 64 bits. A long reply is
 * produced in slices, as fast as the caller reads it. Java: JsonOutputter.
 */
import type { ServerResponse } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";
import { reply } from "./listener.ts";

const SLICE_LENGTH = 64 * 1024;
/** A reply of up to this many pieces is produced at once, and sent with its length. */
const FIRST_PIECES = 1000;
/** Short entries cost far more than their length suggests, most of all before their code is compiled. */
const SLICE_PIECES = 250;
const TYPE = "application/json";

type Entry = readonly [key: unknown, value: unknown];

/** A JSON object whose entries are produced as they are written. Any other iterable but a Map is an array. */
export class Entries {
  readonly entries: Iterable<Entry>;
  constructor(entries: Iterable<Entry>) {
    this.entries = entries;
  }
}

export function* mapLazily<T, U>(items: Iterable<T>, map: (item: T) => U): Generator<U> {
  for (const item of items) yield map(item);
}

/** Long replies take turns, so that the whole process produces only one slice per turn of the event loop. */
let lastTurn: Promise<void> = Promise.resolve();

export function takeTurn(): Promise<void> {
  return (lastTurn = lastTurn.then(() => nextTurn()));
}

/** The connection is cut once `isCurrent` is false: the data that `value` refers to has been replaced. */
export async function sendJson(
  response: ServerResponse,
  status: number,
  value: object,
  isCurrent: () => boolean,
): Promise<void> {
  const pieces = jsonPieces(value, "");
  let isDone = false;
  const slice = (count: number): string => {
    let text = "";
    for (let i = 0; i < count && text.length < SLICE_LENGTH; i++) {
      const next = pieces.next();
      isDone = next.done === true;
      if (isDone) break;
      text += next.value;
    }
    return text;
  };
  const first = slice(FIRST_PIECES);
  if (isDone) return reply(response, status, first, TYPE);
  // `nc -N` closes its end after the request. If Node read that now, it would cut the reply short.
  response.socket?.pause();
  try {
    await takeTurn();
    await write(response.writeHead(status, { "Content-Type": TYPE }), first);
    // oxlint-disable-next-line no-unmodified-loop-condition
    while (!isDone) {
      await takeTurn();
      if (!isCurrent()) throw new Error("the server stopped serving during the reply");
      await write(response, slice(SLICE_PIECES));
    }
    response.end();
  } finally {
    // A list of watches that was not read to its end holds a cursor in the watch table.
    pieces.return(undefined);
  }
}

/** Resolves when the caller can take more. Node's `pipeline` would hold up other clients while it loads its modules. */
async function write(response: ServerResponse, text: string): Promise<void> {
  if (!response.destroyed && !response.write(text)) {
    await new Promise<void>((resolve) => {
      const ready = (): void => {
        response.off("drain", ready).off("close", ready);
        resolve();
      };
      response.on("drain", ready).on("close", ready);
    });
  }
  if (response.destroyed) throw new Error("the connection closed during the reply");
}

function scalar(value: unknown): string | undefined {
  if (typeof value === "bigint") return String(BigInt.asIntN(64, value));
  return typeof value === "object" && value !== null ? undefined : (JSON.stringify(value) ?? "null");
}

function jsonPieces(value: object, indent: string): Generator<string> {
  if (value instanceof Entries) return objectPieces(value.entries, indent);
  if (value instanceof Map) return objectPieces(value as Map<unknown, unknown>, indent);
  if (Symbol.iterator in value) return arrayPieces(value as Iterable<unknown>, indent);
  return objectPieces(Object.entries(value), indent);
}

function* arrayPieces(items: Iterable<unknown>, indent: string): Generator<string> {
  let before = "[ ";
  for (const item of items) {
    const text = scalar(item);
    yield before + (text ?? "");
    if (text === undefined) yield* jsonPieces(item as object, indent);
    before = ", ";
  }
  yield before === "[ " ? "[ ]" : " ]";
}

function* objectPieces(entries: Iterable<Entry>, indent: string): Generator<string> {
  let before = "{\n";
  for (const [key, item] of entries) {
    if (item === undefined) continue;
    const text = scalar(item);
    yield `${before}${indent}  ${JSON.stringify(typeof key === "string" ? key : scalar(key))} : ${text ?? ""}`;
    if (text === undefined) yield* jsonPieces(item as object, `${indent}  `);
    before = ",\n";
  }
  yield before === "{\n" ? "{ }" : `\n${indent}}`;
}
