import { expect, test } from "vitest";
import { findOrder, multiRegister, queue, readHistory } from "../../check/index.ts";
import { willAllocate, withGauge } from "../../check/memory.ts";
import { shortTexts } from "../../check/models/short-texts.ts";

const MUCH = 2 ** 20;
const isFull = () => true;

test("work that has caught the error of a full memory has no result", () => {
  const work = () => {
    try {
      willAllocate(MUCH);
    } catch {
      return "violation";
    }
    return "linearizable";
  };
  expect(withGauge(isFull, work)).toBeUndefined();
  expect(work()).toBe("linearizable");
});

const throwing = (error) => () => {
  const step = () => {
    throw error;
  };
  return findOrder({ operations: [{ process: 1, called: 0, returned: 1, input: 1 }] }, { init: () => 0, step });
};

test("a table that V8 cannot enlarge makes a check undecided, and a model's own error is passed on", () => {
  expect(throwing(new RangeError("Map maximum size exceeded"))()).toMatchObject({
    kind: "undecided",
    outOfMemory: true,
  });
  expect(throwing(new RangeError("no such account"))).toThrow("no such account");
});

test("short texts are equal exactly for equal values", () => {
  const long = "x".repeat(200);
  const texts = [long, [long], `${long}y`, "@0", [long], long].map(shortTexts());
  expect(texts.map((text) => texts.indexOf(text))).toEqual([0, 1, 2, 3, 1, 0]);
  expect(texts.join("").length).toBeLessThan(30);
});

const long = (end) => "x".repeat(200) + end;
const txn = (...access) => ({ input: { f: "txn", value: [access] }, output: [access] });
test.each([
  ["queue", queue, { input: { f: "enqueue", value: long("a") } }, (output) => ({ input: { f: "dequeue" }, output })],
  ["multi-register", multiRegister, txn("w", 1, long("a")), (value) => txn("r", 1, value)],
])("%s: long values that differ only at their end get different verdicts", (_, model, write, read) => {
  const kindOf = (end) => {
    const operations = [write, read(long(end))].map((one, i) => ({
      process: 1,
      called: i * 2,
      returned: i * 2 + 1,
      ...one,
    }));
    return findOrder({ operations }, model).kind;
  };
  expect(["a", "b"].map(kindOf)).toEqual(["linearizable", "violation"]);
});

test("a gap between operations may have any length", () => {
  const text = `{:process 0 :type :invoke :f :read}${";\n".repeat(5e6)}{:process 1 :type :invoke :f :read}`;
  expect(readHistory(text).lines).toEqual([1, 5e6 + 1]);
});
