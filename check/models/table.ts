/** The models by name, for histories that are read from files. */
import type { Recorded } from "../formats/recorded.ts";
import type { Model } from "../model.ts";
import { isRecord } from "../values.ts";
import { missingOutput } from "./unchecked.ts";
import { map } from "./map.ts";
import { multiRegister } from "./multi-register.ts";
import { mutex } from "./mutex.ts";
import { queue } from "./queue.ts";
import { register } from "./register.ts";
import { zookeeper } from "./zookeeper.ts";

/** A model of any type, for operations that were validated at run time. */
export type AnyModel = Model<unknown, unknown, unknown>;

/** The built-in models by name. Each `summary` starts with the names of the model's operations. */
export const MODELS: Readonly<Record<string, { readonly model: AnyModel; readonly summary: string }>> = {
  register: { model: register as AnyModel, summary: "read, write, cas" },
  "cas-register": { model: register as AnyModel, summary: "the same; Jepsen's name for it" },
  map: { model: map as AnyModel, summary: "get, put, append, delete, each of a key" },
  queue: { model: queue as AnyModel, summary: "enqueue, dequeue; first in, first out" },
  mutex: { model: mutex as AnyModel, summary: "acquire, release" },
  "multi-register": { model: multiRegister as AnyModel, summary: "txn; reads and writes several registers at once" },
  zookeeper: {
    model: zookeeper as AnyModel,
    summary: "create, setData, delete, check, multi, closeSession, getData, exists",
  },
};

/**
 * Picks the model that accepts the first operation (`complaint` returns no error message), or else one that has an
 * operation of that name and can say what is wrong with it.
 */
export function guessModel({ operations: [first] }: Recorded): string | undefined {
  const names = Object.keys(MODELS);
  const { f, path } = isRecord(first?.input) ? first.input : {};
  const candidates = names.filter((name) => MODELS[name]!.summary.split(/[,;] /).includes(String(f)));
  return (
    names.find((name) => MODELS[name]!.model.complaint!(first?.input, first?.output) === undefined) ??
    // Both a map and ZooKeeper know delete.
    candidates.at(path === undefined ? 0 : -1)
  );
}

/** Validates the operations against `model`. Returns `line N: message` for the first invalid one, or undefined. */
export function findInvalidOperation({ operations, lines }: Recorded, model: AnyModel): string | undefined {
  const isBuiltIn = Object.values(MODELS).some((known) => known.model === model);
  for (const [index, operation] of operations.entries()) {
    const complaint =
      model.complaint?.(operation.input, operation.output) ?? (isBuiltIn ? missingOutput(operation) : undefined);
    if (complaint !== undefined) return `line ${lines[index]}: ${complaint}`;
  }
  return undefined;
}
