/** History files: parsing, error positions, and round trips. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { History, Operation } from "../../../check/index.ts";
import { findOrder, FormatError, readHistory, writeEdn, writeJson } from "../../../check/index.ts";
import { guessModel, MODELS } from "../../../check/models/table.ts";

/** A history without its line numbers. */
function operationsIn(text: string): readonly Operation[] {
  return readHistory(text).operations;
}

test("reads Jepsen's EDN, as one vector or one map per line, with and without tags", () => {
  const events = [
    "{:type :invoke, :f :write, :value 3, :process 0, :time 3291485317, :index 0}",
    "{:process :nemesis, :type :info, :f :start, :value nil}",
    "{:type :invoke, :f :read, :value nil, :process 1, :time 3296209422, :index 1}",
    "{:type :ok, :f :read, :value 3, :process 1}",
    "{:type :invoke, :f :cas, :value [3 4], :process 1}",
    '{:type :fail, :f :cas, :value [3 4], :process 1, :error [:duplicate-key "…"]}',
    "{:type :info, :f :write, :value 3, :process 0, :error :timeout}",
    "{:type :invoke, :f :cas, :value [3 5], :process 1}",
    "{:type :ok, :f :cas, :value [3 5], :process 1}",
  ];
  const expected = [
    { process: 0, called: 1, returned: Infinity, input: { f: "write", value: 3 } },
    { process: 1, called: 3, returned: 4, input: { f: "read" }, output: 3 },
    { process: 1, called: 8, returned: 9, input: { f: "cas", value: [3, 5] }, output: true },
  ];
  expect(operationsIn(events.join("\n"))).toEqual(expected);
  const inVector = operationsIn(`; a comment\n#_ignored [${events.join("\n")}]`);
  expect(inVector).toEqual(expected.map((one) => ({ ...one, called: one.called + 1, returned: one.returned + 1 })));
  expect(operationsIn(events.map((event) => `#jepsen.history.Op${event}`).join("\n"))).toEqual(expected);
});

test("reads jepsen.independent histories, whose values are pairs of key and value", () => {
  const text = `
    {:process 0, :type :invoke, :f :write, :value ["x" 1]}
    {:process 0, :type :ok,     :f :write, :value ["x" 1]}
    {:process 0, :type :invoke, :f :cas,   :value ["x" [1 2]]}
    {:process 1, :type :invoke, :f :read,  :value ["y" nil]}
    {:process 1, :type :ok,     :f :read,  :value ["y" nil]}`;
  expect(operationsIn(text)).toMatchObject([
    { input: { f: "write", key: "x", value: 1 } },
    { input: { f: "cas", key: "x", value: [1, 2] }, returned: Infinity },
    { input: { f: "read", key: "y" }, output: null },
  ]);
});

test("EDN: sets are equal in any order, and any character literal is read", () => {
  const [write, read] = operationsIn(`
    {:process 0, :type :invoke, :f :write, :value [#{1 :a "b"} \\( \\, \\" \\;]}
    {:process 0, :type :ok,     :f :write, :value nil}
    {:process 0, :type :invoke, :f :read,  :value nil}
    {:process 0, :type :ok,     :f :read,  :value [#{"b" 1 :a} \\( \\, \\" \\;]}`);
  expect(write!.input).toEqual({ f: "write", value: read!.output });
  expect(read!.output).toContain("(");
});

test("reads Jepsen's history tables, alone and inside a log", () => {
  const text = `
0	:invoke	:write	2
INFO  jepsen.util - 1	:invoke	:read	nil
INFO  jepsen.core - nothing of interest
INFO  jepsen.util - 1	:ok	:read	2
0	:info	:write	:timed-out
:nemesis	:info	:start	nil`;
  expect(operationsIn(text)).toEqual([
    { process: 0, called: 2, returned: Infinity, input: { f: "write", value: 2 } },
    { process: 1, called: 3, returned: 5, input: { f: "read" }, output: 2 },
  ]);
});

test("reads a JSON history, either as one operation per line after a header, or as one array", () => {
  const lines = [
    `{"model": "register", "pipelined": true}`,
    `{"process": "ann", "called": 1, "returned": 4, "input": {"f": "write", "value": 7}, "order": 2}`,
    `{"process": "ann", "called": 2, "input": {"f": "read"}}`,
  ];
  const whole = {
    model: "register",
    pipelined: true,
    operations: [
      { process: "ann", called: 1, returned: 4, input: { f: "write", value: 7 }, order: 2 },
      { process: "ann", called: 2, returned: Infinity, input: { f: "read" } },
    ],
  };
  expect(readHistory(lines.join("\n"))).toEqual({ ...whole, lines: [2, 3] });
  expect(readHistory(`[\n${lines.join(",\n")}\n]\n`)).toEqual({ ...whole, lines: [3, 4] });
});

test("a history file may begin with a byte order mark", () => {
  expect(operationsIn(`\uFEFF{"process": 1, "called": 0, "input": {"f": "read"}}`)).toHaveLength(1);
});

test("history timestamps in nanoseconds since 1970 are read without rounding", () => {
  const text = `{"process": 1, "called": 1700000000000000001, "returned": 1700000000000000002, "input": {"f": "read"}}`;
  expect(operationsIn(text)).toMatchObject([{ called: 0, returned: 1 }]);
});

test.each([
  ["", "line 1: there is no operation in it"],
  ["hello\n", "line 1: there is no operation in it"],
  ["[]", "line 1: there is no operation in it"],
  [
    `{"process": 1, "called": 1, "input": {"f": "read"}}\n{"process": 1, "cal`,
    "line 2, column 21: the file ends inside text that began on line 2",
  ],
  [`{"process": 1, "called": 1,\n{"process": 1}`, "line 2, column 1: a name in quotes should be here, not {"],
  [`[{"process": 1, "called": 1, "input": {}}`, "line 1, column 42: the file ends, and ] is missing"],
  [`[{"process": 1, "called": 1, "input": {}}] 7`, "line 1, column 44: nothing should follow the last ]"],
  [`{"process": 1 "called": 1}`, 'line 1, column 15: "," is missing before "'],
  [`{"process": 1, "called": 01x}`, "line 1, column 26: 01x is no value in JSON"],
  [
    `{"process": 1, "called": 1, "inptu": {}}`,
    'line 1: "inptu" is none of process, called, returned, input, output, order',
  ],
  [`{"process": 1, "called": "noon", "input": {}}`, "line 1: an operation needs a number for when it was called"],
  [`{"called": 1, "input": {}}`, "line 1: an operation needs a process, a number or a name"],
  [`{"pipelined": 1}`, "line 1: pipelined is true or false"],
  [
    `{:process 0, :type :invoke, :f :read}\n\n{:process 0, :type :ok`,
    "line 3, column 23: the file ends inside what began with { on line 3",
  ],
  [`{:process 0, :type :ok, :f :read, :value 1}`, "line 1: process 0 has an answer, and had not called"],
  [
    `{:process 0, :type :invoke, :f :read}\n{:process 0, :type :invoke, :f :read}`,
    "line 2: process 0 calls, and waits for an answer since line 1",
  ],
  [
    `{:process 0, :type :invoke, :f :read}\n{:process 0, :type :ok, :f :write}`,
    "line 2: this answers a write; on line 1 it was a read",
  ],
  [`{:process 0, :f :read}`, "line 1: an operation needs a :type"],
  [`{:process 0, :type :maybe, :f :read}`, "line 1: :maybe is no type of operation"],
  [`{:type :invoke, :f :read, :value "\\q"}`, "line 1, column 37: \\q means nothing in text"],
  [`{:a ${"[".repeat(300)}`, "line 1, column 204: this is nested too deeply to be a history"],
])("refuses the malformed history %j", (text, message) => {
  expect(() => readHistory(text)).toThrow(FormatError);
  expect(() => readHistory(text)).toThrow(message);
});

test.each(["#_ ", "#tag "])("refuses a long chain of %j, which would overflow the stack", (prefix) => {
  expect(() => readHistory(`{:a ${prefix.repeat(100_000)}1}`)).toThrow("this is nested too deeply to be a history");
});

test("a history with an operation that its model does not support gets an error message", () => {
  const complaint = (name: string, input: unknown, output?: unknown): string | undefined =>
    MODELS[name]!.model.complaint!(input, output);
  expect(complaint("register", { f: "txn" })).toBe('a register knows read, write and cas, not "txn"');
  expect(complaint("register", { f: "cas", value: 3 })).toBe("a cas needs a value [from, to]");
  expect(complaint("register", { f: "write" })).toBe("a write needs a value");
  expect(complaint("register", { f: "read", key: null })).toBe("a key is a string or a number, not null");
  expect(complaint("map", { f: "get" })).toBe("a get needs a key");
  expect(complaint("queue", { f: "enqueue", value: null })).toBe("an enqueue needs a value that is not null");
  expect(complaint("zookeeper", { f: "constructor" })).toMatch(/^ZooKeeper knows create, .*, not "constructor"$/);
  expect(complaint("zookeeper", { f: "create" })).toBe("a create needs path");
  expect(complaint("zookeeper", { f: "create", path: "a" })).toBe('path is a path that begins with /, not "a"');
  expect(complaint("zookeeper", { f: "create", path: "/a", ttl: 1 })).toBe(
    '"ttl" is none of f, path, data, sequential, session',
  );
  expect(complaint("zookeeper", { f: "multi", operations: [{ f: "exists", path: "/" }] })).toBe(
    "a multi holds create, setData, delete, check, not exists",
  );
  expect(complaint("zookeeper", { f: "delete", path: "/a" }, "ok")).toBe(
    'an answer is an object with some of error, failed, path, version, data, results, not "ok"',
  );
  expect(complaint("zookeeper", { f: "delete", path: "/a" }, { error: -101 })).toBe(
    "in its answer, error is a name, such as NONODE, not -101",
  );
});

const value = fc.oneof(fc.integer(), fc.string(), fc.boolean(), fc.array(fc.integer(), { minLength: 3 }));
const key = fc.constantFrom("x", "y");
const call = fc.oneof(
  fc.record({ input: fc.record({ f: fc.constant("read"), key }), output: fc.option(value) }),
  fc.record({ input: fc.record({ f: fc.constant("write"), key, value }) }),
  fc.record({
    input: fc.record({ f: fc.constant("cas"), key, value: fc.tuple(value, value) }),
    output: fc.boolean(),
  }),
);
const nodeCall = fc.oneof(
  fc.record({
    input: fc.record({ f: fc.constant("create"), path: fc.constant("/a"), sequential: fc.boolean() }),
    output: fc.constantFrom({ path: "/a0000000000" }, { error: "NONODE" }),
  }),
  fc.record({
    input: fc.record({ f: fc.constant("multi"), operations: fc.constant([{ f: "check", path: "/b", version: 1 }]) }),
    output: fc.constantFrom({ results: [{}] }, { error: "NONODE", failed: 0 }),
  }),
);

/** Sequential calls, each by its own process, some without a reply. */
function historiesOf(calls: fc.Arbitrary<{ input: unknown; output?: unknown }>): fc.Arbitrary<History> {
  const operation = fc.record({ call: calls, lasts: fc.option(fc.integer({ min: 0, max: 9 })) });
  return fc.array(operation, { minLength: 1 }).map((all) => ({
    operations: all.map(({ call: { input, output }, lasts }, i): Operation => {
      if (lasts === null) return { process: i, called: i, returned: Infinity, input };
      return { process: i, called: i, returned: i + lasts, input, ...(output === undefined ? {} : { output }) };
    }),
  }));
}

test("a history survives a round trip through JSON", async () => {
  await fc.assert(
    fc.property(fc.oneof(historiesOf(call), historiesOf(nodeCall)), (history) => {
      expect(readHistory(writeJson(history)).operations).toEqual(history.operations);
    }),
  );
});

test("a history keeps its operations and its verdict in a round trip through EDN", async () => {
  await fc.assert(
    fc.property(fc.oneof(historiesOf(call), historiesOf(nodeCall)), (history) => {
      const read = readHistory(writeEdn(history)).operations;
      expect(read.map(({ input, output }) => ({ input, output }))).toEqual(
        history.operations.map(({ input, output }) => ({ input, output })),
      );
      const model = MODELS[guessModel({ ...readHistory(writeJson(history)) })!]!.model;
      expect(findOrder({ operations: read }, model).kind).toBe(findOrder(history, model).kind);
    }),
  );
});

test("EDN output splits a process with concurrent calls into several, as Jepsen requires", () => {
  const operations = [0, 1].map((value) => ({
    process: "ann",
    called: value,
    returned: 5 + value,
    input: { f: "write", value } as const,
  }));
  const read = readHistory(writeEdn({ operations, pipelined: true }));
  expect(read.operations.map(({ process }) => process)).toEqual([0, 1]);
  expect(findOrder(read, MODELS["register"]!.model).kind).toBe("linearizable");
});

test("a JSON history may have comments and trailing commas", () => {
  const { operations } = readHistory('// mine\n[{"process": 1, "called": 1/* s */, "input": {"f": "a//b",},},]');
  expect(operations).toMatchObject([{ called: 1, input: { f: "a//b" } }]);
});
