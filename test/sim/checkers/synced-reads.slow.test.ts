/** The linearizability search finds a stale read after a sync from the clients' replies alone. */
import { expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { searchForOrder, searchWithReads } from "../../../sim/checkers/history/linearizable.ts";
import { scenario } from "../../../sim/index.ts";
import { runWithHistory } from "../../support/simulated.ts";

const SYNC = { at: 850, op: "sync", path: "/" };
const EXISTS = { at: 850, op: "exists", path: "/new" };
const LEADER = "server3";
const FOLLOWER = "server2";

/** From 600 ms, the reader's server is isolated. The writer changes the tree at 800 ms. */
function historyOf(isolated, reads, ...bugs) {
  const others = ["server1", FOLLOWER, LEADER].filter((server) => server !== isolated);
  const when = { at: 600 };
  const writes = [
    { at: 400, op: "create", path: "/set", mode: "container" },
    { at: 400, op: "create", path: "/replaced", data: "old" },
    { at: 400, op: "create", path: "/private", acl: "alice" },
    { at: 700, op: "reconnect", to: "server1" },
    { at: 800, op: "create", path: "/new" },
    { at: 800, op: "setData", path: "/set" },
    { at: 800, op: "delete", path: "/private" },
    { at: 800, op: "delete", path: "/replaced" },
    { at: 800, op: "create", path: "/replaced", data: "new" },
  ];
  const given = scenario({
    clients: [{ steps: writes }, { steps: [{ at: 0, op: "reconnect", to: isolated }, ...reads] }],
    faults: [
      { when, fault: { kind: "partition", groups: [others, [isolated]], lasts: 600 } },
      ...others.map((from) => ({ when, fault: { kind: "cut", from, to: isolated, how: "half" } })),
    ],
    calmAt: 1300,
  });
  return runWithHistory(given, { mutants: new Set(bugs), brief: true }).history;
}

function violationsOf(history, search = searchWithReads) {
  const found = [];
  search(
    history,
    (invariant) => found.push(invariant),
    () => {},
  );
  return found;
}

test.each([
  ["sync-not-confirmed", LEADER],
  ["sync-is-local", FOLLOWER],
])("the search with reads finds the planted bug %s", (bug, server) => {
  expect(violationsOf(historyOf(server, [SYNC, EXISTS], bug))).toEqual(["C6"]);
  expect(violationsOf(historyOf(server, [SYNC, EXISTS]))).toEqual([]);
});

test("the search of writes, which checks Apache's servers, allows a stale read after a sync", () => {
  const { calls, connections } = historyOf(LEADER, [SYNC, EXISTS], "sync-not-confirmed");
  const withoutContainer = { calls: calls.filter(({ request }) => request.path !== "/set"), connections };
  expect(violationsOf(withoutContainer)).toEqual(["C6"]);
  expect(violationsOf(withoutContainer, searchForOrder)).toEqual([]);
});

test.each([
  { op: "getData", path: "/replaced" },
  { op: "getData", path: "/private" },
  { op: "getACL", path: "/set" },
  { op: "getChildren", path: "/" },
  { op: "getChildren2", path: "/set" },
  { op: "multiRead", paths: ["/", "/replaced"] },
  { op: "multiRead", paths: ["/"], children: true },
])("the search finds a stale %j", (read) => {
  expect(violationsOf(historyOf(FOLLOWER, [SYNC, { at: 850, ...read }], "sync-is-local"))).toEqual(["C6"]);
});

test.each([
  ["a sync that was sent before the write", [{ ...SYNC, at: 750 }, EXISTS]],
  ["a sync that is pipelined behind it", [EXISTS, SYNC]],
])("a read may be stale with %s", (_, reads) => {
  const history = historyOf(FOLLOWER, reads, "sync-is-local");
  expect(history.calls.find(({ request }) => request.op === "exists").err).toBe(Code.NONODE);
  expect(violationsOf(history)).toEqual([]);
});

test("a read may be stale after a sync that failed", () => {
  const history = historyOf(FOLLOWER, [SYNC, EXISTS], "sync-is-local");
  history.calls.find(({ request }) => request.op === "sync").err = Code.THROTTLEDOP;
  expect(violationsOf(history)).toEqual([]);
});

test("a run has the search with reads, which allows servers to remove a container", () => {
  const steps = [
    { at: 400, op: "create", path: "/new", mode: "container" },
    { at: 400, op: "create", path: "/new/child" },
    { at: 400, op: "delete", path: "/new/child" },
    SYNC,
    { ...EXISTS, expect: "NONODE" },
  ];
  const { violation, premises } = runWithHistory(
    scenario({ config: { containerCheckInterval: 100 }, clients: [{ steps }] }),
  );
  expect([violation, premises.get("search with reads")]).toEqual([undefined, 1]);
});
