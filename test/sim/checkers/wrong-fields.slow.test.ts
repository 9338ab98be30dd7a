/** A wrong field or step is reported where it is sent, although none of these runs comes to harm. */
import { afterEach, beforeAll, expect, test, vi } from "vitest";
import { Election } from "../../../core/election/election.ts";
import { FastLeaderElection } from "../../../core/election/fast-leader-election.ts";
import { Messenger } from "../../../core/election/messenger.ts";
import { encodeUtf8, decodeUtf8 } from "../../../core/jute/utf8.ts";
import { PrepareStage } from "../../../core/pipeline/prepare.ts";
import { Membership } from "../../../core/server/membership.ts";
import { PeerRoleHost } from "../../../core/server/peer/role-host.ts";
import { PeerElectionHost } from "../../../core/server/peer/election-host.ts";
import { PeerLifecycle } from "../../../core/server/peer/lifecycle.ts";
import { SessionTracker } from "../../../core/session/tracker.ts";
import { Barriers } from "../../../core/zab/leader/barriers.ts";
import { LearnerTable } from "../../../core/zab/leader/learner-table.ts";
import { LearnerConfig } from "../../../core/zab/learner/config.ts";
import { LeaderLink } from "../../../core/zab/learner/leader-link.ts";
import { Learner } from "../../../core/zab/learner/learner.ts";
import { LeaderReconfigGate } from "../../../core/zab/reconfig.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { checkAnswers } from "../../../sim/checkers/history/progress.ts";
import { crashAt } from "../../../sim/faults/records.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";

const given = scenario({
  observers: 1,
  config: { reconfigEnabled: true, skipAcl: true },
  clients: [
    clientAt(
      "server1",
      [
        { at: 100, op: "sync", path: "/" },
        { at: 100, op: "create", path: "/a" },
        { at: 170, op: "exists", path: "/a" },
        { at: 400, op: "reconnect", to: "server2" },
        { at: 450, op: "reconfig", leaving: "4" },
        { at: 500, op: "setData", path: "/a" },
      ],
      { pipeline: 4 },
    ),
  ],
  faults: [crashAt(700, "server3", { down: 100 })],
  phases: [],
  calmAt: 900,
  failFast: true,
});

beforeAll(() => expect(runScenario(given).violation).toBeUndefined());
afterEach(() => vi.restoreAllMocks());

const touches = (change) => around(SessionTracker, "takeTouched", (take, tracker) => change(take(), tracker));
const proposing = (from: RegExp, to: string) =>
  around(LeaderReconfigGate, "prepare", (prepare, _, ...args) => {
    const txn = prepare(...args);
    return { ...txn, data: encodeUtf8(decodeUtf8(txn.data, 0, txn.data.length).replace(from, to)) };
  });

test.each([
  ["reports each session that it has heard from", touches(() => [])],
  [
    "reports only sessions that it has heard",
    touches((_, all) => Array.from(all.committed(), ([id, timeout]) => ({ id, timeout }))),
  ],
  ["with their timeouts", touches((list) => list.map(({ id, timeout }) => ({ id, timeout: timeout + 1 })))],
  [
    "only after its leader has called it valid",
    around(Learner, "revalidate", (_, __, cx, _id, _timeout, answer) => answer(cx, true)),
  ],
  ["the session has ended or is local, or the password is wrong", returning(SessionTracker, "reopen", false)],
  ["acknowledges each proposal once", around(LeaderLink, "ack", (ack, _, zxid) => (ack(zxid), ack(zxid)))],
  ["a ping names the last proposal", around(LearnerTable, "ping", (ping, _, zxid) => ping(zxid + 1))],
  [
    "answers a sync before a later write",
    around(Barriers, "add", (add, _, cx, waiting) => (waiting.kind === "sync" && waiting.link) || add(cx, waiting)),
  ],
  ["has activated each configuration", returning(LearnerConfig, "onCommitted")],
  [
    "that can change has a version",
    around(Membership, "propose", (propose, _, cx, config) => config.version % 2 ** 32 && propose(cx, config)),
  ],
  ["a configuration's version is its zxid", proposing(/version=1/, "version=2")],
  ["has the members", proposing(/server1:2181/, "server1:2182")],
  [
    "is the first one, or a leader has proposed it",
    around(Membership, "activate", (activate, _, cx, config, ...rest) =>
      activate(cx, config.withVersion(config.version + 99), ...rest),
    ),
  ],
  [
    "the time of its leader's clock",
    around(PrepareStage, "prepare", (prepare, _, cx, ...rest) => prepare(late(cx), ...rest)),
  ],
  [
    "zxids are consecutive",
    () => {
      around(
        PeerLifecycle,
        "takeRole",
        (take, life, ...args) => ((life.election.host.ensemble.initialCounter = 7), take(...args)),
      )();
      around(
        PeerRoleHost,
        "serve",
        (serve, { state: { tree } }, cx) => ((tree.lastProcessedZxid = 2 ** 32), serve(cx)),
      )();
    },
  ],
  ["a report has durable epochs", around(PeerElectionHost, "report", (report) => ({ ...report(), acceptedEpoch: 9 }))],
  ["names the epoch of its leader", returning(Election, "setVoteEpoch")],
  ["LEADING if and only if", around(Messenger, "encode", (encode, _, state, ...rest) => encode(state && 2, ...rest))],
  [
    "has sent it votes of one round",
    around(
      FastLeaderElection,
      "lookForLeader",
      (look, election, cx) => (
        look(cx),
        election.round > 1 && election.own.leader > 0 && election.decide(cx, election.own)
      ),
    ),
  ],
])("a server is reported that breaks the rule: %s", (rule, plant) => {
  plant();
  expect(runScenario(given).violation?.what).toContain(rule);
});

test.each([
  ["stale", touches((list, tracker) => (tracker.lastReport = list.length > 0 ? list : (tracker.lastReport ?? [])))],
  ["missing", touches(() => [])],
])("a report with a %s session is shown with the two times that were compared", (_, plant) => {
  plant();
  const { what, at } = runScenario(given).violation;
  const [, heard, pinged] = /session 3\.0 at ([\d.]+) s.*; it answered the last ping at ([\d.]+) s\)/.exec(what);
  expect(Number(heard)).toBeLessThan(Number(pinged));
  // A leader pings twice a tick.
  expect(at - 1000 * Number(pinged)).toBeCloseTo(50, -1);
});

test.each([
  [/session 3\.0 has a timeout of \d+0 ms, not \d+1 ms/, (one) => ({ ...one, timeout: one.timeout + 1 })],
  [/session 3\.7 has never connected to it/, (one) => ({ ...one, id: one.id + 7n })],
])("a report with a wrong touch says why it is wrong: %s", (evidence, change) => {
  touches((list) => list.map(change))();
  expect(runScenario(given).violation.what).toMatch(evidence);
});

test("the refusal of a live session is not excused by the expiry that follows it", () => {
  const ensemble = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true };
  const steps = [
    { at: 200, op: "create", path: "/e", mode: "ephemeral" },
    { at: 400, op: "reconnect" },
  ];
  const local = scenario({ ensemble, clients: [{ steps }], failFast: true });
  expect(violationWith(returning(SessionTracker, "reopen", false), local, { brief: true })?.invariant).toBe("E2");
});

test.each([
  { op: "reconfig", joining: "server.4=server4:2888:3888:observer;[::]:2181" },
  { op: "reconfig", joining: "4 = server4:02888:3888:OBSERVER ; 2181" },
  { op: "reconfig", leaving: "-1" },
  { op: "addAuth", user: "alice:secret" },
])("the models read a step as the server does: %j", (step) => {
  const clients = [
    {
      steps: [
        { ...step, at: 100 },
        { op: "whoAmI", at: 200 },
      ],
    },
  ];
  expect(runScenario(scenario({ ...given, clients, faults: [], calmAt: 300 })).violation).toBeUndefined();
});

function late(cx) {
  return new Proxy(cx, { get: (_, key) => (key === "wall" ? cx.wall - 1 : (cx[key]?.bind?.(cx) ?? cx[key])) });
}

test.each([
  [400, []],
  [510, []],
  [530, []],
  [531, ["L8"]],
  [600, ["L8"]],
])("a backlog excuses a timeout unless a write overtakes the client's ping: one sent at %d", (asked, reported) => {
  const timeouts = [{ client: "client1", server: "server1", session: 1n, from: 0, to: 1000 }];
  const keepAlives = [
    { session: 2n, asked: 700, answered: Infinity },
    { session: 1n, asked: 520, answered: Infinity },
  ];
  const calls = [{ server: "server1", request: { op: "create" }, asked, answered: 950, err: 0 }];
  const terms = { proposed: new Map([[1, 0]]), committed: new Map([[1, 900]]) };
  const report = vi.fn();
  const checkers = { terms, health: { isUndisturbed: () => true }, txnSteps: { of: () => [] } };
  checkAnswers({ timeouts, calls, keepAlives }, [], checkers, [], 10, report);
  expect(report.mock.calls.map(([id]) => id)).toEqual(reported);
});
