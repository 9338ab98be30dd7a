/** Built-in models that begin with another state than the empty one. */
import type { Model, Part } from "../model.ts";
import type { Value } from "../values.ts";
import { isRecord, textOf } from "../values.ts";
import { map } from "./map.ts";
import { multiRegister } from "./multi-register.ts";
import { mutex } from "./mutex.ts";
import { queue } from "./queue.ts";
import { register } from "./register.ts";
import type { AnyModel } from "./table.ts";
import { zookeeperWith } from "./zookeeper-initial.ts";
import { zookeeper } from "./zookeeper.ts";
import { willAllocate } from "../memory.ts";

/**
 * A built-in model that begins with `initial`. docs/simulator/histories.md has its form for each model.
 *
 * @throws {TypeError} if `initial` has another form, or the model is not built in.
 */
export function withInitial<State, Input, Output>(
  model: Model<State, Input, Output>,
  initial: Value,
): Model<State, Input, Output> {
  return { ...model, ...changesFor(model, initial) } as Model<State, Input, Output>;
}

function changesFor(model: unknown, initial: Value): Partial<AnyModel> {
  const refuse = (form: string): never => {
    throw new TypeError(`the initial state of this model is ${form}, not ${textOf(initial).slice(0, 100)}`);
  };
  const asIs = { init: () => initial };
  if (model === register) return asIs;
  if (model === mutex) return typeof initial === "boolean" ? asIs : refuse("true if the lock is held, or false");
  if (model === queue) return Array.isArray(initial) && !initial.includes(null) ? asIs : refuse("a list without null");
  if (model !== map && model !== multiRegister && model !== zookeeper)
    throw new TypeError("withInitial takes a built-in model; a model of your own has `init`");
  if (!isRecord(initial)) return refuse(`an object with a value for each ${model === zookeeper ? "path" : "name"}`);
  if (model === zookeeper) return zookeeperWith(initial) as AnyModel;
  const writesTo = (names: readonly unknown[]): [unknown, unknown][] =>
    [...new Set(names)]
      .filter((name) => Object.hasOwn(initial, String(name)))
      .map((name) => [name, initial[String(name)]]);
  // A name may be a number in the history, and is text in an object.
  return model === map
    ? setUpBy(map, ([first]) => writesTo([first!.key]).map(([key, value]) => ({ f: "put", key, value })))
    : setUpBy(multiRegister, (inputs) => {
        const names = inputs.flatMap(({ value }) => value.map(([, name]) => name));
        return [{ f: "txn", value: writesTo(names).map((write) => ["write", ...write]) }];
      });
}

/** Begins each part with the inputs that `setUp` returns for the part's own. */
function setUpBy<State, Input, Output>(
  model: Model<State, Input, Output>,
  setUp: (inputs: readonly Input[]) => unknown[],
): Partial<AnyModel> {
  const begin = (part: Part<unknown, unknown>): Part<unknown, unknown> => {
    willAllocate(512 + 64 * part.operations.length);
    const inputs = setUp(part.operations.map(({ input }) => input as Input));
    return { ...part, before: inputs.map((input) => ({ process: "initial", called: 0, returned: 0, input })) };
  };
  return { partition: (operations) => (model as AnyModel).partition!(operations).map(begin) };
}
