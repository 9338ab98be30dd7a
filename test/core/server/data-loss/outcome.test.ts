/** `accept-loss` reports success only if the member serves the history that the command has named. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../../core/base/zxid.ts";
import { outcomeOf } from "../../../../core/server/data-loss/outcome.ts";

const span = (id: number, epoch: number, after: number) => ({ id, from: z(epoch, 0), after });
const COMMON = span(1, 1, 0);
const NAMED = { copy: { ensemble: 0xa, zxid: z(2, 3) }, spanIds: [1, 2], rivalSpanIds: [8], acceptedEpoch: 2 };
const EMPTY = { copy: { ensemble: 0, zxid: 0 }, spanIds: [], rivalSpanIds: [], acceptedEpoch: 2 };

test.each([
  ["that copy", NAMED, [COMMON, span(2, 2, z(1, 5)), span(9, 1002, z(2, 3))], true],
  ["that copy, in the same epoch", NAMED, [COMMON, span(2, 2, z(1, 5))], true],
  ["a part of that copy", NAMED, [COMMON, span(2, 2, z(1, 5)), span(9, 1002, z(2, 2))], false],
  ["a fork with the same zxids", NAMED, [COMMON, span(8, 2, z(1, 5)), span(9, 1002, z(2, 3))], false],
  ["a seeded voter's later data", NAMED, [span(9, 1004, z(4, 3))], false],
  ["Apache's data, which has no spans", NAMED, [], true],
  ["the seeded data that was named", { ...NAMED, spanIds: [] }, [span(9, 1002, z(2, 3))], true],
  [
    "that copy, whose last epoch has no txns",
    { ...NAMED, copy: { ensemble: 0xa, zxid: z(2, 0) } },
    [COMMON, span(2, 2, z(1, 5)), span(9, 1002, z(1, 5))],
    true,
  ],
  ["an empty tree, as asked", EMPTY, [span(9, 1002, 0)], true],
  ["a returned member's data, not an empty tree", EMPTY, [COMMON, span(9, 1002, z(1, 5))], false],
  ["a seeded voter's data, not an empty tree", EMPTY, [span(9, 1002, z(1, 5))], false],
])("the outcome if the member serves %s", (_, expected, spans, isDone) => {
  const outcome = outcomeOf({ isServing: true, contestedCopies: [], member: { data: { spans } } }, expected);
  expect(outcome).toBe(isDone ? "done" : "not done: the member serves other data than that copy");
});
