import { expect, test } from "vitest";
import { formatTimeline, runScenario, scenario } from "../../../../sim/index.ts";
import { timelineOf } from "../../../../sim/replay/timeline-of.ts";
import { recordScenario } from "../../../../viewer/record/scenario.ts";

const config = { tickTime: 2000, maxSessionTimeout: 40_000 };
const standalone = { standalone: true, voters: 1 };
const client = (steps = []) => ({ sessionTimeout: 30_000, reconnectDelayMax: 2000, steps });
const writer = client([{ at: 1500, op: "create", path: "/a" }]);

/** The faults strike at 1 s, when server3 leads. */
function run(faults, more = {}) {
  const scheduled = faults.map((fault) => ({ when: { at: 1000 }, fault }));
  const given = { config, calmAt: 20_000, phases: ["service"], clients: [client()], faults: scheduled, ...more };
  const timeline = timelineOf(scenario(given));
  expect(timeline.report.violation).toBeUndefined();
  return timeline;
}
const halfSeconds = (time) => Math.round(time / 500) / 2;
const periodsOf = ({ measured }) => measured.outages.map(({ at, lasted }) => [at, at + lasted].map(halfSeconds));
const stall = (host) => ({ kind: "slowDisk", host, by: 3000, lasts: 3000 });
const fullDisk = (room) => ({ kind: "diskFull", host: "server1", room, lasts: 3000 });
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
  ["a delayed proposal", [slowLink("server1"), slowLink("server2")], { clients: [writer] }, [[1.5, 3.5]]],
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
  [{}, "followers", { unanswered: 20 }],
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

test("the page's timeline opens at the first fault", () => {
  const faults = [1000, 2000].map((at) => ({ when: { at }, fault: { kind: "pause", host: "server1", lasts: 10 } }));
  const { recording } = recordScenario(scenario({ faults, phases: [] }), new Set());
  expect(recording.opening.firstFaultAt).toBe(1_000_000);
});
