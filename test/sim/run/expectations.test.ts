/** Each kind of expectation holds in one run, and fails in another. */
import { expect, test } from "vitest";
import { readScenario, runScenario, shrink, writeScenario } from "../../../sim/index.ts";

const read = (file) => readScenario(JSON.stringify({ phases: [], calmAt: 1000, ...file }));
const verdictOf = (file) => runScenario(readScenario(writeScenario(read(file)))).violation?.what ?? "passes";
const crash = (host) => [{ when: { at: 400 }, fault: { kind: "crash", host, down: 500 } }];
const WRITE = { at: 500, op: "create", path: "/a" };

test.each([false, true])("within and notWithin tell an outage from service (library: %s)", (library) => {
  const run = (limit, faults = []) => verdictOf({ clients: [{ library, steps: [{ ...WRITE, ...limit }] }], faults });
  expect(run({ within: 100 })).toBe("passes");
  expect(run({ within: 100 }, crash("followers"))).toContain("expects one within 100 ms (steps.0, due at 500 ms)");
  expect(run({ notWithin: 300 }, crash("followers"))).toBe("passes");
  expect(run({ notWithin: 300 })).toContain("expects none within 300 ms");
});

test.each([
  [{ at: 450, until: 850, leader: "none" }, "followers", "follower"],
  [{ at: 800, leader: "exists" }, "leader", "followers"],
  [{ at: 300, until: 5000, leader: "same" }, "follower", "leader"],
])("%j holds after a crash of %s, and not of %s", (expected, holds, fails) => {
  expect(verdictOf({ expect: [expected], faults: crash(holds) })).toBe("passes");
  expect(verdictOf({ expect: [expected], faults: crash(fails) })).toMatch(/but the scenario expects .*\(expect\.0\)/);
});

const [CREATED, DELETED] = ["NodeCreated", "NodeDeleted"].map((type) => ({ type, path: "/a" }));

test.each([
  [{ gets: [CREATED], misses: [DELETED] }, "passes"],
  [{ until: 1100, gets: [] }, "passes"],
  [{ gets: [] }, "expects no further event"],
  [{ gets: [DELETED] }, "gets NodeCreated for /a, but the scenario expects NodeDeleted"],
  [{ gets: [CREATED, DELETED] }, "gets no further event"],
  [{ at: 1300, gets: [CREATED] }, "gets no event"],
  [{ misses: [CREATED] }, "expects it to miss that event (clients.0.expect.0)"],
])("a one-shot watch that expects %j: %s", (expected, verdict) => {
  const watcher = { steps: [{ at: 100, op: "exists", path: "/a", watch: true }], expect: [expected] };
  const writer = { steps: ["create", "delete"].map((op) => ({ at: 1200, op, path: "/a" })) };
  expect(verdictOf({ clients: [watcher, writer] })).toContain(verdict);
  const standalone = { voters: 1, standalone: true, phases: undefined };
  expect(verdictOf({ ...standalone, clients: [{ ...watcher, library: true }, writer] })).toContain(verdict);
});

const request = (at, op, path = "/a", more = {}) => ({ at, op, path, ...more });
const CHANGED = { type: "NodeDataChanged", path: "/a" };
const CHILDREN = { type: "NodeChildrenChanged", path: "/a" };
const NUMBERED = { type: "NodeCreated", path: "/a/n0000000000" };
const SEQUENTIAL = { op: "create", path: "/a/n", mode: "persistentSequential" };
const multi = (...ops) => ({ at: 500, op: "multi", ops });
const EXPIRY = [request(150, "create", "/a/e", { mode: "ephemeral" }), { at: 400, op: "abandon" }];
const aroundExpiry = (op, path) => [EXPIRY[0], request(350, op, path), EXPIRY[1], request(3000, op, path)];

test.each([
  ["no write", false, DELETED, []],
  ["a write", true, DELETED, [request(500, "delete")]],
  ["a failed write", false, DELETED, [request(500, "delete", "/a", { version: 7 })]],
  ["another kind of write", false, DELETED, [request(500, "setData")]],
  ["a write before the watch", false, CREATED, []],
  ["a write before the watch, in the period", true, CREATED, [], { at: 0 }],
  ["a write before the period", false, CHANGED, [request(500, "setData")], { at: 600 }],
  ["a write after the period", false, CHANGED, [request(500, "setData")], { until: 400 }],
  ["a new child", true, CHILDREN, [{ at: 500, ...SEQUENTIAL }]],
  ["a multi", true, NUMBERED, [multi(SEQUENTIAL)]],
  ["a failed multi", false, CHILDREN, [multi(SEQUENTIAL, { op: "check", path: "/b" })]],
  ["an expiry between reads", true, { ...DELETED, path: "/a/e" }, aroundExpiry("exists", "/a/e")],
  ["an expiry between listings", true, CHILDREN, aroundExpiry("getChildren", "/a")],
  ["equal reads", false, CHANGED, aroundExpiry("getData", "/a")],
])("misses needs a change; with %s it holds: %s", (_, holds, event, steps, period = {}) => {
  const watcher = {
    steps: [request(200, "addWatch", "/a", { recursive: true }), { at: 300, op: "closeSession" }],
    expect: [{ ...period, misses: [event] }],
  };
  for (const library of [false, true]) {
    const clients = [watcher, { library, steps: [request(100, "create"), ...steps] }];
    expect(verdictOf({ clients })).toContain(holds ? "passes" : "shows such a change");
  }
});

test("shrinking keeps the write whose event should have been missed", () => {
  const steps = [request(100, "exists", "/a", { watch: true }), WRITE];
  const { violation } = shrink(
    read({ voters: 1, calmAt: 600, clients: [{ steps, expect: [{ misses: [CREATED] }] }] }),
    { runs: 20 },
  );
  expect(violation.what).toContain("gets NodeCreated");
});

const pause = (host, lasts) => ({ when: { at: 400 }, fault: { kind: "pause", host, lasts } });

test("servers that are all paused have no leader, unless the pause is short", () => {
  const run = (lasts, ...expected) => verdictOf({ calmAt: 2500, faults: [pause("servers", lasts)], expect: expected });
  expect(run(200, { at: 300, until: 2000, leader: "same" })).toBe("passes");
  expect(run(2000, { at: 300, until: 2000, leader: "exists" })).toContain("no server leads");
  for (const lasts of [2000, "forever"])
    expect(run(lasts, { at: 1100, until: 2300, leader: "none" }, { at: 4000, leader: "exists" })).toBe("passes");
});

test("a pause of 0 ms has no effect", () => {
  expect(runScenario(read({ faults: [pause("server1", 0)] })).account.faults[0].outcome).toBe("no effect");
});

test("a lossy link delays replies, and violates no invariant", () => {
  const faults = [
    { when: { at: 400 }, fault: { kind: "lossy", from: "servers", to: "servers", percent: 50, lasts: 500 } },
  ];
  const step = { ...WRITE, repeat: { times: 10, every: 20 } };
  expect(verdictOf({ clients: [{ steps: [step] }], faults, phases: undefined })).toBe("passes");
  expect(verdictOf({ clients: [{ steps: [{ ...step, within: 100 }] }], faults })).toContain("within 100 ms (steps.0,");
});

const withStep = (more, count = 1) => ({ clients: [{ steps: Array(count).fill({ ...WRITE, ...more }) }] });

test.each([
  [{ expect: [{ at: 5, leader: "same" }] }, '"same" needs "until"'],
  [{ expect: [{ at: 5, until: 4, leader: "none" }] }, "expected a time after 5 ms"],
  [{ expect: [{ at: 1e9, leader: "none" }] }, "must end by 61000 ms"],
  [{ clients: [{ expect: [{}] }] }, 'expected "gets"'],
  [{ clients: [{ expect: [{ misses: [CREATED] }] }] }, "no step of this client watches /a"],
  [withStep({ notWithin: 0 }), "notWithin: always holds"],
  [{ clients: [{ steps: [WRITE, { ...WRITE, at: 100, notWithin: 300 }] }] }, "does not reach this step before 500 ms"],
  [withStep({ within: 5, notWithin: 5 }), 'more than "notWithin"'],
  [withStep({ repeat: { times: 100, every: 1000 } }), "the last repetition is at 99500 ms"],
  [withStep({ repeat: { times: 100_000, every: 0 } }, 2), "100000 repetitions at most"],
  [{ faults: [{ ...crash("leader")[0], repeat: { times: 2, every: 600 } }] }, "all faults heal at 1000 ms"],
])("%j is refused", (file, problem) => {
  expect(() => read(file)).toThrow(problem);
});
