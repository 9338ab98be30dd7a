import { expect, test } from "vitest";
import { formatImpact } from "../../../../sim/timeline/impact/format.ts";

const NOTHING = { outages: [], elections: [], disconnections: [], expiredSessions: [] };
const format = (impact, outcomes = []) => formatImpact({ ...NOTHING, ...impact }, outcomes, "passed");
const write = (result, more = {}) => ({ client: "client1", kind: "write", due: 0, ended: 0, result, ...more });

test.each([
  [1, "There was 1 new election, won by server1 at 1 s."],
  [2, "There were 2 new elections, won by server1 at 1 s and server2 at 2 s."],
  [5, "There were 5 new elections. The first 3 were won by server1 at 1 s, server2 at 2 s and server3 at 3 s."],
])("impact: names the winners of %i elections", (length, text) => {
  const elections = Array.from({ length }, (_, i) => ({ at: 1000 * (i + 1), leader: `server${i + 1}`, epoch: i + 2 }));
  expect(format({ elections })).toEqual([text]);
});

test.each([
  [["no reply"], "The only request got no reply, and may or may not have taken effect."],
  [["not sent", "not sent"], "Both requests failed because they could not be sent."],
  [["answered", "refused"], "1 of 2 requests failed because it got an error (NOTREADONLY)."],
  [
    ["no reply", "not sent", "refused"],
    "All 3 requests failed. Of those, 1 got no reply, 1 could not be sent and 1 got an error (NOTREADONLY).",
  ],
])("impact: says why requests failed: %j", (results, text) => {
  const outcomes = results.map((result) => write(result, result === "refused" ? { error: "NOTREADONLY" } : {}));
  expect(format({}, outcomes)).toEqual([text]);
});

test("impact: counts the waiting requests that have no result", () => {
  const outcomes = [write("answered"), write("answered", { ended: 1_000_000 }), write("pending", { ended: 2_000_000 })];
  expect(format({}, outcomes)).toEqual([
    "2 of 3 writes waited for between 1 s and 2 s, and 1 of them still had no result at the end.",
  ]);
});

test("impact: names the clients whose sessions expired", () => {
  const expiredSessions = [1000, 2000].map((at) => ({ at, client: "client1" }));
  expect(format({ expiredSessions })).toEqual(["2 sessions expired between 1 s and 2 s, which affected client1."]);
});
