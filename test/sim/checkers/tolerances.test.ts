/** The history checkers tolerate no more than the stated limits. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { checkHistory, rulesOf } from "../../../sim/checkers/history/check-history.ts";
import { Terms } from "../../../sim/checkers/history/expiry.ts";
import { allowedStaleness, checkTimeliness } from "../../../sim/checkers/history/timeliness.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { readScenario, runScenario, scenario } from "../../../sim/index.ts";
import { staleReadLimitsOf } from "../../../sim/scenario/bounds.ts";
import { ClientHistory } from "../../../sim/workload/history.ts";

const READ = { op: "exists", path: "/a" };
const DELETE = { op: "delete", path: "/a" };

/** The invariants that one connection violates with these replies. */
function violatedBy(replies, txns = []): string[] {
  const history = new ClientHistory(
    () => 0,
    () => 1,
  );
  const connection = history.connected("client1", 1n, "server1");
  for (const [i, { request, err, zxid = 0 }] of replies.entries()) {
    const call = history.ask(connection, i + 1, OpCode[request.op], request, []);
    history.answer(call, zxid, err, new Uint8Array(0));
    connection.heard.push({ kind: "reply", at: 0, zxid, call });
  }
  const violated: string[] = [];
  checkHistory(history, txns, { ...rulesOf(scenario({})), report: (id) => void violated.push(id) });
  return violated;
}

test.each(["SESSIONEXPIRED", "SESSIONMOVED", "BADARGUMENTS"])("C4: a valid read must not get %s", (name) => {
  expect(violatedBy([{ request: READ, err: Code[name] }])).toEqual(["C4"]);
});

test("C4: a read may be throttled, or refused for an invalid path", () => {
  expect(violatedBy([{ request: READ, err: Code.THROTTLEDOP }])).toEqual([]);
  expect(violatedBy([{ request: { ...READ, path: "/a\0" }, err: Code.BADARGUMENTS }])).toEqual([]);
});

test.each(["SESSIONEXPIRED", "EPHEMERALONLOCALSESSION"])("C7: without local sessions, %s needs a txn", (name) => {
  expect(violatedBy([{ request: DELETE, err: Code[name] }])).toEqual(["C7"]);
});

test("C2: failed writes that are answered keep their order", () => {
  const err = Code.NONODE;
  const type = OpCode.error;
  const txns = [2, 1].map((cxid, i) => ({ header: { clientId: 1n, cxid, zxid: i + 1, type }, txn: { type, err } }));
  const replies = [2, 1].map((zxid) => ({ request: DELETE, err, zxid }));
  expect(violatedBy(replies, txns)).toContain("C2");
});

test.each([
  { who: "a learner of the current leader", server: "server1", epoch: 1, isJoining: false, ticks: 6 },
  { who: "a deposed leader", server: "server3", epoch: 2, isJoining: false, ticks: 6 },
  { who: "a learner of a deposed leader", server: "server1", epoch: 2, isJoining: false, ticks: 11 },
  { who: "a deposed leader with a joining follower", server: "server3", epoch: 2, isJoining: true, ticks: 16 },
])("C8: $who may be stale for $ticks ticks, and no longer", ({ server, epoch, isJoining, ticks }) => {
  const terms = new Terms(() => 0);
  terms.onEstablished("server3", 1);
  terms.onElected("server2", 3);
  if (!isJoining) terms.onRole("server2", "following", 1);
  terms.onEstablished("server2", 2);
  // The second txn has no time of commit.
  const history = [packZxid(1, 1), packZxid(1, 2), packZxid(epoch, 3)];
  terms.onCommitted(terms.leaders.get(epoch).host, history[2]);
  const within = allowedStaleness(terms, staleReadLimitsOf(scenario({ config: { tickTime: 1000 } })));
  const violatedAfter = (seconds: number): string[] => {
    const asked = seconds * 1_000_000;
    const read = { request: READ, client: "client1", server, epoch: 1, asked, answered: asked, zxid: history[0] };
    const violated: string[] = [];
    checkTimeliness([read], history, terms.committed, within, (id) => void violated.push(id));
    return violated;
  };
  expect(violatedAfter(ticks)).toEqual([]);
  expect(violatedAfter(ticks + 0.5)).toEqual(["C8"]);
});

test("C8: a learner that outlasts its deposed leader by more than syncLimit is reported", () => {
  const file = JSON.parse(readFileSync("test/sim/checkers/fixtures/limits/stale-for-two-sync-limits.json", "utf8"));
  file.clients[0].steps.push({ at: 63_500, op: "exists", path: "/new" });
  const given = readScenario(JSON.stringify(file));
  expect(runScenario(given, { brief: true }).violation).toBeUndefined();
  expect(runScenario(given, { brief: true, mutants: new Set(["silence-put-up-with"]) }).violation?.invariant).toBe(
    "C8",
  );
});
