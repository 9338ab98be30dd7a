/** The checks of `vivarium replay --real` find violations in the events of real servers. */
import { expect, test } from "vitest";
import { Logs } from "../../../real/observe/txn-logs.ts";
import { slowed } from "../../../real/adapt-scenario.ts";
import { OrderedEvents } from "../../../real/observe/ordered-events.ts";
import { scenario } from "../../../sim/scenario/scenario.ts";
import { ClientHistory } from "../../../sim/workload/history.ts";
import type { FactName } from "../../../sim/faults/when.ts";
import { deliverFact } from "../../../real/servers/messages.ts";
import { directoryForFile } from "../../support/file-directory.ts";

const root = directoryForFile("vivarium-testimony-");

/** The facts are listed in order of arrival; `at` is when each happened. */
function violationsIn(
  ...facts: readonly (readonly [at: number, host: string, name: FactName, a: number, b?: number])[]
) {
  const events = new OrderedEvents();
  for (const [at, host, name, a, b = 0] of facts)
    events.add(at, (observer) => deliverFact(observer, host, { name, a, b }));
  const violations: string[] = [];
  const history = new ClientHistory(
    () => 0,
    () => 0,
  );
  events.check({
    scenario: scenario({}),
    history,
    logs: new Logs(root),
    began: 100,
    tip: 0,
    report: (invariant, { text }) => void violations.push(`${invariant}: ${text}`),
  });
  return violations;
}

const EPOCH = 0x1_0000_0000;

test("the checks on real servers report two leaders in one epoch, and digests that differ at one zxid", () => {
  expect(violationsIn([1, "server1", "established", 1], [2, "server2", "established", 1])).toEqual([
    "I2: server2 leads epoch 1, which server1 has led",
  ]);
  expect(violationsIn([1, "server1", "applied", EPOCH + 1, 0xa], [2, "server2", "applied", EPOCH + 1, 0xb])).toEqual([
    "D6: after 1:1 server2 has the digest b, server1 a",
  ]);
});

test("events of real servers are checked in the order of their timestamps, not of their arrival", () => {
  expect(violationsIn([5, "server1", "proposed", EPOCH + 1], [1, "server1", "established", 1])).toEqual([]);
  expect(violationsIn([1, "server1", "proposed", EPOCH + 1], [5, "server1", "established", 1])).toEqual([
    "I1: server1 proposed 1:1, but that epoch has no leader yet",
  ]);
});

test("slowing a scenario down for real servers scales all its times and changes nothing else", () => {
  const quick = scenario({
    config: { tickTime: 100, snapCount: 7, purgeInterval: 0 },
    ensemble: { syncLimit: 5, maxTimeToWaitForEpoch: -1 },
    clients: [{ steps: [{ at: 10, op: "setData", path: "/", data: 3, version: 2 }] }],
    faults: [
      { when: { at: 20 }, fault: { kind: "pause", host: "server1", lasts: Infinity } },
      { when: { at: 30 }, fault: { kind: "narrow", from: "server1", to: "server2", bytesPerMilli: 30, lasts: 5 } },
    ],
    calmAt: 1000,
  });
  expect(slowed(quick, 3)).toEqual({
    ...quick,
    config: { tickTime: 300, snapCount: 7, purgeInterval: 0 },
    clients: [
      { ...quick.clients[0], sessionTimeout: 3000, steps: [{ at: 30, op: "setData", path: "/", data: 3, version: 2 }] },
    ],
    faults: [
      { when: { at: 60 }, fault: { kind: "pause", host: "server1", lasts: Infinity } },
      { when: { at: 90 }, fault: { kind: "narrow", from: "server1", to: "server2", bytesPerMilli: 10, lasts: 15 } },
    ],
    calmAt: 3000,
  });
});
