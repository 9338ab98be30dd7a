/** Runs of a correct ensemble in which a checker could mistake a passing state for a violation. */
import { expect, test } from "vitest";
import { findScenario } from "../../../scenarios/catalogue.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { crashAt, faultAt } from "../../../sim/faults/records.ts";
import type { Scenario, Step } from "../../../sim/index.ts";
import { FAST_DISK, Disk } from "../../../sim/world/disk/disk.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { around, violationWith } from "../../support/planted-bugs.ts";
import { runWithHistory } from "../../support/simulated.ts";
import { EPOCH_NOT_WRITTEN } from "../../../core/storage/member/epochs.ts";
import { ClientSessions } from "../../../core/server/clients/sessions.ts";
import { Code } from "../../../core/protocol/codes.ts";

test("F3: a server skips the snapshots that come due while it syncs the name of another", () => {
  const steps = Array.from({ length: 250 }, (_, i): Step => ({ at: 200 + 2 * i, op: "create", path: `/n${i}` }));
  const given = scenario({
    config: { snapCount: 20 },
    clients: [{ steps, pipeline: 10 }],
    faults: [faultAt(190, { kind: "slowDisk", host: "server1", by: 100, lasts: 1000 })],
    calmAt: 1500,
    phases: ["service"],
  });
  expect(runScenario(given).violation).toBeUndefined();
});

test("L1: servers converge in an epoch that begins with a high counter and has no txn", () => {
  const given = scenario({ ensemble: { initialCounter: 5000, localSessionsEnabled: true }, clients: [{}], phases: [] });
  expect(runScenario(given).violation).toBeUndefined();
});

test("L1: a damaged leader of an epoch that was never established is repaired", () => {
  const when = { says: "NEWLEADER", from: "server3", nth: 1 };
  const lost = { kind: "loseFiles", host: "server3", files: "history", down: 10 };
  const crashes = ["server1", "server2"].map((host) => ({ when, fault: { kind: "crash", host, down: 10, seed: 0 } }));
  const faults = [...crashes, { when: { host: "server3", fact: "adopted", nth: 2 }, fault: lost }];
  const { violation, marks } = runScenario(scenario({ faults, calmAt: 3000, phases: [] }));
  expect([violation, marks.has("too many damaged to repair")]).toEqual([undefined, false]);
});

test("L6 is violated if a server expires the same session in every turn", () => {
  let turns = 0;
  const expiresAgain = () => {
    around(ClientSessions, "deadline", (deadline) => (turns < 50 ? 0 : deadline()))();
    around(ClientSessions, "onDeadline", (_, __, cx) => (turns++, cx.facts.mark("localSessionExpired", "0x1")))();
  };
  const given = scenario({ voters: 1, clients: [{}], calmAt: 100, phases: [] });
  expect(violationWith(expiresAgain, given)?.invariant).toBe("L6");
});

test("L5: a follower that is still busy after the heal may lose its leader", () => {
  const faults = [faultAt(500, { kind: "slowProcess", host: "server1", by: 4000, lasts: Infinity })];
  expect(runScenario(scenario({ clients: [{}], faults, calmAt: 3000 })).violation).toBeUndefined();
});

test("D6: the final comparison waits for a learner that is in the middle of a TRUNC", () => {
  // server1 truncates a txn that the leader commits meanwhile, so both show the same zxid while server1 has no tree.
  const report = runScenario(
    scenario({
      limits: { staleTreeKeptBytes: 32 },
      disk: { ...FAST_DISK, read: [30_000, 30_000] },
      clients: [
        clientAt("server3", [
          { at: 500, op: "create", path: "/a" },
          { at: 992, op: "create", path: "/b" },
        ]),
      ],
      faults: [
        faultAt(990, { kind: "slowDisk", host: "server1", by: 10, lasts: 9 }),
        faultAt(990, { kind: "slowDisk", host: "server2", by: 220, lasts: 9 }),
        faultAt(999, { kind: "cut", from: "server3", to: "server1", how: "half" }),
      ],
      calmAt: 1000,
      phases: [],
    }),
  );
  expect(report.violation).toBeUndefined();
  expect(report.marks.has("TRUNC")).toBe(true);
  expect(report.crossed).toContain("staleTreeKeptBytes");
});

test("L1: clients whose large requests are refused together are served one at a time", () => {
  const given = (largeRequestMaxBytes: number) =>
    scenario({
      config: { largeRequestThreshold: 49, largeRequestMaxBytes, flushDelay: 20 },
      clients: Array.from({ length: 8 }, () => clientAt("server1", [{ at: 100, op: "exists", path: "/" }])),
      calmAt: 300,
      phases: ["service"],
    });
  const report = runScenario(given(100));
  expect(report.violation).toBeUndefined();
  expect(report.crossed).toContain("largeRequestMaxBytes");
  // No create fits.
  expect(runScenario(given(50)).violation?.invariant).toBe("L1");
});

test.each([
  ["a backlog that the leader is committing", { writers: 4, window: 100, syncAt: 2400, config: {} }],
  [
    "requests that wait in the throttler",
    { writers: 1, window: 65_536, syncAt: 2100, config: { requestThrottleLimit: 1 } },
  ],
])("L8: a client may time out behind %s", (_, { writers, window, syncAt, config }) => {
  const writes = Array.from({ length: 100 }, (_each, i): Step => ({ at: 2000, op: "create", path: `/n${i}` }));
  const { violation, history } = runWithHistory(
    scenario({
      config,
      network: { latency: [5000, 5000], window },
      clients: [
        ...Array.from({ length: writers }, () => clientAt("server3", writes, { pipeline: 100 })),
        clientAt("server3", [{ at: syncAt, op: "sync", path: "/" }], { sessionTimeout: 600 }),
      ],
      calmAt: 4000,
      phases: ["answers"],
    }),
  );
  expect(violation).toBeUndefined();
  expect(history.timeouts.map(({ client }) => client)).toContain(`client${writers + 1}`);
});

test.each(["acceptedEpoch", "currentEpoch"])("Z1: a failed write of %s may reach the disk", (name) => {
  const logged: string[] = [];
  const listeners = [{ hears: [], fact() {}, log: (_host, _level, message) => void logged.push(message) }];
  for (const host of ["server1", "server2", "server3"]) {
    const fault = { kind: "diskError", host, verb: "syncDirectory", name: "", error: "full", times: 1 } as const;
    const faults = [crashAt(100, "server3", { down: 300 }), { when: { host, disk: "rename", name, nth: 3 }, fault }];
    const given = scenario({ faults, calmAt: 1500, phases: ["quorum"] });
    expect(runScenario(given, { listeners }).violation).toBeUndefined();
  }
  expect(logged).toContain(EPOCH_NOT_WRITTEN);
});

test("D2: an observer without a log may start with the epoch of currentEpoch.tmp", () => {
  const host = "server4";
  const faults = [
    crashAt(200, "server3", { down: 1 }),
    crashAt({ host, disk: "sync", name: "currentEpoch", nth: 3 }, host, { down: 300 }),
    faultAt(450, { kind: "diskError", host, verb: "readAt", name: "currentEpoch", error: "io", times: 1 }),
  ];
  const clients = [{ steps: [{ at: 100, op: "create", path: "/a" }] }];
  const given = scenario({ observers: 1, ensemble: { observerLogs: false }, clients, faults, calmAt: 900, phases: [] });
  const { violation, account } = runScenario(given);
  expect(violation).toBeUndefined();
  expect(account.faults.map(({ outcome }) => outcome)).toEqual(["as written", "as written", "as written"]);
});

/** A learner gets a SNAP under steady writes, and is killed after this operation of its disk. */
function killedAfterSnap(disk: "rename" | "sync", name: string, nth = 3): Scenario {
  const faults = [
    crashAt(60, "server1", { down: 90 }),
    faultAt(150, { kind: "slow", from: "server3", to: "server1", by: 4, lasts: 150 }),
    crashAt({ host: "server1", disk, name, nth }, "server1", { down: 5 }),
  ];
  return { ...findScenario("killed-after-a-fuzzy-snap")!.scenario, faults, calmAt: 420 };
}

test("L4: a learner that restarts on a received snapshot reports no mismatch, unless it forgot that it is fuzzy", () => {
  const withLog = killedAfterSnap("sync", "/log.", 4);
  expect(runScenario(killedAfterSnap("rename", "snapshot.")).violation).toBeUndefined();
  expect(runScenario(withLog).violation).toBeUndefined();
  expect(runScenario(withLog, { mutants: new Set(["snap-fuzziness-unrecorded"]) }).violation?.invariant).toBe("L4");
});

test("W10: an auth packet that overtakes a write entitles the client to that write's event", () => {
  const steps: Step[] = [
    { at: 100, op: "addWatch", path: "/", recursive: true },
    { at: 200, op: "create", path: "/first" },
    { at: 200, op: "create", path: "/a", acl: "alice" },
    { at: 200, op: "addAuth", user: "alice" },
  ];
  const { violation, history } = runWithHistory(scenario({ clients: [{ steps }], calmAt: 300, phases: [] }));
  expect(violation).toBeUndefined();
  expect(history.connections[0]!.heard).toContainEqual(expect.objectContaining({ kind: "event", path: "/a" }));
});

test("W5 and W7: a throttled setWatches or removeWatches changes no watch", () => {
  const writes = Array.from({ length: 3 }, (_, i): Step => ({ at: 200, op: "create", path: `/n${i}` }));
  const removal: Step = { at: 200, op: "removeWatches", path: "/a", type: "any" };
  const watch: Step = { at: 100, op: "exists", path: "/a", watch: true };
  const { violation, history } = runWithHistory(
    scenario({
      config: { requestThrottleLimit: 1, throttledOpWaitTime: 1, flushDelay: 40 },
      // A move would wait for the writes that fill the throttle.
      ensemble: { logsMoves: false },
      clients: [
        clientAt("server3", [watch, ...writes, removal]),
        clientAt("server3", [
          watch,
          { at: 201, op: "reconnect", to: "server3" },
          { at: 400, op: "create", path: "/a" },
        ]),
      ],
      calmAt: 500,
      phases: [],
    }),
  );
  expect(violation).toBeUndefined();
  expect(history.calls.find(({ request }) => request.op === "removeWatches")?.err).toBe(Code.THROTTLEDOP);
  expect(history.keepAlives.filter(({ kind }) => kind === "setWatches").length).toBeGreaterThan(1);
});

test("data model: a hard quota is exact behind an unapplied multi", () => {
  const quota = "/zookeeper/quota/a";
  const limits = {
    op: "create",
    path: `${quota}/zookeeper_limits`,
    data: "count=-1,bytes=-1=;countHardLimit=9",
  } as const;
  const steps: Step[] = [
    {
      at: 100,
      op: "multi",
      ops: [{ op: "create", path: quota }, limits, { op: "create", path: `${quota}/zookeeper_stats` }],
    },
    { at: 100, op: "create", path: "/a" },
    { at: 200, op: "multi", ops: Array.from({ length: 8 }, (_, i) => ({ op: "create", path: `/a/n${i}` })) },
    { at: 200, op: "create", path: "/a/last", expect: "QUOTAEXCEEDED" },
  ];
  const given = scenario({
    config: { enforceQuota: true, flushDelay: 5 },
    clients: [{ pipeline: 2, steps }],
    calmAt: 300,
    phases: [],
  });
  expect(runScenario(given).violation).toBeUndefined();
});

test("L1: a server is found at any ports that a reconfiguration gives it, and its messages there are checked", () => {
  const joining = "server.1=server1:12888:13888;server1:12181";
  const moved = scenario({
    config: { reconfigEnabled: true, skipAcl: true },
    clients: [{ steps: [{ at: 300, op: "reconfig", joining, expect: "OK" }] }],
    faults: [
      { when: { at: 600 }, fault: { kind: "crash", host: "server3", down: 600 } },
      { when: { at: 600 }, fault: { kind: "crash", host: "server2", down: 100 } },
    ],
  });
  const { violation, uncheckedSteps } = runScenario(moved);
  expect([violation, uncheckedSteps]).toEqual([undefined, undefined]);
});

test("P1: the probe that leads without a lineage does not expect a DIFF to be taken without digests", () => {
  const probed = scenario({ config: { digestEnabled: false }, phases: ["service"], probes: ["leader"], calmAt: 200 });
  for (const seed of [1, 2, 74003]) expect(runScenario({ ...probed, seed }).violation).toBeUndefined();
});

test.each([4, 6])("P1: the probe that follows passes with %i voters, half of which meet every quorum", (voters) => {
  const probed = scenario({ voters, phases: ["service"], probes: ["followers"], calmAt: 200 });
  expect(runScenario(probed).violation).toBeUndefined();
});

/** server2 loses power, and then its only log. */
function losingTheLog(when) {
  const faults = [
    { when, fault: { kind: "crash", host: "server2", power: "nothing", seed: 0, down: 1000 } },
    faultAt(100, { kind: "loseFiles", host: "server2", files: "newestLog", down: 100 }),
  ];
  return (seed: number) => scenario({ seed, faults, phases: [] });
}

test("D4: a server loses a log that it had synced, but not yet marked or acknowledged", () => {
  const withSeed = losingTheLog({ host: "server1", fact: "acknowledged", nth: 3 });
  for (let seed = 1; seed <= 20; seed++) expect(runScenario(withSeed(seed)).violation).toBeUndefined();
});

test("D4 is violated if a server does not notice the loss of a log that it had acknowledged", () => {
  const withoutMarks = around(Disk, "put", (put, disk, file, bytes) => {
    put(file, bytes);
    for (const name of disk.names()) if (name.includes("/newestLog.")) put(name, undefined);
  });
  expect(violationWith(withoutMarks, losingTheLog({ at: 50 })(1))?.invariant).toBe("D4");
});
