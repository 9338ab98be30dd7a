/** What was written against what happened. */
import { expect, test } from "vitest";
import { readScenario, timelineOf } from "../../../sim/index.ts";

const at = (time, fault, more = {}) => ({ when: { at: time }, fault, ...more });
const run = (file, options = {}) =>
  timelineOf(readScenario(JSON.stringify({ phases: [], calmAt: 1000, ...file })), options);
const PAUSE = { kind: "pause", host: "server1", lasts: 2000 };

test.each([
  PAUSE,
  { kind: "crash", host: "server1", down: 2000 },
  { kind: "block", from: "server1", to: "server3", lasts: 2000 },
  { kind: "moveAddress", host: "server1", down: 100, stale: 1900 },
  { kind: "oldDisk", host: "server1", age: 100, down: 1900 },
])("a $kind that calmAt cuts short is reported, with a calmAt that lets it last", (fault) => {
  const faults = [at(400, fault)];
  const { report, verdict, missed } = run({ faults });
  expect(report.account.faults).toMatchObject([{ outcome: "cut short", struckAt: 400, lasted: 600 }]);
  expect(missed).toHaveLength(1);
  expect(verdict.join()).toMatch(/1 fault ended early: .*after 600 ms.*set it to 2401 or more/);
  expect(run({ faults, calmAt: 2401 }).report.account.faults).toMatchObject([{ outcome: "as written", lasted: 2000 }]);
});

test.each([
  ["lasts forever", [at(400, { ...PAUSE, lasts: "forever" })], 600],
  ["a written heal ends", [at(400, PAUSE), at(500, { kind: "heal" })], 100],
  ["a written crash ends", [at(400, PAUSE), at(500, { kind: "crash", host: "server1", down: 10 })], 100],
  ["a written twin ends", [at(400, PAUSE), at(500, { kind: "twin", host: "server1", id: 2, lasts: 10 })], 100],
  ["is optional", [at(400, PAUSE, { optional: true })], 600],
])("requireFaults accepts a fault that %s", (_, faults, lasted) => {
  const { violation, account } = run({ faults }, { requireFaults: true }).report;
  expect([violation, account.faults[0].lasted]).toEqual([undefined, lasted]);
});

test("a partition that separates no hosts gets a note, and fails with requireFaults", () => {
  const faults = [at(200, { kind: "partition", groups: [["leader"], ["servers"]], lasts: 500 })];
  expect(run({ faults }).verdict.join()).toMatch(/1 fault had no effect: .*faults\.0: it separated no hosts/);
  expect(run({ faults }, { requireFaults: true }).report.violation?.invariant).toBe("required faults");
});

test("a step that waits out an outage is reported with its times", () => {
  const steps = [100, 600].map((time) => ({ at: time, op: "create", path: `/n${time}`, expect: "OK" }));
  const faults = [at(400, { kind: "crash", host: "servers", down: 550 })];
  const { report, verdict } = run({ clients: [{ steps }], faults });
  expect(report.account.steps).toMatchObject([{ client: "client1", due: 100, sent: 100 }, { due: 600 }]);
  expect(report.account.steps[1].sent).toBeGreaterThan(950);
  expect(verdict.join()).toMatch(/1 step ran late: client1 creates \/n600 \(steps\.1: due at 600 ms, sent at/);
});

test("repetitions run in order of time, and each has its own entry", () => {
  const repeat = { times: 3, every: 200 };
  const steps = [
    { at: 100, op: "sync", path: "/", repeat },
    { at: 350, op: "reconnect" },
  ];
  const fault = { ...PAUSE, lasts: 5 };
  const atPings = {
    when: { says: "PING", nth: 1 },
    fault: { ...fault, host: "server2" },
    repeat: { times: 2, every: 9999 },
  };
  const { account } = run({ clients: [{ steps }], faults: [at(150, fault, { repeat }), atPings] }).report;
  expect(account.steps.map(({ index, sent }) => `${index}@${sent}`)).toEqual(["0@100", "0@300", "1@350", "0@500"]);
  expect(account.faults).toMatchObject([
    ...[150, 350, 550].map((struckAt) => ({ index: 0, struckAt })),
    { index: 1, outcome: "as written" },
    { index: 1, outcome: "never struck" },
  ]);
});
