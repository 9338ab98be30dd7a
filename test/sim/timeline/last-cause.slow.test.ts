/** "Causes" ends with the event that broke the rule, and has only the faults that the violation can depend on. */
import { afterEach, expect, test, vi } from "vitest";
import { Peer } from "../../../core/server/peer/peer.ts";
import { SessionTracker } from "../../../core/session/tracker.ts";
import { findScenario } from "../../../scenarios/catalogue.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { crashAt, faultAt } from "../../../sim/faults/records.ts";
import { scenario } from "../../../sim/index.ts";
import { STEADY_CLOCK } from "../../../sim/world/host/clock.ts";
import { layOut } from "../../../viewer/page/layout.ts";
import { causesOf } from "../../../viewer/record/causes.ts";
import { recordScenario } from "../../../viewer/record/scenario.ts";
import { around } from "../../support/planted-bugs.ts";

afterEach(() => vi.restoreAllMocks());

const recordingOf = (given, mutant?) => recordScenario(given, new Set(mutant && [mutant])).recording;
const clockAt = (time) => STEADY_CLOCK.monotonicOrigin + time;
const textsOf = (recording) => causesOf(recording).map(({ text }) => text);

test.each([
  ["newleader-ack-precedes-proposal-acks", /^server1 sends server3 ACK 2:1$/],
  ["log-writes-pending-at-election", /^server2 sends server\d LOOKING votes in round 2/],
  ["connection-lost-during-snap", /^server2 completes the rename of \S+snapshot/],
  ["failed-multi-replayed", /^server1 reports "/],
  ["answers-in-order", /^client1 receives from server1 getData/],
  ["power-loss-at-current-epoch-write", /^server1 writes currentEpoch 2$/],
  ["power-loss-before-directory-sync", /^server1 loses power/],
])("the causes of %s with its planted bug end with %s", (name, last) => {
  const entry = findScenario(name);
  expect(textsOf(recordingOf(entry.scenario, entry.mutant)).at(-1)).toMatch(last);
});

test("a fault that the violating event triggers is no cause", () => {
  const entry = findScenario("power-loss-at-current-epoch-write");
  expect(textsOf(recordingOf(entry.scenario, entry.mutant)).join()).not.toContain("loses power");
});

test("the exit of a leader is a cause of another server's wrong step", () => {
  const entry = findScenario("log-writes-pending-at-election");
  expect(textsOf(recordingOf(entry.scenario, entry.mutant))).toContainEqual(
    expect.stringMatching(/^server3 is killed/),
  );
});

/** server1 reports a wrong timeout for the session of client1, which reads at 300 ms. */
function withWrongReport(faults) {
  let peer;
  around(Peer, "onReceived", (receive, self, cx, ...rest) => {
    peer = cx.now >= clockAt(300) ? self : undefined;
    receive(cx, ...rest);
  })();
  around(SessionTracker, "takeTouched", (take) =>
    take().map((touch) => (peer?.myId === 1 ? { ...touch, timeout: touch.timeout + 1 } : touch)),
  )();
  const steps = [100, 300].map((at) => ({ at, op: "exists", path: "/" }));
  const clients = [clientAt("server1", steps), clientAt("server3", steps)];
  return recordingOf(scenario({ clients, faults, phases: [], calmAt: 600 }));
}

test("a heartbeat that breaks a rule is the last cause, and the page draws it among hidden heartbeats", () => {
  const recording = withWrongReport([]);
  expect(textsOf(recording).at(-1)).toMatch(/^server1 sends server3 PING touches \d\.\d$/);
  expect(recording.violation.subjects.zxids).toBeUndefined();
  const drawn = layOut(recording, ["heartbeat"], true).shapes.filter(({ item }) => item.kind === "heartbeat");
  expect(drawn.map(({ step }) => step)).toEqual([causesOf(recording).length]);
});

test.each([
  ["acts on the server", true, { kind: "slowProcess", host: "server1", by: 1, lasts: 400 }],
  ["acts on its link to the leader", true, { kind: "slow", from: "server3", to: "server1", by: 1, lasts: 400 }],
  ["has no effect", false, { kind: "slowDisk", host: "server1", by: 1, lasts: 400 }],
  ["acts on another follower", false, { kind: "pause", host: "server2", lasts: 400 }],
  ["acts on another client's link", false, { kind: "slow", from: "server3", to: "client2", by: 1, lasts: 400 }],
])("an active fault that %s is a cause: %s", (_, isCause, fault) => {
  const { items, violation } = withWrongReport([faultAt(250, fault)]);
  expect(violation.invariant).toBe("Z1");
  expect(items.some(({ kind, cause }) => kind === "fault" && cause === "step")).toBe(isCause);
});

test("faults on servers that neither lead nor serve the client are no causes of its wrong reply", () => {
  const faults = [
    { kind: "drift", host: "server4", permille: 1, lasts: 1000 },
    { kind: "slowDisk", host: "server1", by: 1, lasts: 1000 },
    { kind: "lyingSync", host: "server3", lasts: 1000 },
    { kind: "slowDisk", host: "server3", by: 1, lasts: 1000 },
  ].map((fault) => faultAt(250, fault));
  const clients = [clientAt("server3", [{ at: 400, op: "setData", path: "/", version: 7 }])];
  const given = scenario({ observers: 1, clients, faults, phases: [], calmAt: 600 });
  expect(textsOf(recordingOf(given, "version-not-checked"))).toEqual([
    expect.stringMatching(/^server3's disk operations take/),
    expect.stringMatching(/^client1 sets \//),
  ]);
});

test("an audit or a final check has no last event, and keeps the fault that led to it", () => {
  const standalone = { standalone: true, voters: 1, calmAt: 2500 };
  const faults = [crashAt(600, "client1", { down: 100 })];
  const abandoned = scenario({ ...standalone, clients: [{ sessionTimeout: 500 }], faults });
  expect(textsOf(recordingOf(abandoned, "expired-not-closed"))).toEqual([expect.stringMatching(/^client1 is killed/)]);
  const steps = [
    { at: 400, op: "create", path: "/c", mode: "container" },
    { at: 400, op: "create", path: "/c/x" },
    { at: 400, op: "delete", path: "/c/x" },
  ];
  const emptied = scenario({ ...standalone, config: { containerCheckInterval: 100 }, clients: [{ steps }] });
  const recording = recordingOf(emptied, "reaper-rests");
  expect(recording.violation.invariant).toBe("data model");
  expect(textsOf(recording).join()).not.toContain("asked to stop");
});

test("the causes of an unmet step end with that step, and have no server that the operator has restarted", () => {
  const servers = ["server1", "server2", "server3"];
  const steps = [
    { op: "configure", servers, members: servers },
    ...["start", "awaitLeader", "kill", "start", "awaitLeader", "awaitReason"].map((op) => ({ op, servers })),
  ];
  const texts = textsOf(recordingOf(scenario({ procedure: { kind: "restart", steps }, calmAt: 100 })));
  expect(texts.at(-1)).toBe("the operator gives up waiting for procedure.steps.6 (awaitReason)");
  expect(texts.join()).not.toContain("is down");
});

test("a spin is reported at its beginning, which is the last cause", () => {
  // From 300 ms to 310 ms, server1 ignores a deadline that it has asked for.
  let isOver = false;
  const isFaulty = (peer) => peer.myId === 1 && !isOver;
  around(Peer, "deadline", (deadline, peer) => (isFaulty(peer) ? Math.min(clockAt(300), deadline()) : deadline()))();
  around(Peer, "onDeadline", (onDeadline, peer, cx) => {
    isOver ||= cx.now >= clockAt(310);
    if (!isFaulty(peer) || cx.now < clockAt(300)) onDeadline(cx);
  })();
  const recording = recordingOf(scenario({ clients: [{}], phases: [], calmAt: 600 }));
  const { at, what } = recording.violation;
  expect(Math.floor(at / 1000)).toBe(300);
  expect(what).toMatch(/^server1 asked \d+ times in a row to be woken at once, from 0\.300\d+ s on/);
  expect(causesOf(recording).at(-1)).toEqual({ at, text: expect.stringMatching(/^server1 .* begins to spin$/) });
});
