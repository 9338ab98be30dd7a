import { expect, test } from "vitest";
import type { SessionId } from "../../../core/base/ids.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import type { MultiOp } from "../../../core/protocol/multi.ts";
import { writeMultiRequest } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { CreateMode, writeCreateRequest } from "../../../core/protocol/requests.ts";
import { makesEphemeral } from "../../../core/session/local-sessions.ts";
import { SessionTracker } from "../../../core/session/tracker.ts";
import { bytesFrom } from "../../support/raw-client.ts";

const TICK = 2000;

function tracker(role: "leader" | "learner"): SessionTracker {
  const sessions = new SessionTracker(TICK, 1, 0x1234);
  sessions.beginRole(role, 0);
  return sessions;
}

function createOf(flags: number): { path: string; data: null; acl: typeof OPEN_ACL_UNSAFE; flags: number } {
  return { path: "/a", data: null, acl: OPEN_ACL_UNSAFE, flags };
}
const createBody = (flags: number): Reader => new Reader(bytesFrom((w) => writeCreateRequest(w, createOf(flags))));
const multiBody = (...ops: MultiOp[]): Reader => new Reader(bytesFrom((w) => writeMultiRequest(w, ops)));

test("local sessions: they expire and are removed on learners and leaders alike", () => {
  for (const role of ["leader", "learner"] as const) {
    const sessions = tracker(role);
    const session = sessions.createLocal(4000, 0);
    const held = sessions.local.get(session)!;
    expect([sessions.earliest(), sessions.size, sessions.local.size]).toEqual([Infinity, 0, 1]);
    expect(sessions.renew(held, 4000, 3000)).toBe(true);
    expect(sessions.local.earliest()).toBe(8000);
    expect(sessions.local.takeExpired(7999)).toEqual([]);
    expect(sessions.local.takeExpired(8000)).toEqual([session]);
    expect(sessions.renew(held, 4000, 8001)).toBe(false);
    expect([sessions.local.size, sessions.local.earliest()]).toEqual([0, Infinity]);
  }
});

test("local sessions: they are neither reported to the leader nor included in snapshots", () => {
  const sessions = tracker("learner");
  const session = sessions.createLocal(4000, 0);
  sessions.renew(sessions.local.get(session)!, 4000, 10);
  expect(sessions.takeTouched()).toEqual([]);
  expect([...sessions.committed()]).toEqual([]);
});

test("local sessions: they never share an id with a global session", () => {
  const sessions = tracker("leader");
  const ids = new Set<SessionId>();
  for (let i = 0; i < 10; i++) ids.add(sessions.create(4000, 0)).add(sessions.createLocal(4000, 0));
  expect(ids.size).toBe(20);
});

test("local sessions: an upgraded session keeps its id, no longer expires locally, and is reported to the leader", () => {
  const sessions = tracker("learner");
  const session = sessions.createLocal(4000, 0);
  const held = sessions.local.get(session)!;
  expect(sessions.upgrade(session, 10)).toBe(4000);
  expect(held).toMatchObject({ local: false, committed: false, closing: false });
  expect(sessions.local.get(session)).toBeUndefined();
  expect(sessions.local.takeExpired(1_000_000)).toEqual([]);
  expect(sessions.renew(held, 5000, 20)).toBe(true);
  expect(sessions.takeTouched()).toEqual([{ id: session, timeout: 5000 }]);
  sessions.add(session, 4000, 30);
  expect([...sessions.committed()]).toEqual([[session, 4000]]);
  expect(sessions.get(session)).toBe(held);
});

test("local sessions: on a leader, an upgraded session gets a normal deadline", () => {
  const sessions = tracker("leader");
  const session = sessions.createLocal(4000, 0);
  sessions.upgrade(session, 10_000);
  expect(sessions.takeExpired(15_999)).toEqual([]);
  expect(sessions.takeExpired(16_000)).toEqual([session]);
});

test("local sessions: only a local session can be upgraded, and only once", () => {
  const sessions = tracker("learner");
  expect(sessions.upgrade(5n as SessionId, 0)).toBeUndefined();
  const session = sessions.createLocal(4000, 0);
  expect(sessions.upgrade(session, 0)).toBe(4000);
  expect(sessions.upgrade(session, 0)).toBeUndefined();
});

test("local sessions: they end when their server stops leading or following", () => {
  const sessions = tracker("learner");
  const session = sessions.createLocal(4000, 0);
  const held = sessions.local.get(session)!;
  sessions.beginRole("learner", 10);
  expect([sessions.local.size, sessions.local.earliest(), held.closing]).toEqual([0, Infinity, true]);
});

test("local sessions: any ephemeral create, create2 or multi requires a global session", () => {
  const modes = Object.values(CreateMode);
  for (const type of [OpCode.create, OpCode.create2]) {
    expect(modes.filter((flags) => makesEphemeral(type, createBody(flags)))).toEqual([1, 3]);
  }
  expect(makesEphemeral(OpCode.setData, createBody(CreateMode.ephemeral))).toBe(false);
  const plain: MultiOp = { type: OpCode.create, request: createOf(0) };
  const check: MultiOp = { type: OpCode.check, request: { path: "/", version: 0 } };
  expect(makesEphemeral(OpCode.multi, multiBody(plain, check))).toBe(false);
  const container: MultiOp = { type: OpCode.createContainer, request: createOf(CreateMode.ephemeral) };
  expect(makesEphemeral(OpCode.multi, multiBody(container))).toBe(false);
  for (const type of [OpCode.create, OpCode.create2] as const) {
    const ephemeral: MultiOp = { type, request: createOf(CreateMode.ephemeralSequential) };
    expect(makesEphemeral(OpCode.multi, multiBody(plain, check, ephemeral, plain))).toBe(true);
  }
});

test("local sessions: checking a request for ephemerals does not consume its body, and tolerates garbage", () => {
  const body = createBody(CreateMode.ephemeral);
  makesEphemeral(OpCode.create, body);
  expect([body.offset, body.failed]).toEqual([0, false]);
  for (const type of [OpCode.create, OpCode.create2, OpCode.multi]) {
    const garbage = new Reader(new Uint8Array([0, 0, 0, 1, 255, 255]));
    expect(makesEphemeral(type, garbage)).toBe(false);
    expect(garbage.failed).toBe(false);
  }
});

test("local sessions: a closed session cannot be renewed, and closing it again has no effect", () => {
  const sessions = tracker("learner");
  const session = sessions.createLocal(4000, 0);
  const held = sessions.local.get(session)!;
  sessions.local.remove(session);
  sessions.local.setClosing(session);
  sessions.local.remove(session);
  expect([sessions.renew(held, 4000, 10), sessions.local.earliest()]).toEqual([false, Infinity]);
});
