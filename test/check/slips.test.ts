/** A mistake in a model or history gives an error or a warning, instead of a verdict that has checked nothing. */
import { describe, expect, test } from "vitest";
import { findOrder, mutex, queue, register, verifyOrder, withInitial, zookeeper } from "../../check/index.ts";
import { warningsOf } from "../support/warnings.ts";

const historyOf = (...calls) => ({
  operations: calls.map((call, i) => ({ process: "ann", called: 2 * i, returned: 2 * i + 1, order: i, ...call })),
});
const IMPOSSIBLE = historyOf({ input: 1, output: 3 });
const POSSIBLE = historyOf({ input: 1, output: 1 });
const counter = { init: () => 0, step: (sum, n, output = sum + n) => (output === sum + n ? output : undefined) };

describe.each(Object.entries({ findOrder, verifyOrder }))("%s", (_, check) => {
  test.each([
    ["step", async () => undefined],
    ["step", () => Promise.reject(new Error("impossible"))],
    ["init", async () => 0],
    ["isRead", async () => false],
    ["partition", async () => []],
  ])("refuses a model whose %s returns a promise", (name, method) => {
    const history = historyOf({ input: 1, output: 3, order: 1 }, { input: 1, order: name === "isRead" ? 1 : 2 });
    expect(() => check(history, { ...counter, [name]: method })).toThrow(`the model's ${name} returned a promise`);
  });

  test("names a wrong argument", () => {
    expect(() => check(counter, POSSIBLE)).toThrow("expected a history");
    expect(() => check(POSSIBLE.operations, counter)).toThrow("expected a history");
    expect(() => check(POSSIBLE, "register")).toThrow("expected a model");
  });

  test("does not warn of further fields, of the states false and null, or of a model that is a class", async () => {
    class Cell {
      #initial = 0;
      init() {
        return this.#initial;
      }
      step(_state, value) {
        return value;
      }
    }
    const lock = { init: () => null, step: (_owner, { name = null }) => name };
    const warnings = await warningsOf(() => {
      check(historyOf({ input: 1, output: 1, note: "" }), counter);
      check(historyOf({ input: false, output: "ok" }, { input: null, output: "ok" }), new Cell());
      check(historyOf({ input: { name: "ann" }, output: true }, { input: {}, output: true }), lock);
      check(historyOf({ input: { f: "create", path: "/a" }, output: { path: "/a", error: undefined } }), zookeeper);
      check(historyOf({ input: { f: "release" }, output: true }), withInitial(mutex, true));
    });
    expect(warnings).toEqual([]);
  });
});

test("findOrder refuses a limit that is not a number", () => {
  expect(() => findOrder({ operations: [] }, register, { steps: NaN })).toThrow("steps must be a number");
});

const refusingWithNull = { init: () => null, step: (...args) => counter.step(...args) ?? null };
test.each([
  ["step returned false", IMPOSSIBLE, { ...counter, step: (sum, n, output) => output === sum + n && output }],
  ["step returned null", historyOf({ input: 1, output: 1 }, { input: 1, output: 9 }), refusingWithNull],
  ["step returned [false, …]", IMPOSSIBLE, { ...counter, step: (sum, n, output) => [output === sum + n, sum + n] }],
  ["keyOf returned undefined", historyOf({ input: 1, output: 1 }, { input: 1, output: 1 }), { ...counter, keyOf() {} }],
  ["partition returned no operation", IMPOSSIBLE, { ...counter, partition: () => [] }],
  ['ignores the field "result"', historyOf({ input: 1, result: 3 }), counter],
  ['not "enque"', historyOf({ input: { f: "enque", value: 1 } }), queue],
])("findOrder warns: %s", async (text, history, model) => {
  const warnings = await warningsOf(() => expect(findOrder(history, model).kind).toBe("linearizable"));
  expect(warnings).toEqual([expect.stringContaining(text)]);
});

test("findOrder warns of a number in place of its limits", async () => {
  expect(await warningsOf(() => findOrder(POSSIBLE, counter, 100))).toEqual([expect.stringContaining("a number")]);
});

test("verifyOrder warns of a claimed order that is not a number", async () => {
  const history = historyOf({ input: 1, output: 1, order: NaN });
  expect(await warningsOf(() => verifyOrder(history, counter))).toEqual([expect.stringContaining('"order"')]);
});

test("a model whose step is a generator function is refused", () => {
  const operations = [{ process: "ann", called: 1, returned: 2, input: 1, output: 3 }];
  const model = {
    init: () => 0,
    *step(state) {
      yield state;
    },
  };
  expect(() => findOrder({ operations }, model)).toThrow("generator function");
});
