/** Failures that campaigns found, and that depend on latencies: each runs under several seeds. */
import { expect, test } from "vitest";
import { clientAt } from "../../scenarios/client-at.ts";
import type { Scenario } from "../../sim/index.ts";
import { PacketLog } from "../../sim/wire/packet-log.ts";
import { runScenario, scenario } from "../../sim/index.ts";
import type { Step } from "../../sim/workload/steps.ts";
import { crashAt } from "../../sim/faults/records.ts";

const violations = (given: Scenario, length: number) =>
  Array.from({ length }, (_, seed) => runScenario({ ...given, seed }, { brief: true }).violation?.what ?? []).flat();

test("two servers with synchronized election timers do not swap votes forever", () => {
  const given = scenario({
    calmAt: 2000,
    faults: [
      { when: { at: 400 }, fault: { kind: "narrow", from: "server2", to: "server1", bytesPerMilli: 3, lasts: 106 } },
      { when: { at: 400 }, fault: { kind: "rot", host: "server3", name: "/snapshot.", offset: 10, mask: 8 } },
      crashAt(500, "server3", { down: 8 }),
    ],
  });
  expect(violations(given, 4)).toEqual([]);
});

test("the check that snapshots are taken accepts one that is still being written when a run ends (F3)", () => {
  const steps = ["/a", "/b", "/b", "/c", "/c"].map((path, i): Step => ({
    at: i === 0 ? 200 : 203,
    op: "create",
    path,
  }));
  const given = scenario({
    config: { snapCount: 13 },
    calmAt: 204,
    phases: ["quorum", "service", "watches", "pausedLearner"],
    sizes: { bytes: 2175, nodes: 2, txns: 3 },
    probes: ["resume", "malformed", "acls", "logins"],
    clients: [{ steps }],
    faults: [crashAt(100, "server2", { down: 60 })],
  });
  expect(runScenario(given).violation).toBeUndefined();
});

test("a request that was held by the request throttle renews its session when it is let through", () => {
  const steps = ["/a", "/b", "/c"].map((path): Step => ({ at: 400, op: "create", path }));
  const given = scenario({
    config: { requestThrottleLimit: 1, flushDelay: 80 },
    clients: [clientAt("server3", steps, { pipeline: 3, sessionTimeout: 1000 })],
    faults: [{ when: { at: 410 }, fault: { kind: "pause", host: "client1", lasts: 1500 } }],
  });
  expect(violations(given, 2)).toEqual([]);
});

test("a server whose snapshot is ahead of its log reports no digest mismatch while it catches up", () => {
  const steps = Array.from({ length: 40 }, (_, i): Step => ({ at: 300 + i, op: "create", path: `/n${i}` }));
  const given = scenario({
    observers: 1,
    config: { snapCount: 1000 },
    ensemble: { observerLogs: false },
    sizes: { bytes: 1000, nodes: 1, txns: 100 },
    clients: [clientAt("server3", steps)],
    faults: [290, 600].map((at) => crashAt(at, "server4", { down: 20 })),
  });
  expect(violations(given, 4)).toEqual([]);
});

test("a failed write of the file that lists which members have joined is retried", () => {
  const fault = {
    kind: "diskError",
    host: "server2",
    verb: "rename",
    name: "joinedMembers",
    error: "io",
    times: 99,
  } as const;
  const given = scenario({ calmAt: 500, faults: [{ when: { at: 0 }, fault }] });
  expect(violations(given, 2)).toEqual([]);
});

test("two pipelined removeWatches calls leave no persistent watch on the server", () => {
  const path = "/a";
  const steps: Step[] = [
    { at: 300, op: "addWatch", path },
    { at: 300, op: "addWatch", path, recursive: true },
    { at: 350, op: "exists", path, watch: true },
    { at: 400, op: "removeWatches", path, type: "persistent" },
    { at: 400, op: "removeWatches", path, type: "persistentRecursive" },
    { at: 500, op: "create", path },
    { at: 600, op: "setData", path },
  ];
  const packets = new PacketLog(["client"]);
  const given = scenario({ clients: [{ library: true, steps }], phases: [], calmAt: 700 });
  expect(runScenario(given, { attach: ({ network }) => packets.listen(network) }).violation).toBeUndefined();
  expect(packets.lines.filter((line) => line.includes("  event "))).toHaveLength(1);
});

test("a loseDisk fault relaxes invariants only for the wiped server, not for the one that triggers it", () => {
  const when = { host: "server3", fact: "established", nth: 1 } as const;
  const given = scenario({ faults: [{ when, fault: { kind: "loseDisk", host: "server1", down: 100 } }], phases: [] });
  const { violation, waived } = runScenario(given);
  expect(violation).toBeUndefined();
  expect(new Set(waived!.givesUp.flatMap(({ hosts }) => hosts))).toEqual(new Set(["server1"]));
});

test("a learner need not report a request in the millisecond in which its session became global (Z1)", () => {
  const steps = [400, 450, 500, 550, 600, 650].flatMap((at): Step[] => [
    { at, op: "reconnect", to: "server1" },
    { at: at + 10, op: "sync", path: "/" },
    { at: at + 10, op: "create", path: "/e", mode: "ephemeral" },
    { at: at + 10, op: "closeSession" },
  ]);
  const ensemble = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true };
  const given = scenario({
    calmAt: 1200,
    phases: [],
    ensemble,
    clients: [clientAt("server1", steps, { pipeline: 2 })],
  });
  expect(violations(given, 7)).toEqual([]);
});
