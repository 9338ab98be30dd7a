/** Which txns a member knows to be committed. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { commitAt, forkUnder } from "../../../core/storage/member/commits.ts";

const FIRST = { from: z(1, 0), after: 0, id: 1 };
const span = (epoch: number, after: number, id = epoch) => ({ from: z(epoch, 0), after, id });
/** It has gone on after 1:5. */
const ROLLED_BACK = { spans: [FIRST, span(4, z(1, 5))] };
const IDENTITY = { id: 7, beganEmpty: false, since: 0 };
const SERVED = { zxid: z(1, 9), spanId: 1 };

function forkOf({ spans = [FIRST], last = z(1, 9), served, loss }, theirs = ROLLED_BACK) {
  const epoch = (spans) => spans.at(-1).from / 2 ** 32;
  return forkUnder(
    { lineage: { spans, loss, identity: IDENTITY }, epoch: epoch(spans), last, served },
    epoch(theirs.spans),
    theirs,
  );
}

test("a served txn that the leader lacks makes a fork, which names the last shared txn", () => {
  expect(forkOf({ served: SERVED })).toEqual({ kind: "fork", id: 4, spanIds: [], sharedUpTo: z(1, 5) });
});

test("a txn of a later epoch proves the commit of all before that epoch", () => {
  const spans = [FIRST, span(2, z(1, 9))];
  expect(forkOf({ spans, last: z(2, 1) })).toEqual({ kind: "fork", id: 4, spanIds: [2], sharedUpTo: z(1, 5) });
});

test("the last shared txn is the earlier of the two points at which the histories went on", () => {
  const own = { spans: [FIRST, span(2, z(1, 3))], last: z(2, 2), served: { zxid: z(2, 2), spanId: 2 } };
  expect(forkOf(own)?.sharedUpTo).toBe(z(1, 3));
});

test.each([
  ["a logged txn", {}],
  ["a later span without a txn", { spans: [FIRST, span(2, z(1, 9))], last: z(2, 0) }],
  ["a served txn that the leader has", { served: { zxid: z(1, 5), spanId: 1 } }],
  ["the record of another history", { served: { ...SERVED, spanId: 77 } }],
  ["the record of a txn after the log's end", { served: SERVED, last: z(1, 8) }],
  ["the record of a txn that was given up since", { served: SERVED, spans: [FIRST, span(2, z(1, 5))], last: z(2, 1) }],
])("%s causes no wait", (_, own) => {
  expect(forkOf(own)).toBeUndefined();
});

test.each([
  ["an accepted loss, by its epochs", { spans: [FIRST, span(1004, z(1, 5))] }],
  ["an accepted loss, by its record", { ...ROLLED_BACK, loss: { time: 1, zxid: z(1, 5) } }],
  ["a seeding", { spans: [span(1, 0, 9), span(4, z(1, 5))], identity: { ...IDENTITY, id: 8 } }],
  ["an online restore", { spans: [span(4, 0)], identity: IDENTITY }],
  ["an epoch of Apache's", { spans: [FIRST, span(4, z(3, 7))] }],
  ["a standalone server", { spans: [FIRST, { from: z(1, 6), after: z(1, 5), id: 9 }, span(4, z(1, 7))] }],
])("a leader that lacks a served txn after %s causes no wait", (_, theirs) => {
  expect(forkOf({ served: SERVED }, theirs)).toBeUndefined();
});

test("a member does not give up its restore for a leader from before it", () => {
  const restored = { spans: [span(2, 0)], last: z(2, 1), served: { zxid: z(2, 1), spanId: 2 } };
  const before = { ...ROLLED_BACK, identity: IDENTITY };
  expect(forkOf(restored, before)).toEqual({ kind: "fork", id: 1, spanIds: [2] });
  expect(forkOf({ ...restored, served: undefined }, before)).toBeUndefined();
});

test("a loss that the member has recorded too does not explain a later one", () => {
  const loss = { time: 1, zxid: z(1, 2) };
  expect(forkOf({ served: SERVED, loss }, { ...ROLLED_BACK, loss })).toBeDefined();
});

test("the beginning of an epoch is no txn", () => {
  const spans = [FIRST, span(2, z(1, 9))];
  expect(commitAt(spans, z(2, 0), 0)).toEqual(SERVED);
  expect([commitAt(spans, z(1, 0), 0), commitAt(spans, z(1, 7), 7)]).toEqual([undefined, undefined]);
});
