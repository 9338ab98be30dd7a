/**
 * Finds input mistakes that would let a history pass the linearizability check unchecked: reads without a result, and
 * fields that the built-in model ignores. An input's `f` is the name of its operation.
 */
import type { Recorded } from "../formats/recorded.ts";
import type { Operation } from "../history.ts";
import type { MultiRegisterInput } from "./multi-register.ts";
import { isWrite } from "./multi-register.ts";

const READS: ReadonlySet<string> = new Set(["read", "get", "dequeue", "getData", "exists"]);
/** Operations whose `value` is checked. */
const WITH_VALUE: ReadonlySet<string> = new Set(["write", "cas", "put", "append", "enqueue", "txn"]);
/** Operations whose `output` is not checked. */
const WITHOUT_OUTPUT: ReadonlySet<string> = new Set(["write", "put", "append", "delete", "enqueue"]);

/** The error message for a read that returned without a result. Call it only for an otherwise valid operation. */
export function missingOutput({ input, output, returned }: Operation): string | undefined {
  if (output !== undefined || returned === Infinity) return undefined;
  const { f } = input as { readonly f: string };
  const reads = f === "txn" ? !(input as MultiRegisterInput).value.every(isWrite) : READS.has(f);
  if (!reads) return undefined;
  return `this ${f} returned and has no "output": put its result there, or leave out "returned" if no reply came`;
}

/** One warning for each field that the model ignores, with its first line. Call it only for a valid history. */
export function findIgnored({ operations, lines }: Recorded, model: string): string[] {
  // The ZooKeeper model rejects unknown fields, so it ignores none.
  if (model === "zookeeper") return [];
  const found = new Map<string, number>();
  for (const [index, { input, output = null }] of operations.entries()) {
    const { f, key: _key, ...rest } = input as { readonly f: string; readonly [name: string]: unknown };
    const names = Object.keys(rest).filter((name) => rest[name] !== null && !(name === "value" && WITH_VALUE.has(f)));
    const fields = names.map((name) => `input.${name}`);
    const isUnread = model === "mutex" ? typeof output !== "boolean" : WITHOUT_OUTPUT.has(f);
    if (output !== null && isUnread) fields.push("output");
    for (const field of fields) {
      const what = `"${field}" of ${f}`;
      if (!found.has(what)) found.set(what, lines[index]!);
    }
  }
  return Array.from(found, ([what, line]) => `line ${line}: the model ${model} ignores ${what}`);
}
