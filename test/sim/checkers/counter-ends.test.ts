/** The reference model of the tree, at the ends of a node's counters. */
import { expect, test } from "vitest";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { TreeModel } from "../../../sim/model/tree-model.ts";

const INT_MAX = 2 ** 31 - 1;

function applyAtRoot(counters, txn) {
  const model = new TreeModel();
  const root = Object.assign(model.nodes.get("/"), counters);
  const header = { zxid: 1, time: 0, clientId: 1n };
  const wrong = model.apply({ header, txn: { path: "/", data: null, acl: [], ...txn } });
  return { isValid: wrong === undefined, ...root };
}

test.each([
  [INT_MAX, -(2 ** 31), true],
  [-2, 0, true],
  [-1, 0, true],
  [-2, -1, false],
  [-3, 0, false],
])("tree model: version %i may be followed by %i: %s", (before, version, isValid) => {
  expect(applyAtRoot({ version: before }, { type: OpCode.setData, version })).toMatchObject({ isValid });
  expect(applyAtRoot({ aversion: before }, { type: OpCode.setACL, version })).toMatchObject({ isValid });
});

test("tree model: a create leaves a full counter and its pzxid as they are", () => {
  const create = { type: OpCode.create, path: "/a", parentCVersion: -(2 ** 31) };
  expect(applyAtRoot({ cversion: INT_MAX }, create)).toMatchObject({ isValid: true, cversion: INT_MAX, pzxid: 0 });
});
