/** Small histories with known verdicts, for both checkers (findOrder and verifyOrder). */
import { expect, test } from "vitest";
import type { Operation, QueueInput, QueueOutput, RegisterInput, RegisterOutput, Value } from "../../check/index.ts";
import { findOrder, HistoryError, queue, register, verifyOrder } from "../../check/index.ts";

type RegisterOperation = Operation<RegisterInput, RegisterOutput>;

/** Parses rows such as `ann 0-4 write 1`, `bob 2-3 read 1`, `eve 3- cas 1 2`. */
function drawn(text: string): RegisterOperation[] {
  return text
    .trim()
    .split("\n")
    .map((row) => {
      const [process = "", when = "", f = "", ...words] = row.trim().split(/\s+/);
      const [called, returned] = when.split("-");
      const times = { process, called: Number(called), returned: returned === "" ? Infinity : Number(returned) };
      const [first = null, second = null, refused] = words.map((word) => (word === "null" ? null : Number(word)));
      if (f === "read") return { ...times, input: { f }, output: returned === "" ? undefined : first };
      if (f === "write") return { ...times, input: { f, value: first } };
      return {
        ...times,
        input: { f: "cas", value: [first, second] },
        output: returned === "" ? undefined : refused === undefined,
      };
    });
}

const RIGHT = {
  "nothing happened": [],
  "one after the other": drawn(`
    ann 0-1 write 1
    ann 2-3 read  1
    ann 4-5 cas   1 2
    ann 6-7 read  2`),
  "what overlaps may come in any order": drawn(`
    ann 0-4 write 1
    bob 1-3 write 2
    eve 5-6 read  1`),
  "what touches overlaps": drawn(`
    ann 0-1 write 1
    bob 1-2 read  null`),
  "a write without an answer may have happened, much later": drawn(`
    ann 0-  write 1
    bob 1-2 read  null
    eve 3-4 read  null
    bob 5-6 read  1`),
  "or never": drawn(`
    ann 0-  write 1
    bob 1-2 write 2
    eve 3-4 read  2`),
  "a cas can be what makes a read right": drawn(`
    ann 0-1 write 1
    bob 2-9 cas   1 2
    eve 3-4 read  1
    eve 5-6 read  2`),
};

const WRONG = {
  "a stale read": drawn(`
    ann 0-1 write 1
    ann 2-3 write 2
    bob 4-5 read  1`),
  "two that saw the same writes in different orders": drawn(`
    ann 0-9 write 1
    bob 0-9 write 2
    eve 1-2 read  1
    eve 3-4 read  2
    joe 3-4 read  2
    joe 5-6 read  1
    joe 7-8 read  2`),
  "an unanswered write that happened twice": drawn(`
    ann 0-  write 1
    bob 1-2 read  1
    bob 3-4 write 2
    bob 5-6 read  1`),
  "a value from nowhere": drawn(`
    ann 0-1 read  7`),
  "a write seen before it was asked for": drawn(`
    bob 0-1 read  1
    ann 2-3 write 1`),
  "a cas that should have been refused": drawn(`
    ann 0-1 write 1
    ann 2-3 cas   2 3`),
};

test.each(Object.entries(RIGHT))("the checker accepts a linearizable history: %s", (_, operations) => {
  const verdict = findOrder({ operations }, register);
  expect(verdict.kind).toBe("linearizable");
  // verifyOrder accepts the order that was found.
  const order = verdict.kind === "linearizable" ? verdict.order : [];
  const claimed = operations.map((one) => ({ ...one, order: order.includes(one) ? order.indexOf(one) : undefined }));
  expect(verifyOrder({ operations: claimed }, register).kind).toBe("linearizable");
});

test.each(Object.entries(WRONG))("the checker rejects a non-linearizable history: %s", (_, operations) => {
  expect(findOrder({ operations }, register).kind).toBe("violation");
});

test("a violation names the result that cannot be explained, and the longest valid order", () => {
  const operations = drawn(`
    ann 0-1 write 1
    ann 2-3 write 2
    eve 2-  write 3
    bob 4-5 read  1`);
  const verdict = findOrder({ operations }, register);
  expect(verdict).toMatchObject({ kind: "violation", operation: operations[3] });
  expect(verdict.kind === "violation" && verdict.explanation).toBe(
    `
No order of the operations explains this answer:
  process bob: read → 1 (called at 4, answered at 5)
The longest linearizable prefix has length 2. It ends with
  process ann: write 1 (called at 0, answered at 1)
  process ann: write 2 (called at 2, answered at 3)
Then it holds 2.
None of these concurrent operations makes it possible:
  process eve: write 3 (called at 2, no answer)`.trim(),
  );
});

test("verifyOrder() rejects an order that breaks real time or the model, or has two writes at one position", () => {
  const [write, read] = drawn(`
    ann 0-1 write 1
    bob 2-3 read  1`);
  const judge = (...operations: RegisterOperation[]): string => {
    const verdict = verifyOrder({ operations }, register);
    return verdict.kind === "violation" ? verdict.explanation : verdict.kind;
  };
  expect(judge({ ...write!, order: 1 }, { ...read!, order: 2 })).toBe("linearizable");
  expect(judge({ ...write!, order: 2 }, { ...read!, order: 1 })).toBe(
    `
The claimed order has
  process bob: read → 1 (called at 2, answered at 3)
before
  process ann: write 1 (called at 0, answered at 1)
which was answered before the other was called.`.trim(),
  );
  expect(judge({ ...write!, order: 1 }, { ...read!, output: 5, order: 2 })).toBe(
    `
The claimed order has no place for
  process bob: read → 5 (called at 2, answered at 3)
right after
  process ann: write 1 (called at 0, answered at 1)
when it holds 1.`.trim(),
  );
  expect(judge({ ...write!, order: 1 }, { ...write!, process: "eve", order: 1 })).toMatch(
    /^Two operations claim place 1/,
  );
});

test("verifyOrder accepts a read at the same position as the write that it saw, in either call order", () => {
  const operations = drawn(`
    bob 0-9 read  1
    ann 1-2 write 1`).map((one) => ({ ...one, order: 5 }));
  expect(verifyOrder({ operations }, register).kind).toBe("linearizable");
});

test("verifyOrder() requires a position for every answered operation, but not for unanswered ones", () => {
  const [write, read] = drawn(`
    ann 0-  write 1
    bob 2-3 read  null`);
  expect(verifyOrder({ operations: [write!, { ...read!, order: 1 }] }, register).kind).toBe("linearizable");
  expect(() => verifyOrder({ operations: [write!, read!] }, register)).toThrow(
    new HistoryError(1, "it was answered, and the history does not say where it belongs (`order`)"),
  );
});

test("verifyOrder() lets an unanswered write take effect at most once, and only after its call", () => {
  const judge = (text: string): string => {
    const operations = drawn(text).map((one, order) => (one.returned === Infinity ? one : { ...one, order }));
    const verdict = verifyOrder({ operations }, register);
    return verdict.kind === "violation" ? verdict.explanation : verdict.kind;
  };
  expect(
    judge(`
    ann 0-  write 7
    bob 1-2 read  7`),
  ).toBe("linearizable");
  expect(
    judge(`
    ann 0-  write 1
    bob 1-2 write 2
    eve 3-4 read  1
    eve 5-6 read  2`),
  ).toBe(
    `
The claimed order has no place for
  process eve: read → 2 (called at 5, answered at 6)
whichever of those without an answer happened.`.trim(),
  );
  expect(
    judge(`
    bob 0-1 read  7
    ann 2-  write 7`),
  ).toContain("no place for\n  process bob: read → 7");
});

test("a malformed history throws instead of getting a verdict", () => {
  const complaint = (operations: RegisterOperation[], pipelined = false): string => {
    try {
      return findOrder({ operations, pipelined }, register).kind;
    } catch (error) {
      return (error as HistoryError).message;
    }
  };
  const [first] = drawn("ann 3-5 read null");
  expect(complaint([{ ...first!, returned: 2 }])).toBe("operation 0: it was called at 3 and returned at 2");
  expect(complaint([{ ...first!, returned: Number.NaN }])).toBe("operation 0: it was called at 3 and returned at NaN");
  expect(complaint([{ ...first!, called: -Infinity }])).toBe(
    "operation 0: its call time -Infinity is not a finite number",
  );
  const twice = drawn(`
    ann 4-6 read null
    ann 3-5 read null`);
  expect(complaint(twice)).toBe(
    'operation 0: process ann called at 4, while it waited for an answer that came at 5; a history in which that is right says that it is "pipelined"',
  );
  expect(complaint(twice, true)).toBe("linearizable");
});

test("the queue model dequeues each value once, in order", () => {
  const at = (called: number, returned: number) => ({ process: called, called, returned });
  const put = (value: number) => ({ input: { f: "enqueue", value } as const });
  const take = (output: number | null) => ({ input: { f: "dequeue" } as const, output });
  const judge = (...operations: Operation<QueueInput, QueueOutput>[]): string => findOrder({ operations }, queue).kind;
  expect(judge({ ...at(0, 1), ...put(1) }, { ...at(2, 3), ...put(2) }, { ...at(4, 5), ...take(1) })).toBe(
    "linearizable",
  );
  expect(judge({ ...at(0, 1), ...put(1) }, { ...at(2, 3), ...put(2) }, { ...at(4, 5), ...take(2) })).toBe("violation");
  expect(judge({ ...at(0, 3), ...put(1) }, { ...at(2, 4), ...put(2) }, { ...at(4, 5), ...take(2) })).toBe(
    "linearizable",
  );
  expect(judge({ ...at(0, 1), ...put(1) }, { ...at(2, 3), ...take(1) }, { ...at(4, 5), ...take(1) })).toBe("violation");
  expect(judge({ ...at(0, 1), ...take(null) }, { ...at(2, 3), ...put(1) })).toBe("linearizable");
});

test("the checker compares class instances by their fields, and opaque objects by identity", () => {
  class Money {
    readonly #cents: number;
    constructor(cents: number) {
      this.#cents = cents;
    }
    get cents(): number {
      return this.#cents;
    }
  }
  const five = new Money(5);
  const judge = (written: unknown, read: unknown): string => {
    const operations: RegisterOperation[] = [
      { process: 1, called: 0, returned: 1, input: { f: "write", value: written as Value } },
      { process: 1, called: 2, returned: 3, input: { f: "read" }, output: read as Value },
    ];
    return findOrder({ operations }, register).kind;
  };
  const equal = [
    [new Date(1), new Date(1)],
    [new Set([1, 2]), new Set([2, 1])],
    [new Uint8Array(0), Buffer.alloc(0)],
    [five, five],
  ];
  const different = [
    [new Date(1), new Date(2)],
    [new Map([[1, 2]]), new Map([[1, 3]])],
    [five, new Money(7)],
  ];
  expect(equal.map(([one, other]) => judge(one, other))).toEqual(equal.map(() => "linearizable"));
  expect(different.map(([one, other]) => judge(one, other))).toEqual(different.map(() => "violation"));
});
