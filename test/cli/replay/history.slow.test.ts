/** `replay --history` writes no history that fails `vivarium check` although the servers are correct. */
import { expect, test } from "vitest";
import { findOrder, readHistory, verifyOrder, zookeeper } from "../../../check/index.ts";
import { historyAs } from "../../../cli/replay/history.ts";
import { scenario } from "../../../sim/index.ts";
import { runWithHistory } from "../../support/simulated.ts";

const create = (at, path = "/a") => ({ at, op: "create", path });
const wipe = (host) => ({ when: { at: 800 }, fault: { kind: "loseDisk", host, down: 200 } });
const RESTORE = [{ at: 300, op: "backup" }, create(600), { at: 800, op: "restore" }];

function exported(given, ...bugs) {
  const whole = scenario(given);
  const { history, ...report } = runWithHistory(whole, { mutants: new Set(bugs), brief: true });
  if (bugs.length === 0) expect(report.violation).toBeUndefined();
  return readHistory(historyAs("history.json", history, whole, report));
}

test.each([false, true])("refuses a run whose writes show a restore (standalone: %s)", (standalone) => {
  const clients = [{ steps: [...RESTORE, create(2000)] }];
  expect(() => exported({ standalone, voters: standalone ? 1 : 3, clients })).toThrow("this run has a restore");
});

test("exports a run whose writes do not show its restore, and no read", () => {
  const history = exported({ clients: [{ steps: [...RESTORE, create(2000, "/b")] }] });
  expect(findOrder(history, zookeeper).kind).toBe("linearizable");
  expect(history.operations.filter(({ input }) => zookeeper.isRead(input, undefined))).toEqual([]);
});

/** The second client is down until the loss, so that it has seen no lost zxid. */
const AROUND_LOSS = [{ steps: [create(600)] }, { steps: [create(2800)] }];
const LATE_CLIENT = { when: { at: 1 }, fault: { kind: "crash", host: "client2", down: 2500 } };

test("refuses a run whose writes show a waived loss of data", () => {
  const faults = [LATE_CLIENT, ...["server1", "server2", "server3"].map(wipe)];
  expect(() => exported({ clients: AROUND_LOSS, faults })).toThrow("(lost commits)");
});

test("refuses a run whose writes show an accepted loss of data", () => {
  const lagging = { when: { at: 500 }, fault: { kind: "crash", host: "server1", down: 400 } };
  const faults = [LATE_CLIENT, lagging, wipe("server2"), wipe("server3")];
  const ensemble = { recoverFromBestCopy: true };
  expect(() => exported({ clients: AROUND_LOSS, faults, ensemble })).toThrow("an accepted loss");
});

test("claims no order if a procedure makes the servers use zxids again", () => {
  const servers = ["server1", "server2", "server3"];
  const serve = [{ op: "start" }, { op: "awaitLeader" }, { op: "write", count: 2 }];
  const steps = [{ op: "configure", members: servers }, ...serve, { op: "stop" }, { op: "empty" }, ...serve];
  const { operations } = exported({ procedure: { kind: "reset", steps: steps.map((one) => ({ ...one, servers })) } });
  expect(new Set(operations.map(({ order }) => order))).toEqual(new Set([undefined]));
});

test("the claimed order holds although the close of a local session has another write's zxid", () => {
  const clients = [{ steps: [create(600), { at: 700, op: "closeSession" }] }];
  const history = exported({ ensemble: { localSessionsEnabled: true }, clients });
  expect(verifyOrder(history, zookeeper).kind).toBe("linearizable");
});

test("exports the violation of a server with a bug", () => {
  const clients = [{ steps: [create(600), { at: 700, op: "setData", path: "/a", version: 7 }] }];
  expect(findOrder(exported({ clients }, "version-not-checked"), zookeeper).kind).toBe("violation");
});
