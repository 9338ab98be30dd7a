import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import * as evidence from "../../../core/storage/member/evidence.ts";
import * as identity from "../../../core/storage/member/identity.ts";
import { NO_LISTENER } from "../../../core/tree/data-tree.ts";
import { HistoryWriter, SESSION } from "../../support/storage-history.ts";

/** A node was created at the first time, and the root was changed at the second. */
function treeOf(created?: number, rootChanged?: number) {
  const history = Object.assign(new HistoryWriter(), { time: created });
  if (created !== undefined) history.write();
  const txn = { type: OpCode.setData, path: "/", data: null, version: 1 } as const;
  const header = { clientId: SESSION, cxid: 1, zxid: 2, time: rootChanged, type: txn.type };
  if (rootChanged !== undefined) history.tree.apply(header, txn, NO_LISTENER);
  return history.tree;
}

test.each([
  ["no data", treeOf(), 900, { beganEmpty: true, since: 900 }],
  ["no data and a clock before 1970", treeOf(), -5, { beganEmpty: true, since: 0 }],
  ["a node", treeOf(500, 700), 900, { beganEmpty: false, since: 500 }],
  ["a value in the root", treeOf(undefined, 700), 900, { beganEmpty: false, since: 700 }],
  ["a node from before 1970", treeOf(-5), 900, { beganEmpty: false, since: 0 }],
])("identity: a leader with %s dates its ensemble, in a form that can be stored", (_, tree, wall, expected) => {
  const drawn = evidence.drawIdentity(new Prng(1), wall, tree);
  expect(identity.parseIdentity(identity.formatIdentity(drawn))).toEqual({ id: drawn.id, ...expected });
});

const [START, MINUTE] = [1_800_000_000_000, 60_000];

test.each([
  ["is ahead", START + MINUTE, START],
  ["is a second behind", START - 1000, START - 1000],
  ["is five minutes behind", START - 5 * MINUTE, START - 5 * MINUTE],
  ["is six minutes behind", START - 6 * MINUTE, START],
  ["is a year behind", START - 525_600 * MINUTE, START],
  ["shows 1970", 0, START],
])("identity: the start of the ensemble under a later leader whose clock %s", (_, wall, since) => {
  const own = { id: 7, beganEmpty: true, since: START };
  for (const tree of [treeOf(), treeOf(START)])
    expect(evidence.continuedIdentity(own, wall, tree)).toEqual({ ...own, since });
});

test("identity: a later leader corrects a start that is far too early, until a client has written", () => {
  const own = { id: 7, beganEmpty: true, since: 1000 };
  const starts = [treeOf(), treeOf(2000)].map((tree) => evidence.continuedIdentity(own, START, tree).since);
  expect(starts).toEqual([START, 1000]);
});

test("identity: after a restore, the ensemble dates from its start or from the backup, whichever is older", () => {
  const own = { id: 7, beganEmpty: true, since: 600 };
  expect([500, 700].map((time) => evidence.restoredIdentity(own, treeOf(time)).since)).toEqual([500, 600]);
});

test.each([
  ["a fork and the ensemble that it left", { isFork: true }, {}, true],
  ["a fork and data without an identity", { isFork: true }, { id: 0 }, false],
  ["an ensemble that began empty and a later one", { beganEmpty: true }, { since: 200 }, true],
  ["an ensemble that began empty and later data without an identity", { beganEmpty: true }, { id: 0 }, false],
])("identity: whether %s are different ensembles", (_, first, second, areDifferent) => {
  const [a, b] = [first, second].map((own, i) => ({ id: i + 1, beganEmpty: false, since: 100, spanIds: [], ...own }));
  expect(evidence.areDifferentEnsembles(a, b)).toBe(areDifferent);
  expect(evidence.areDifferentEnsembles(b, a)).toBe(areDifferent);
});
