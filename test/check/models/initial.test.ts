import * as fc from "fast-check";
import { expect, test } from "vitest";
import { findOrder, verifyOrder, withInitial, zookeeper } from "../../../check/index.ts";
import { MODELS } from "../../../check/models/table.ts";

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

test("a tree with initial nodes gets the same verdict in parts as when it is checked whole", async () => {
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
  await fc.assert(property, { numRuns: 1000 });
});

const set = (version, expected = -1) => [{ f: "setData", path: "/a", version: expected }, { version }];
const get = (version) => [{ f: "exists", path: "/a" }, { version }];

test.each([
  ["wraps", 2 ** 31 - 1, [set(-(2 ** 31))], "linearizable"],
  ["skips -1", -3, [set(-2), set(0, -2), set(1, 0)], "linearizable"],
  ["passes -1, as on Apache 3.9", -3, [set(-2), set(-1, -2), get(-1), set(0)], "linearizable"],
  ["skips -1 unseen", -2, [set(), set(), get(1)], "linearizable"],
  ["passes -1 unseen", -2, [set(), set(), get(0)], "linearizable"],
  ["is both -1 and 0", -2, [set(), get(-1), get(0)], "violation"],
  ["is 0 twice", -2, [set(0), set(0)], "violation"],
  ["skips 0", -2, [set(-1), set(1)], "violation"],
  ["skips -2", -3, [set(-1)], "violation"],
])("the verdict on a version that %s", (_, version, calls, verdict) => {
  const model = withInitial(zookeeper, { "/a": { version } });
  for (const check of [findOrder, verifyOrder]) expect(check(inTurn(calls), model).kind).toBe(verdict);
});

test("a read of the last version before -1 may share its order with the write that it shows", () => {
  const { operations } = inTurn([get(-2), set(-2)]);
  const history = { operations: operations.map((one, process) => ({ ...one, process, returned: 9, order: 1 })) };
  const model = withInitial(zookeeper, { "/a": { version: -3 } });
  for (const check of [findOrder, verifyOrder]) expect(check(history, model).kind).toBe("linearizable");
});

test("overlapping and unanswered calls around version -1 check, whether or not the leader skips it", async () => {
  const model = withInitial(zookeeper, { "/a": { version: -3 } });
  const call = fc.record({
    kind: fc.constantFrom("read", "write", "conditional"),
    reply: fc.constantFrom("whole", "without version", "lost"),
    overlap: fc.nat(4),
  });
  const property = fc.property(fc.constantFrom(-1, 0), fc.array(call), (restart, calls) => {
    let version = -3;
    const operations = calls.map(({ kind, reply, overlap }, i) => {
      const [input] = kind === "read" ? get() : set(undefined, kind === "write" ? -1 : version);
      if (kind !== "read") version = version === -2 ? restart : version + 1;
      const sent = { process: i, input, called: i - overlap, returned: Infinity };
      return reply === "lost" ? sent : { ...sent, returned: i + overlap, output: reply === "whole" ? { version } : {} };
    });
    fc.pre(calls.some(({ reply }) => reply !== "lost"));
    expect(findOrder({ operations }, model).kind).toBe("linearizable");
  });
  await fc.assert(property, { numRuns: 2000 });
});

test("a full counter repeats its last number", () => {
  const create = (path) => [{ f: "create", path, sequential: true }, { path: `${path}2147483647` }];
  const model = withInitial(zookeeper, { "/": { counter: 2 ** 31 - 1 } });
  expect(findOrder(inTurn([create("/a"), create("/b")]), model).kind).toBe("linearizable");
});
