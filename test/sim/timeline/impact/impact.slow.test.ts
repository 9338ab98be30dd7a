import { expect, test } from "vitest";
import { formatTimeline, runScenario, scenario } from "../../../../sim/index.ts";
import { timelineOf } from "../../../../sim/replay/timeline-of.ts";
import { unrolled } from "../../../../sim/scenario/unroll.ts";
import { stripRowsOf } from "../../../../viewer/page/strip.ts";
import { causesOf } from "../../../../viewer/record/causes.ts";
import { recordScenario } from "../../../../viewer/record/scenario.ts";

const config = { tickTime: 2000, maxSessionTimeout: 40_000 };
const standalone = { standalone: true, voters: 1 };
const client = (steps = []) => ({ sessionTimeout: 30_000, reconnectDelayMax: 2000, steps });
const writer = client([{ at: 1500, op: "create", path: "/a" }]);

/** The faults strike at 1 s, when server3 leads. */
function run(faults, more = {}) {
  const scheduled = faults.map((fault) => ({ when: { at: 1000 }, fault }));
  const given = { config, calmAt: 20_000, phases: ["service"], clients: [client()], faults: scheduled, ...more };
  const timeline = timelineOf(unrolled(scenario(given)));
  expect(timeline.report.violation).toBeUndefined();
  return timeline;
}
const halfSeconds = (time) => Math.round(time / 500) / 2;
const periodsOf = ({ measured }) => measured.outages.map(({ at, lasted }) => [at, at + lasted].map(halfSeconds));
const stall = (host) => ({ kind: "slowDisk", host, by: 3000, lasts: 3000 });
const fullDisk = (room) => ({ kind: "diskFull", host: "server1", room, lasts: 3000 });
const slowDisks = (by) => ({ kind: "slowDisk", host: "servers", by, lasts: 5200 });
const slowLink = (to) => ({ kind: "slow", from: "server3", to, by: 2000, lasts: 3000 });

test.each([
  ["an idle ensemble", [], {}, []],
  ["one follower down", [{ kind: "crash", host: "server1", down: 3000 }], {}, []],
  ["a paused leader", [{ kind: "pause", host: "leader", lasts: 3000 }], {}, [[1, 4]]],
  [
    "an isolated leader",
    [{ kind: "partition", groups: [["server3"], ["server1", "server2"]], lasts: 3000 }],
    {},
    [[1, 4]],
  ],
  [
    "a paused voter with most of the weight",
    [{ kind: "pause", host: "server1", lasts: 3000 }],
    { weights: [5, 1, 1] },
    [[1, 4]],
  ],
  ["a stalled leader", [{ ...stall("server3"), kind: "slowProcess" }], {}, [[1, 4]]],
  ["followers that commit without the leader's disk", [stall("server3")], { clients: [writer] }, []],
  ["two stalled disks", [stall("server1"), stall("server3")], {}, [[1, 4]]],
  ["a write that outlasts stalled disks", [stall("servers")], { clients: [writer] }, []],
  [
    "a write that fails on stalled disks",
    [stall("servers")],
    { clients: [{ ...writer, library: true, requestTimeout: 1000 }] },
    [[1, 4.5]],
  ],
  ["a delayed proposal", [slowLink("server1"), slowLink("server2")], { clients: [writer] }, []],
  [
    "disks that are slow until a write fails",
    [slowDisks(5000)],
    { ...standalone, clients: [{ ...writer, sessionTimeout: 4000 }] },
    [[1.5, 6.5]],
  ],
  ["a standalone server down", [{ kind: "crash", host: "server1", down: 3000 }], standalone, [[1, 4]]],
  ["a standalone server's full disk", [fullDisk(0)], { ...standalone, clients: [writer] }, [[1, 4]]],
  ["a write that fills a standalone server's disk", [fullDisk(9)], { ...standalone, clients: [writer] }, [[1.5, 4]]],
])("the outages with %s", (_, faults, more, periods) => {
  expect(periodsOf(run(faults, more))).toEqual(periods);
});

test.each([{ phases: ["service", "watches", "pausedLearner", "expiry"] }, standalone])(
  "the closing checks have no impact, and the run keeps its hash: %j",
  (more) => {
    const given = scenario({ clients: [{ steps: [{ at: 400, op: "exists", path: "/calm1" }] }], ...more });
    const { measured, report } = timelineOf(given);
    expect(measured).toMatchObject({ outages: [], elections: [], expiredSessions: [] });
    expect(measured.requests).toEqual({ total: 1, unanswered: 0, unsent: 0, errors: {} });
    expect(report.hash).toBe(runScenario(given).hash);
  },
);

test("failed requests are counted by their error", () => {
  const steps = [
    { at: 500, op: "getData", path: "/a" },
    { at: 600, op: "multi", ops: [{ op: "delete", path: "/a" }] },
    ...writer.steps,
  ];
  const { measured } = run([{ kind: "pause", host: "leader", lasts: 15_000 }], { clients: [client(steps)] });
  expect(measured.requests).toEqual({ total: 3, unanswered: 1, unsent: 0, errors: { NONODE: 2 } });
});

test.each([
  // Without a quorum, the followers' clients cannot resume their sessions at the leader.
  [{}, "followers", { unanswered: 7, unsent: 13 }],
  [standalone, "server1", { unsent: 20 }],
])("a mass expiry is in the impact, and has one line in the abridged timeline: %j", (more, host, failed) => {
  const clients = Array.from({ length: 20 }, () => ({ ...writer, library: true }));
  const timeline = run([{ kind: "crash", host, down: 60_000 }], { clients, calmAt: 110_000, ...more });
  expect(formatTimeline(timeline)).toMatch(/ 20 sessions expire\.[^]*\nImpact:\n[^]*\n\nAll invariants held/);
  expect(timeline.measured.expiredSessions).toHaveLength(20);
  const { at } = timeline.lines.find(({ text }) => text === "20 sessions expire");
  if (more !== standalone) expect(timeline.measured.expiredSessions[0].at).toBe(at / 1000);
  expect(timeline.measured.requests).toMatchObject({ total: 20, ...failed });
});

test("the page of a passing run opens after the last step and before the closing checks", () => {
  const { recording } = recordScenario(scenario({ clients: [writer], phases: ["service"] }), new Set());
  const { items, opening } = recording;
  const shown = items.filter(({ kind, at }) => kind === "operation" && at <= opening.until);
  expect(shown.map(({ label }) => label)).toEqual(["creates /a: OK (1:2)"]);
  expect(items.filter(({ kind, at, end }) => kind === "disk" && at <= opening.at && opening.at < end)).toEqual([]);
});

test("the normal replies of a recipe and the errors that a step expects are no failures", () => {
  const locker = { ...client(), plays: { recipe: "lock", times: 1, holds: 10, from: 500 } };
  const reader = client([{ at: 500, op: "getData", path: "/a", expect: "NONODE" }]);
  expect(run([], { clients: [locker, locker, reader] }).measured.requests.errors).toEqual({});
});

test.each([false, true])("only a long time without a connection is reported (library: %s)", (library) => {
  const clients = [{ ...client([{ at: 500, op: "closeSession" }]), library, reconnectDelayMax: 100 }];
  const after = (down) => run([{ kind: "crash", host: "server1", down }], { ...standalone, clients }).impact.join();
  expect(after(1000)).not.toContain("no connection");
  expect(after(12_000)).toMatch(/client1 had no connection for 12(\.\d)? s/);
});

test("read-only connections and simultaneous faults are folded", () => {
  const clients = Array.from({ length: 8 }, () => ({ ...client(), readOnly: true, sessionTimeout: 4000 }));
  const pauses = clients.map((_, i) => ({ kind: "pause", host: `client${i + 1}`, lasts: 10 }));
  const more = { clients, config: { ...config, readOnlyModeEnabled: true } };
  const text = formatTimeline(run([...pauses, { kind: "crash", host: "followers", down: 18_000 }], more));
  expect(text).toContain("client1 is paused for 10 ms (and 7 more faults of this kind).");
  expect(text).toContain("8 clients connect read-only");
});

test("the page opens at the first fault", () => {
  const faults = [1000, 2000].map((at) => ({ when: { at }, fault: { kind: "pause", host: "server1", lasts: 10 } }));
  const { recording } = recordScenario(scenario({ faults, phases: [] }), new Set());
  expect(recording.opening.at).toBe(1_000_000);
});

test.each([{}, standalone, { ...standalone, config: { tickTime: 100, maxSessionTimeout: 40_000 } }])(
  "slow writes are waits, and no outage: %j",
  (more) => {
    const writes = { at: 1500, op: "setData", path: "/", expect: "OK", within: 1500, repeat: { times: 8, every: 500 } };
    const { impact } = run([slowDisks(600)], { ...more, clients: [client([writes])] });
    expect(impact).toEqual([expect.stringMatching(/^All 8 writes waited for between \d+ ms and 1\.\d s \(median/)]);
  },
);

const steadyWriter = client([{ at: 1500, op: "setData", path: "/", repeat: { times: 8, every: 500 } }]);
test.each([
  ["a client with a short timeout", [], [steadyWriter, { ...steadyWriter, library: true, requestTimeout: 1000 }]],
  ["a client's own crash", [{ when: { at: 2200 }, fault: { kind: "crash", host: "client1", down: 100 } }], [writer]],
])("slow writes do not become an outage through %s", (_, faults, clients) => {
  const { measured } = run([], { clients, faults: [{ when: { at: 1000 }, fault: slowDisks(1500) }, ...faults] });
  expect(measured.writes.failed).toBeGreaterThan(0);
  expect(measured.outages).toEqual([]);
});

test.each([false, true])("a request waits from the time that it falls due (library: %s)", (library) => {
  const steps = [...writer.steps, { at: 3000, op: "getData", path: "/a" }];
  const clients = [{ ...client(steps), library, pipeline: 1 }];
  const { impact } = run([{ kind: "partition", groups: [["client1"], ["servers"]], lasts: 14_000 }], { clients });
  expect(impact).toEqual(["The only write waited for 13.5 s.", "The only read waited for 12 s."]);
});

test("NODEEXISTS is an answer, and the refusal of a full disk is a failure even if the step expects it", () => {
  const create = (at, result) => ({ at, op: "create", path: "/a", expect: result });
  const answered = [create(500, "OK"), create(600, "NODEEXISTS")];
  expect(run([], { clients: [client(answered)] }).impact).toEqual([
    "There was no outage, new election, expired session or failed request.",
    "1 request got a normal error reply (NODEEXISTS), which does not count as a failure.",
  ]);
  const refused = [{ at: 1100, op: "create", path: "/b" }, create(3800, "NOTREADONLY")];
  const { measured, impact } = run([fullDisk(0)], { ...standalone, clients: [client([...answered, ...refused])] });
  expect(measured.writes).toMatchObject({ answered: 2, failed: 2 });
  expect(impact.join()).toContain("got an error (NOTREADONLY)");
});

test("a read that succeeds at its retry has waited, and has not failed", () => {
  const clients = [{ ...client([{ at: 1500, op: "getData", path: "/" }]), library: true, retry: true }];
  const { measured } = run([{ kind: "pause", host: "server1", lasts: 22_000 }], {
    ...standalone,
    clients,
    calmAt: 30_000,
  });
  expect(measured.requests).toMatchObject({ total: 2, unanswered: 1 });
  expect(measured.reads).toMatchObject({ answered: 1, failed: 0, waited: 1 });
});

test.each([
  [
    "a lock that another client holds",
    [],
    [1, 2].map(() => ({ plays: { recipe: "lock", times: 1, holds: 3000, from: 500 } })),
  ],
  [
    "a step that is written after a later one",
    [],
    [client([9000, 500].map((at) => ({ at, op: "exists", path: "/" })))],
  ],
  [
    "a client's slow clock",
    [{ kind: "drift", host: "client1", permille: -100, lasts: 15_000 }],
    [client([{ at: 9000, op: "exists", path: "/" }])],
  ],
])("no request waits because of %s", (_, faults, clients) => {
  const { reads, writes } = run(faults, { clients }).measured;
  expect(reads.answered).toBeGreaterThan(0);
  expect(Math.max(reads.longestWait, writes.longestWait)).toBeLessThan(50);
});

test("steps that are overdue when a violation ends the run still wait", () => {
  const faults = [{ when: { at: 1000 }, fault: { kind: "pause", host: "client1", lasts: 9000 } }];
  const clients = [writer, client([{ at: 5500, op: "getData", path: "/none", expect: "OK" }])];
  const { impact } = timelineOf(scenario({ config, calmAt: 20_000, clients, faults }));
  expect(impact).toContain("The only write waited for 4 s, and still had no result at the end.");
});

test("a first election that outlasts the scenario is an outage, even without a fault", () => {
  // The default election timers are too short for this latency.
  const { measured, report } = timelineOf(scenario({ network: { latency: [400_000, 400_000] } }));
  expect(report.violation?.invariant).toBe("L1");
  expect(measured.outages).toEqual([{ at: 0, lasted: measured.until, ended: false }]);
});

test("the page's strip has the impact's figures", () => {
  const steps = [{ at: 500, op: "setData", path: "/", repeat: { times: 10, every: 400 } }];
  const faults = [
    { when: { at: 1000 }, fault: { kind: "partition", groups: [["client1"], ["servers"]], lasts: 3000 } },
  ];
  const given = unrolled(scenario({ calmAt: 5000, phases: ["service"], clients: [{ steps }], faults }));
  const { writes, expiredSessions } = timelineOf(given).measured;
  const rows = stripRowsOf(recordScenario(given, new Set()).recording.strip);
  expect(rows.map(({ measure }) => measure(0, Infinity))).toEqual([
    writes.answered,
    writes.failed,
    writes.longestWait,
    expiredSessions.length,
  ]);
  expect(rows.map(({ measure }) => measure(3_900_000, 3_950_000))).toEqual([0, 0, writes.longestWait, 0]);
});

test("a cause with a late reply has the time of that reply", () => {
  const clients = [client([{ at: 1500, op: "create", path: "/a", expect: "NODEEXISTS" }])];
  const faults = [{ when: { at: 1000 }, fault: slowDisks(600) }];
  const { recording } = recordScenario(scenario({ config, calmAt: 9000, clients, faults }), new Set());
  expect(causesOf(recording)).toContainEqual({
    at: 1_500_000,
    text: expect.stringMatching(/OK .*\(until 2\.1\d\d\)$/),
  });
});
