import { expect, test } from "vitest";
import { SessionLog } from "../../../real/observe/session-log.ts";

function setUp() {
  const [taps, open, clock] = [[], new Set(), { now: 0 }];
  const add = (tap) => taps.push(tap) && (() => {});
  const log = new SessionLog({ overhear: add, onForward: add, sending: () => open }, () => clock.now, 2000);
  log.stop();
  const pass = (time, step = 20) => {
    for (let left = time; left > 0; left -= step) {
      clock.now += step;
      log.poll();
    }
  };
  /** Sends a handshake for session 1, and returns the function that answers it. */
  const connect = () => {
    const near = { host: { name: "client1" }, to: "server1:2181" };
    near.peer = { host: { name: "server1" }, to: near.to, peer: near };
    open.add(near);
    const [request, response] = [Buffer.alloc(32), Buffer.alloc(24)];
    [request[3], request[27], response[3], response[19]] = [28, 1, 20, 1];
    for (const tap of taps) tap(near, "server1", request, 0, 32);
    return (timeout) => {
      response.writeInt32BE(timeout, 8);
      for (const tap of taps) tap(near.peer, "client1", response, 0, 24);
    };
  };
  return { log, pass, connect, open };
}

test("only a handshake that succeeds counts as keeping a session alive", () => {
  const { log, pass, connect } = setUp();
  for (const timeout of [2000, 0, 2000]) {
    connect()(timeout);
    pass(500);
  }
  expect(log.sessions.get(1n).heard).toEqual([0, 1000]);
});

test.each([
  [0, 340, 0, 1],
  [200, 140, 0, 1],
  [0, 140, 0, 0],
  [0, 340, 200, 0],
  [0, 800, 0, 1],
])(
  "a request is read %i ms late, takes %i ms, and its client leaves %i ms later: %i delays",
  (late, takes, stays, count) => {
    const { log, pass, connect, open } = setUp();
    pass(late, late);
    const answer = connect();
    pass(takes);
    answer(2000);
    pass(stays);
    open.clear();
    pass(20);
    expect(log.delays).toHaveLength(count);
  },
);
