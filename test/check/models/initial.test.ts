import fc from "fast-check";
import { expect, test } from "vitest";
import { findOrder, MODELS, verifyOrder, withInitial, zookeeper } from "../../../check/index.ts";

const inTurn = (calls) => ({
  operations: calls.map(([input, output], i) => ({
    process: 1,
    called: 2 * i,
    returned: 2 * i + 1,
    order: i,
    input,
    output,
  })),
});

test.each([
  ["register", 0, { f: "read" }, 0],
  ["map", { 7: "a" }, { f: "get", key: 7 }, "a"],
  ["queue", [1, 2], { f: "dequeue" }, 1],
  ["mutex", true, { f: "release" }, true],
  ["multi-register", { x: 1 }, { f: "txn", value: [["read", "x"]] }, [["read", "x", 1]]],
  ["zookeeper", { "/a/b": { data: "x", version: 3 } }, { f: "getData", path: "/a/b" }, { data: "x", version: 3 }],
  ["zookeeper", { "/": { counter: 9 } }, { f: "create", path: "/n", sequential: true }, { path: "/n0000000009" }],
])("the %s model begins with %j", (name, initial, input, output) => {
  const { model } = MODELS[name];
  for (const check of [findOrder, verifyOrder]) {
    expect(check(inTurn([[input, output]]), model).kind).toBe("violation");
    expect(check(inTurn([[input, output]]), withInitial(model, initial)).kind).toBe("linearizable");
  }
});

test.each([
  ["queue", 1, "a list"],
  ["map", [], "an object"],
  ["zookeeper", { a: "" }, "is no path"],
  ["zookeeper", { "/a": { verson: 1 } }, "verson"],
  ["zookeeper", { "/a": { session: "s" }, "/a/b": "" }, "NOCHILDRENFOREPHEMERALS"],
])("the %s model refuses to begin with %j", (name, initial, message) => {
  expect(() => withInitial(MODELS[name].model, initial)).toThrow(message);
});

test("a tree with initial nodes gets the same verdict in parts as when it is checked whole", () => {
  const model = withInitial(zookeeper, { "/a/b": "", "/c/e": { session: "s" } });
  const path = fc.constantFrom("/a", "/a/b", "/a/b/x", "/c", "/c/e", "/c/e/x");
  const call = fc.oneof(
    { weight: 6, arbitrary: fc.record({ f: fc.constantFrom("create", "delete", "exists"), path }) },
    fc.constant({ f: "closeSession", session: "s" }),
  );
  const outputs = [undefined, "NONODE", "NODEEXISTS", "NOTEMPTY", "NOCHILDRENFOREPHEMERALS"].map((error) => ({
    error,
  }));
  const property = fc.property(fc.array(call), fc.nat(15), (inputs, wrong) => {
    let state = model.init();
    const calls = inputs.map((input, i) => {
      const output = outputs.find((one) => (model.step(state, input, one) === undefined) === (i === wrong));
      state = model.step(state, input, undefined);
      return [input, output];
    });
    expect(findOrder(inTurn(calls), model).kind).toBe(wrong < inputs.length ? "violation" : "linearizable");
  });
  fc.assert(property, { numRuns: 1000 });
});
