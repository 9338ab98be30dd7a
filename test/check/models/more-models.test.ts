/** The mutex and multi-register models, and the validation of operations from files. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { MutexInput, Operation } from "../../../check/index.ts";
import { findInvalidOperation, guessModel, MODELS } from "../../../check/models/table.ts";
import { findOrder, mutex, readHistory, writeEdn } from "../../../check/index.ts";
import { findIgnored } from "../../../check/models/unchecked.ts";

/** The inferred model, and its error or verdict. */
function check(text: string): string {
  const recorded = readHistory(text);
  const name = guessModel(recorded)!;
  const { model } = MODELS[name]!;
  return `${name}: ${findInvalidOperation(recorded, model) ?? findOrder(recorded, model).kind}`;
}
const edn = (...calls: readonly (readonly [f: string, asked: string, type: string, got?: string])[]): string =>
  calls
    .map(
      ([f, asked, type, got = asked], i) =>
        `{:process ${i} :type :invoke :f :${f} :value ${asked}}\n{:process ${i} :type :${type} :f :${f} :value ${got}}\n`,
    )
    .join("");
const json = (input: object, output?: unknown): string =>
  JSON.stringify({ process: 0, called: 0, returned: 1, input, output });

test("mutex model: there is one holder at a time, and an unanswered release may have taken effect", () => {
  const acquire = ["acquire", "nil", "ok"] as const;
  expect(check(edn(acquire, acquire))).toBe("mutex: violation");
  expect(check(edn(acquire, ["release", "nil", "fail"], acquire))).toBe("mutex: violation");
  expect(check(edn(acquire, ["release", "nil", "info"], acquire))).toBe("mutex: linearizable");
  expect(check(edn(["acquire", "[1 nil]", "ok"], ["acquire", "[2 nil]", "ok"]))).toBe("mutex: linearizable");
  expect(check(json({ f: "acquire" }, false))).toBe("mutex: violation");
});

test("mutex model: the linearizability search agrees with brute force, although operations block", async () => {
  type Call = Operation<MutexInput>;
  const hasOrder = (left: readonly Call[], held: boolean): boolean =>
    left.every(({ returned }) => returned === Infinity) ||
    left.some((one) => {
      if (left.some(({ returned }) => returned < one.called)) return false;
      const succeeds = held === (one.input.f === "release");
      const rest = left.filter((other) => other !== one);
      return succeeds === (one.output !== false) && hasOrder(rest, succeeds ? !held : held);
    });
  const call = fc
    .tuple(fc.constantFrom("acquire", "release"), fc.nat(8), fc.nat(4), fc.constantFrom("ok", "ok", "refused", "lost"))
    .map(([f, called, lasts, end]): Call => {
      const returned = end === "lost" ? Infinity : called + lasts;
      return { process: 0, called, returned, input: { f }, output: end === "refused" ? false : undefined };
    });
  const agrees = fc.property(fc.array(call, { maxLength: 7 }), (operations) => {
    const { kind } = findOrder({ operations, pipelined: true }, mutex);
    expect(kind).toBe(hasOrder(operations, false) ? "linearizable" : "violation");
  });
  await fc.assert(agrees, { seed: 1, numRuns: 5000 });
});

test("multi-register model: a txn is atomic, also in a history where every txn has two parts", () => {
  const history = (x: string, y: string): string =>
    edn(
      ["txn", "[[:write :x 1] [:w :y 1]]", "info"],
      ["txn", "[[:read :x nil] [:r :y nil]]", "ok", `[[:read :x ${x}] [:r :y ${y}]]`],
    );
  expect(check(history("1", "1"))).toBe("multi-register: linearizable");
  expect(check(history("nil", "nil"))).toBe("multi-register: linearizable");
  expect(check(history("1", "nil"))).toBe("multi-register: violation");
  expect(check(writeEdn(readHistory(history("1", "nil"))))).toBe("multi-register: violation");
});

test.each([
  [json({ f: "read", value: 7 }), 'register: line 1: this read returned and has no "output"'],
  [json({ f: "get", key: 1 }), 'map: line 1: this get returned and has no "output"'],
  [json({ f: "getData", path: "/a" }), 'zookeeper: line 1: this getData returned and has no "output"'],
  [json({ f: "txn", value: [["read", "x", 7]] }), 'multi-register: line 1: this txn returned and has no "output"'],
  [json({ f: "txn", value: [["read", "x"]] }, [7]), "multi-register: line 1: a txn answers with its own list"],
  [json({ f: "txn", value: [["append", "x", 1]] }), "multi-register: line 1: a txn needs a value that is a list"],
  [json({ f: "create", path: "/a" }, "/a"), "zookeeper: line 1: an answer is an object"],
  [json({ f: "delete", path: "a" }), "zookeeper: line 1: path is a path"],
  [json({ f: "write" }), "register: line 1: a write needs a value"],
])("a model rejects the malformed operation %s, and says what is wrong", (text, complaint) => {
  expect(check(text)).toContain(complaint);
});

test("a history in which every operation failed is reported as such", () => {
  expect(() => readHistory(edn(["cas", "[1 2]", "fail"]))).toThrow("every operation failed");
});

test("each field of a history that the model ignores gets one warning", () => {
  const lines = [json({ f: "write", value: 1, Key: "a" }, "timeout"), json({ f: "write", value: 1, Key: "b" })];
  expect(findIgnored(readHistory([...lines, json({ f: "read", value: null }, 1)].join("\n")), "register")).toEqual([
    'line 1: the model register ignores "input.Key" of write',
    'line 1: the model register ignores "output" of write',
  ]);
});
