import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { relate } from "../../../core/storage/member/evidence.ts";
import type { Spans } from "../../../core/storage/member/lineage.ts";
import { agreeOn, formatSpans, hasTxnsBetween, parseSpans, withSpan } from "../../../core/storage/member/lineage.ts";

/** Each step is the last zxid of a history, the epoch that continues it, and that epoch's id. */
function lineage(...steps: [last: [number, number], epoch: number, id: number][]): Spans {
  return steps.reduce<Spans>((spans, [last, epoch, id]) => withSpan(spans, z(...last), z(epoch, 0), id), []);
}

const mine = lineage([[0, 0], 1, 11], [[1, 50], 2, 22]);

test.each([
  ["the same leader", mine, "shared"],
  ["a successor that has the txn", lineage([[0, 0], 1, 11], [[1, 50], 2, 22], [[2, 30], 3, 33]), "shared"],
  ["a successor without it", lineage([[0, 0], 1, 11], [[1, 50], 2, 22], [[2, 29], 3, 33]), "dropped"],
  ["a successor without any txn of its epoch", lineage([[0, 0], 1, 11], [[1, 50], 2, 22], [[1, 50], 3, 33]), "dropped"],
  ["a successor after an accepted loss", lineage([[0, 0], 1, 11], [[1, 50], 2, 22], [[2, 29], 10_003, 33]), "other"],
  ["another leader of the same epoch", lineage([[0, 0], 1, 11], [[1, 50], 2, 99]), "other"],
  ["a leader that started from an earlier backup", lineage([[2, 10], 3, 33]), "other"],
  ["a leader that started from a later backup", lineage([[2, 40], 3, 33]), "unknown"],
  ["a successor of an unrecorded leader", lineage([[0, 0], 1, 11], [[1, 50], 2, 22], [[3, 5], 4, 44]), "unknown"],
] as const)("past leaders tell if txn 2:30 is shared, dropped or foreign for %s", (_, theirs, relation) => {
  expect(relate(mine, theirs, z(2, 30))).toBe(relation);
});

test("a member that ran standalone and its ensemble each detect that their histories diverged", () => {
  const branch = withSpan(mine, z(2, 30), z(2, 31), 77);
  expect(relate(branch, mine, z(2, 30))).toBe("shared");
  expect([relate(branch, mine, z(2, 31)), relate(mine, branch, z(2, 31))]).toEqual(["other", "other"]);
  expect(relate(branch, withSpan(branch, z(2, 31), z(3, 0), 33), z(2, 32))).toBe("other");
});

test("two histories agree at an empty epoch's first zxid only if the txn before it had the same leader", () => {
  expect(relate(mine, lineage([[0, 0], 1, 11], [[1, 50], 3, 33]), z(2, 0))).toBe("shared");
  expect(agreeOn(mine, lineage([[0, 0], 1, 11], [[1, 70], 2, 99]), z(2, 0))).toBe(false);
  expect([agreeOn([], [], z(2, 5)), agreeOn([], mine, z(2, 5))]).toEqual([true, false]);
});

test("a new leader's record of past epochs drops those that its own history never reached", () => {
  expect(withSpan(mine, z(1, 40), z(3, 0), 33).map(({ id }) => id)).toEqual([11, 33]);
});

test("the record of past epochs and their leaders keeps the newest 32, and fits in the smallest packet", () => {
  let spans: Spans = [];
  for (let epoch = 1_000_001; epoch <= 1_000_040; epoch++)
    spans = withSpan(spans, z(epoch - 1, 0xffff_ffff), z(epoch, 0), 0xffff_ffff);
  expect(spans).toHaveLength(32);
  expect(formatSpans(spans).length).toBeLessThan(2048);
  expect(parseSpans(formatSpans(spans))).toEqual(spans);
});

test("a record of past epochs and their leaders that is out of order is treated as absent", () => {
  expect(parseSpans(formatSpans(mine.toReversed()))).toEqual([]);
  expect(parseSpans("span 5 6 1\n")).toEqual([]);
});

test.each([
  ["a first epoch without txns", 100, [1, 100], [2, 1], false],
  ["a first epoch with a txn", 100, [1, 101], [2, 1], true],
  ["a second epoch that lacks its first txn", 100, [1, 100], [2, 2], true],
  ["the first txn", 100, [1, 100], [1, 101], false],
  ["the second txn", 100, [1, 102], [1, 102], true],
  ["the first txn, once the setting is removed", 0, [1, 0xffff_fff1], [1, 0xffff_fff1], false],
  ["a first epoch without txns, once the setting is removed", 0, [1, 0xffff_fff0], [2, 1], false],
] as const)("initialZxid: the lineage tells if txns precede the first log for %s", (_, counter, end, first, isGap) => {
  const spans = lineage([[0, 0], 1, 11], [[...end], 2, 22]);
  expect(hasTxnsBetween(spans, z(0, 0), z(first[0], first[1]), counter)).toBe(isGap);
});

test.each([
  ["the next txn of an epoch", mine, z(2, 4), z(2, 5), 0, false],
  ["a standalone run, which may skip zxids", withSpan(mine, z(2, 3), z(2, 4), 77), z(2, 3), z(2, 6), 0, false],
  ["a later epoch that begins at initialZxid", mine, z(1, 50), z(2, 101), 100, false],
  ["a later epoch that begins at 1 despite initialZxid", mine, z(1, 50), z(2, 1), 100, false],
  ["a later epoch at initialZxid, without the first", mine, z(0, 0), z(2, 101), 100, true],
  ["a first epoch that lost its end", lineage([[1, 100], 2, 22]), z(1, 99), z(2, 1), 100, true],
  ["an unrecorded epoch without txns", lineage([[2, 0], 3, 33]), z(1, 5), z(3, 1), 0, false],
  ["an epoch that no leader recorded", mine, z(2, 5), z(3, 7), 0, false],
])("the lineage tells if txns are missing before %s", (_, spans, last, next, initialCounter, isGap) => {
  expect(hasTxnsBetween(spans, last, next, initialCounter)).toBe(isGap);
});

test("an epoch without txns was dropped by no leader, and a standalone run goes on without the ensemble", () => {
  expect(relate([], lineage([[1, 50], 3, 33]), z(2, 0))).toBe("unknown");
  expect(relate([], mine, z(2, 30))).toBe("unknown");
  expect(relate(mine, withSpan(mine, z(2, 20), z(3, 5), 77), z(2, 30))).toBe("other");
});

test("a second run that begins at the same zxid replaces the span of the first", () => {
  const once = withSpan(mine, z(2, 30), z(2, 31), 77);
  expect(withSpan(once, z(2, 30), z(2, 31), 88).map(({ id }) => id)).toEqual([11, 22, 88]);
});
