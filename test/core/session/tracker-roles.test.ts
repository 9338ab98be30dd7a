import { expect, test } from "vitest";
import type { SessionId } from "../../../core/base/ids.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { dumpGlobalSessions } from "../../../core/session/dump.ts";
import { SessionTracker } from "../../../core/session/tracker.ts";

const TICK = 2000;
const learner = { learner: 2 };
const id = (value: number): SessionId => BigInt(value) as SessionId;

function tracker(role: "leader" | "learner", ...committed: [number, number][]): SessionTracker {
  const sessions = new SessionTracker(TICK, 1, 0x1234);
  sessions.replaceAll(
    committed.map(([session, timeout]) => [id(session), timeout] as const),
    0,
  );
  sessions.beginRole(role, 0);
  return sessions;
}

test("session tracker: no session expires on a learner", () => {
  const sessions = tracker("learner", [7, 4000]);
  const own = sessions.create(4000, 0);
  sessions.add(own, 4000, 0);
  expect(sessions.earliest()).toBe(Infinity);
  expect(sessions.touch(own, 4000, 100)).toBe(true);
  expect(sessions.takeExpired(1_000_000)).toEqual([]);
});

test("session tracker: a learner lists an active session once per ping reply, with its latest timeout", () => {
  const sessions = tracker("learner", [7, 4000], [8, 5000], [9, 6000]);
  sessions.touch(id(8), 5000, 10);
  const held = sessions.get(id(7))!;
  for (let now = 0; now < 100; now++) sessions.renew(held, 4000, now);
  sessions.renew(held, 9000, 100);
  expect(sessions.takeTouched()).toEqual([
    { id: 8n, timeout: 5000 },
    { id: 7n, timeout: 9000 },
  ]);
  expect(sessions.takeTouched()).toEqual([]);
  sessions.renew(held, 9000, 200);
  expect(sessions.takeTouched()).toEqual([{ id: 7n, timeout: 9000 }]);
});

test("session tracker: a leader does not collect session activity to report, as learners do", () => {
  const sessions = tracker("leader", [7, 4000]);
  sessions.touch(id(7), 4000, 10);
  expect(sessions.takeTouched()).toEqual([]);
});

test("session tracker: a forwarded request extends its session by the timeout that a learner last reported", () => {
  const sessions = tracker("leader", [7, 4000], [8, 4000], [9, 4000]);
  for (const session of [7, 8, 9]) sessions.setOwner(id(session), session === 9 ? { learner: 3 } : learner);
  sessions.touchFromLearner(id(8), 8000, 1000);
  for (const session of [7, 8, 9, 99]) sessions.heardThrough(learner, id(session), 3000);
  expect(sessions.takeExpired(6000)).toEqual([9n]);
  expect(sessions.takeExpired(8000)).toEqual([7n]);
  expect(sessions.takeExpired(12_000)).toEqual([8n]);
});

test("session tracker: a learner's ping reply extends its sessions, except unknown and closing ones", () => {
  const sessions = tracker("leader", [7, 4000], [8, 4000]);
  sessions.setClosing(id(8));
  sessions.touchFromLearner(id(7), 4000, 10_000);
  sessions.touchFromLearner(id(8), 4000, 10_000);
  sessions.touchFromLearner(id(99), 4000, 10_000);
  expect(sessions.takeExpired(6000)).toEqual([8n]);
  expect(sessions.takeExpired(16_000)).toEqual([7n]);
  expect(sessions.get(id(99))).toBeUndefined();
});

test("session tracker: a negative timeout from a learner expires the session at the next tick", () => {
  const sessions = tracker("leader", [7, 4000]);
  sessions.touchFromLearner(id(7), -5_000_000, 10_000);
  expect(sessions.earliest()).toBe(12_000);
  expect(sessions.takeExpired(12_000)).toEqual([7n]);
});

test("session tracker: a new leader gives every session, even a closing one, a full timeout and no owner", () => {
  const sessions = tracker("leader", [7, 4000], [8, 10_000]);
  sessions.setOwner(id(7), learner);
  sessions.setClosing(id(8));
  sessions.beginRole("leader", 100_000);
  expect(sessions.isLive(id(8))).toBe(true);
  expect(sessions.earliest()).toBeGreaterThan(104_000);
  expect(sessions.checkOwner(id(7), "another")).toBe(Code.OK);
});

test("session tracker: a role change removes uncommitted sessions and marks them as closing", () => {
  const sessions = tracker("learner");
  const session = sessions.create(4000, 0);
  const held = sessions.get(session)!;
  sessions.touch(session, 4000, 0);
  sessions.beginRole("learner", 10);
  expect(sessions.get(session)).toBeUndefined();
  expect(sessions.renew(held, 4000, 20)).toBe(false);
  expect(sessions.takeTouched()).toEqual([]);
});

test("session tracker: session ids keep increasing across role changes", () => {
  const sessions = tracker("leader");
  const first = sessions.create(4000, 0);
  sessions.beginRole("learner", 10);
  expect(sessions.create(4000, 10)).toBe(first + 1n);
});

test("session tracker: replacing the database replaces all sessions", () => {
  const sessions = tracker("learner", [7, 4000], [8, 4000]);
  const held = sessions.get(id(7))!;
  sessions.touch(id(8), 4000, 0);
  sessions.replaceAll(new Map([[id(9), 5000]]), 10);
  expect([...sessions.committed()]).toEqual([[9n, 5000]]);
  expect(sessions.takeTouched()).toEqual([]);
  expect(sessions.renew(held, 4000, 20)).toBe(false);
  expect(sessions.earliest()).toBe(Infinity);
});

test("session tracker: the server that resumes a session becomes its owner, and the previous owner gets session moved", () => {
  const sessions = tracker("leader", [7, 4000]);
  expect(sessions.checkOwner(id(7), learner)).toBe(Code.OK);
  expect(sessions.reopen(id(7), 8000, "here", 1000)).toBe(true);
  expect(sessions.checkOwner(id(7), learner)).toBe(Code.SESSIONMOVED);
  expect(sessions.checkOwner(id(7), "here")).toBe(Code.OK);
  expect(sessions.earliest()).toBe(10_000);
});

test("session tracker: a closing or unknown session cannot be resumed", () => {
  const sessions = tracker("leader", [7, 4000]);
  expect(sessions.reopen(id(8), 4000, learner, 0)).toBe(false);
  sessions.setClosing(id(7));
  expect(sessions.reopen(id(7), 4000, learner, 0)).toBe(false);
});

test("session tracker: finds the owners of ephemeral nodes whose session no longer exists", () => {
  const sessions = tracker("leader", [7, 4000]);
  expect(sessions.orphans({ sessionsWithEphemerals: () => [7n, 8n, -3n] })).toEqual([8n, -3n]);
});

test("session tracker: a session id identifies the server that created it", () => {
  const sessions = new SessionTracker(TICK, 254, 0);
  expect(sessions.isOfThisServer(sessions.create(4000, 0))).toBe(true);
  expect(sessions.isOfThisServer(new SessionTracker(TICK, 2, 0).create(4000, 0))).toBe(false);
});

test("session tracker: a learner lists its known sessions by id, with their timeouts", () => {
  const sessions = tracker("learner", [7, 5000], [9, 4000], [-1, 6000]);
  sessions.create(4000, 0);
  expect([...dumpGlobalSessions(sessions)].join("")).toBe(
    "Global Sessions(3):\n0xffffffffffffffff\t6000ms\n0x7\t5000ms\n0x9\t4000ms\n",
  );
});

test("session tracker: a leader remembers a closed session for two cleanup periods, or until a role change", () => {
  const sessions = tracker("leader", [7, 4000], [8, 4000], [9, 4000]);
  sessions.remove(id(7));
  expect(sessions.ended.has(id(7))).toBe(false);
  sessions.ended.turn();
  sessions.remove(id(8));
  expect(sessions.ended.has(id(8))).toBe(true);
  sessions.ended.turn();
  expect([sessions.ended.has(id(8)), sessions.ended.has(id(9))]).toEqual([true, false]);
  sessions.ended.turn();
  expect(sessions.ended.has(id(8))).toBe(false);
  sessions.remove(id(9));
  sessions.beginRole("learner", 100);
  expect(sessions.ended.has(id(9))).toBe(false);
});
