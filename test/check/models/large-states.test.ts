import * as fc from "fast-check";
import { expect, test } from "vitest";
import { findOrder as findWithCopies } from "../../../check/find-order.ts";
import { findOrder, map, multiRegister, queue, withInitial } from "../../../check/index.ts";
import { forLargeStates } from "../../../check/models/large-states.ts";
import { SharedQueue } from "../../../check/models/shared-queue.ts";

const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const enqueue = (value) => ({ input: { f: "enqueue", value } });
const dequeue = (output) => ({ input: { f: "dequeue" }, output });
const txn = (...value) => ({ input: { f: "txn", value }, output: value });
const append = (value) => ({ input: { f: "append", key: "k", value } });
const put = (value) => ({ input: { f: "put", key: "k", value } });
const get = (output) => ({ input: { f: "get", key: "k" }, output });
const historyOf = (calls) => ({
  operations: calls.map(({ input, output, lasts = 1 }, i) => ({
    process: i,
    called: 2 * i,
    returned: 2 * i + lasts,
    input,
    output: lasts === Infinity ? undefined : output,
  })),
});

test("each element of a long backlog is read a constant number of times", () => {
  let reads = 0;
  const element = (i) => ({
    get id() {
      if (++reads > 50_000) throw new Error("the backlog is read at every step");
      return i;
    },
  });
  const calls = [...times(10_000, (i) => enqueue(element(i))), ...times(10_000, (id) => dequeue({ id }))];
  expect(findOrder(historyOf(calls), queue).kind).toBe("linearizable");
});

test("a violation in a long queue has the same explanation", () => {
  const history = historyOf([...times(100, enqueue), dequeue("a"), dequeue(1)]);
  const model = withInitial(queue, ["a"]);
  expect(findOrder(history, model)).toEqual({ ...findWithCopies(history, model), kind: "violation" });
});

test("queues that differ only in their dequeued elements are one state", () => {
  const empty = SharedQueue.of([]);
  expect(empty.with(1).with(3).withoutFirst()).toBe(empty.with(2).withoutFirst().with(3));
  expect(empty.with(1)).not.toBe(empty.with("1"));
});

test("a caller's own step keeps its array", () => {
  const bounded = { ...queue, step: (state, ...rest) => (state.length > 50 ? undefined : queue.step(state, ...rest)) };
  expect(findOrder(historyOf(times(100, enqueue)), bounded).kind).toBe("violation");
});

const value = fc.constantFrom(1, "1", [1]);
const result = fc.option(value);
const access = fc.tuple(fc.constantFrom("r", "w"), fc.nat(1), result);

const text = fc.constantFrom("", "1", "1".repeat(100), "1".repeat(200));

test.each([
  ["map", map, times(40, () => append("")), fc.oneof(text.map(append), value.map(put), text.map(get))],
  ["queue", queue, [...times(40, enqueue), ...times(40, dequeue)], fc.oneof(value.map(enqueue), result.map(dequeue))],
  ["multi-register", multiRegister, times(40, (i) => txn(["w", i, 1])), access.map((one) => txn(one))],
])("%s: shared and copied states give the same verdicts", async (_, model, prefix, call) => {
  expect(forLargeStates(model, historyOf(prefix).operations)).not.toBe(model);
  const timed = fc.tuple(call, fc.constantFrom(1, 5, 11, Infinity)).map(([one, lasts]) => ({ ...one, lasts }));
  const kinds = new Set();
  for (const calls of await fc.sample(fc.array(timed, { minLength: 3 }), { seed: 1, numRuns: 200 })) {
    const history = historyOf([...prefix, ...calls]);
    const { kind } = findWithCopies(history, model);
    expect(findOrder(history, model).kind).toBe(kind);
    kinds.add(kind);
  }
  expect(kinds).toEqual(new Set(["linearizable", "violation"]));
});

test("appended texts have short keys, which are equal exactly for equal texts", () => {
  const pieces = times(500, (i) => `${i}:`);
  const model = forLargeStates(map, pieces.map(append));
  const empty = model.init();
  const keyAfter = (calls) => model.keyOf(calls.reduce((state, { input }) => model.step(state, input), empty));
  const key = keyAfter(pieces.map(append));
  expect(key.length).toBeLessThan(200);
  expect(keyAfter([put(pieces.join(""))])).toBe(key);
  expect(keyAfter(pieces.with(0, "1:").map(append))).not.toBe(key);
  expect(keyAfter([put(key)])).not.toBe(key);
});

test("an explanation shortens a long queue, and sorts registers by number", () => {
  expect(queue.describeState(times(100, Number))).toBe("it holds 0, 1, 2, 3, 4, 5, 6, 7, 8, 9 and 90 more");
  const history = historyOf([txn(...times(40, (i) => ["w", i, 1])), txn(["r", 0, 2])]);
  expect(JSON.stringify(findOrder(history, multiRegister))).toContain("0 holds 1, 1 holds 1, 2 holds 1");
});
