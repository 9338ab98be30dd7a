/** Scenarios as people write them: roles, expected results, values without effect, and waivers. */
import { describe, expect, test } from "vitest";
import type { Timeline } from "../../../sim/index.ts";
import { formatTimeline, readScenario, timelineOf, writeScenario } from "../../../sim/index.ts";

const run = (file: object, full = false): Timeline =>
  timelineOf(readScenario(writeScenario(readScenario(JSON.stringify(file)))), { brief: true, full });
const tell = (file: object, full = false): string => formatTimeline(run(file, full), Infinity);
const at = (time: number, fault: object): object => ({ when: { at: time }, fault });

describe("faults that name a role such as leader", () => {
  const kill = { kind: "crash", host: "leader", down: 500 };

  test("the role is resolved when the fault is injected, and the fault waits while no server has it", () => {
    const text = tell({ faults: [at(500, kill), at(501, kill)] });
    expect(text).toMatch(/0\.500 +server3 is killed[^]*server2 leads epoch 2[^]*server2 is killed/);
    expect(text).not.toContain("never triggered");
  });

  test("one role can target several servers, and a fault whose role no server takes is reported as unused", () => {
    const text = tell({
      faults: [
        at(100, { kind: "pause", host: "follower", lasts: 10 }),
        at(200, { kind: "partition", groups: [["leader"], ["followers"]], lasts: 10 }),
        at(500, { kind: "crash", host: "servers", down: "forever" }),
        at(600, kill),
      ],
    });
    expect(text).toMatch(/server1 is paused[^]*Partition \{server3\} \| \{server1, server2\}/);
    expect(text).toContain("1 fault never triggered: at 600 ms, leader is killed");
  });

  test.each([
    [{ host: "server3", fact: "proposed", nth: 1 }, kill],
    [{ at: 500 }, { kind: "loseDisk", host: "leader", down: 100 }],
  ])("at %j, a fault aimed at the leader gives the same run as one aimed at that server by name", (when, fault) => {
    const { report } = run({ faults: [{ when, fault }] });
    expect(report).toEqual(run({ faults: [{ when, fault: { ...fault, host: "server3" } }] }).report);
    expect(report.violation).toBeUndefined();
  });

  test("a role is refused in a fault's trigger", () => {
    const faults = [{ when: { host: "leader", fact: "proposed", nth: 1 }, fault: kill }];
    expect(() => run({ faults })).toThrow("faults.0.when: a trigger names a host");
  });
});

describe("results that a scenario's steps expect", () => {
  const create = { at: 300, op: "create", path: "/a", data: "é" };
  const after = (step: object, more: object = {}): Timeline =>
    run({ clients: [{ steps: [create, { at: 400, path: "/a", ...step }] }], ...more });

  test("a run passes if all results are as expected, and its report lists them", () => {
    const steps = [
      { ...create, expect: "OK" },
      { ...create, expect: ["OK", "NODEEXISTS"] },
      { ...create, path: "/a/", mode: "persistentSequential", expect: { path: "/a/0000000000" } },
      { at: 300, op: "getData", path: "/a", expect: { data: "é", version: 0 } },
      { at: 300, op: "setData", path: "/a", expect: { version: 1 } },
      { at: 300, op: "getData", path: "/a", expect: { data: null } },
      { at: 300, op: "getChildren", path: "/", expect: { children: ["zookeeper", "a"] } },
      { at: 300, op: "multi", ops: [{ op: "delete", path: "/b" }], expect: "NONODE" },
    ];
    const { report, lines } = run({ clients: [{ steps }] });
    expect(report.violation).toBeUndefined();
    expect(lines.filter(({ weight }) => weight === "key")).toHaveLength(steps.length);
  });

  test.each([
    [{ op: "exists", expect: "NONODE" }, {}, "calls exists on /a and gets OK, but the step expects NONODE"],
    [{ op: "getData", expect: { data: "x" } }, {}, 'gets {"data":"é","version":0}, but the step expects {"data":"x"}'],
    [{ op: "exists", path: "/b", expect: {} }, { voters: 1, standalone: true }, "gets NONODE"],
    [
      { op: "sync", expect: "OK" },
      { faults: [at(399, { kind: "pause", host: "servers", lasts: 2000 })] },
      "CONNECTIONLOSS",
    ],
  ])("the step %j fails the run if its result differs", (step, more, what) => {
    const { violation } = after(step, more).report;
    expect(violation).toMatchObject({ invariant: "unexpected result", what: expect.stringContaining(what) });
  });

  test.each([
    [{ op: "exists", expect: "NoNode" }, "expect: expected one of OK, "],
    [{ op: "exists", expect: { data: "x" } }, "expect.data: there is no such key; there are version"],
    [{ op: "exists", expect: [] }, "expected one result or more"],
    [{ op: "abandon", path: undefined, expect: "OK" }, "expect: there is no such key"],
  ])("the invalid expectation %j is refused", (step, complaint) => {
    expect(() => after(step)).toThrow(complaint);
  });

  test("a step after the faults heal is shown in the timeline, not hidden among the final checks' requests", () => {
    expect(formatTimeline(after({ at: 4000, op: "exists", path: "/b" }))).toContain(
      "client1 calls exists on /b: NONODE",
    );
  });
});

test("a timeline names the scenario's values that the run overrides or ignores", () => {
  const steps = [{ at: 300, op: "create", path: "/a", ttl: 5 }];
  const clients = [{ sessionTimeout: 30_000, steps }, { sessionTimeout: 100 }];
  expect(run({ config: { commitLogCount: 3 }, clocks: [{}, {}, {}, {}], clients }).opening.slice(1)).toEqual([
    "config.maxSessionTimeout lowers the session timeout of client1 (30000 ms) to 2000 ms.",
    "config.minSessionTimeout raises the session timeout of client2 (100 ms) to 200 ms.",
    "config.commitLogCount is raised to 500; sizes.txns can be lower.",
    "Entries of clocks after the first 3 are ignored: there is one per server.",
    'ttl is ignored without a mode that ends in "WithTtl": clients.0.steps.0.',
  ]);
});

test("a timeline names the values that limits replace, and a fault of a link from a host to itself", () => {
  const faults = [at(100, { kind: "cutFrame", from: "server1", to: "server1", lost: 1, how: "close" })];
  const limits = { committedTxns: 1, sendQueueHighBytes: 128 };
  const given = { limits, config: { commitLogCount: 900 }, network: { window: 9999 }, faults, phases: [], calmAt: 200 };
  expect(run(given).opening.slice(1)).toEqual([
    "config.commitLogCount is ignored: limits.committedTxns replaces it.",
    "network.window is 128, not 9999: it follows sizes.bytes and the limits of send queues.",
    'faults.0 has no effect: "from" and "to" are both server1.',
  ]);
});

test("a timeline names disk faults of a client, which count as missed, and readOnly without its mode", () => {
  const kinds = [{ kind: "late", event: "disk" }, { kind: "slowDisk" }, { kind: "late", event: "dial" }];
  const faults = kinds.map((kind) => at(100, { ...kind, host: "client1", by: 5, lasts: 5 }));
  const { opening, missed } = run({ clients: [{ readOnly: true }], faults, phases: [], calmAt: 200 });
  expect(opening.slice(1)).toEqual([
    "No server becomes read-only for client1: readOnly needs config.readOnlyModeEnabled.",
    ...[0, 1].map((i) => `faults.${i} has no effect: client1 has no disk.`),
  ]);
  // The client does not dial during the third fault.
  expect(missed).toHaveLength(3);
});

test.each([
  [{ kind: "late", event: "disk", host: "servers" }, { phases: [] }],
  [{ kind: "slowProcess", host: "servers" }, { phases: [] }],
  [{ kind: "slow", from: "servers", to: "servers" }, { phases: [] }],
  [
    { kind: "slowDisk", host: "servers" },
    { voters: 1, standalone: true },
  ],
])("the checks of liveness wait for a delay of %j that outlasts the heal", (fault, more) => {
  const faults = [at(100, { ...fault, by: 15_000, lasts: 400 })];
  const clients = [{ steps: [{ at: 300, op: "create", path: "/a" }] }];
  expect(run({ clients, faults, calmAt: 600, ...more }).report.violation).toBeUndefined();
});

test.each([
  [{ host: "server1", by: -5 }, "by: expected a duration of 0 ms or more"],
  [{ host: "server9", by: 5 }, "there is no server9"],
])("a file with seven faults of %j is refused with five problems and the number of the others", (fault, problem) => {
  const faults = Array<object>(7).fill(at(1, { kind: "slowDisk", lasts: 5, ...fault }));
  expect(() => run({ faults })).toThrow(new RegExp(`^(.*${problem}.*\n){5}and 2 more problems$`));
});

test.each([[[0, 5]], [[5, 1]]])("a turn of %j is refused with the range that is allowed", (turn) => {
  expect(() => run({ turn })).toThrow("turn: expected [least, most], from 1 to 60000000");
});

describe("invariants that are waived because a fault destroys data", () => {
  const wipe = (host: string): object => at(600, { kind: "loseDisk", host, down: 50 });
  const create = { op: "create", path: "/controller" };
  const groups = [
    ["server3", "client1"],
    ["server1", "server2", "client2"],
  ];
  const twoDisksLost = {
    clients: [
      { steps: [{ at: 300, ...create }] },
      {
        steps: [
          { at: 1500, op: "abandon" },
          { at: 1600, op: "reconnect", to: "server1" },
          { at: 2000, ...create },
        ],
      },
    ],
    faults: [at(600, { kind: "partition", groups, lasts: 2000 }), wipe("server1"), wipe("server2")],
  };

  test("the run's verdict says which data was lost and which invariants were not checked", () => {
    const { report, verdict } = run(twoDisksLost);
    expect(report.violation).toBeUndefined();
    expect(verdict[0]).toContain("loses its disk");
    expect(verdict[1]).toMatch(/^Passed only with waivers: /);
    expect(verdict[2]).toMatch(/^Q2 .* was violated and waived: .* no other leader has used the epoch/);
    expect(verdict[3]).toMatch(/^D1 \(committed writes survive\) was violated and waived: .* 1:3 /);
    expect(verdict.join()).toContain("once the faults took effect: every invariant except D9 and L2.");
  });

  test("are still checked in a strict run, which fails with the ensemble's loss, or else one server's", () => {
    expect(run({ ...twoDisksLost, strict: true }).report.violation?.invariant).toBe("D1");
    expect(run({ faults: [wipe("server1")], strict: true }).report.violation?.invariant).toBe("D3");
    expect(run({ strict: true }).verdict[0]).toMatch(/^All invariants held/);
  });

  test("a step's expected result is still checked, even long after the faults have healed", () => {
    const withStep = (step: object): object => ({
      ...twoDisksLost,
      clients: twoDisksLost.clients.with(1, {
        steps: [...twoDisksLost.clients[1]!.steps, { ...create, ...step }],
      } as never),
    });
    expect(run(withStep({ at: 2000, expect: "OK" })).report.violation?.invariant).toBe("unexpected result");
    expect(tell(withStep({ at: 20_000, expect: "OK" }))).toContain("NODEEXISTS");
  });

  test("the timeline attributes a zxid that is reused after the loss to the right request", () => {
    const text = tell(twoDisksLost, true);
    expect(text.match(/client1 creates \/controller/g)).toHaveLength(1);
    expect(text).toContain("client2 creates /controller: OK, as 1:5");
  });
});
