/** The time limits and the event limit of a run follow its scenario. */
import { expect, test } from "vitest";
import { eventLimitOf } from "../../../sim/run/event-limit.ts";
import { SKIPPED } from "../../../sim/run/phases/skipped.ts";
import { readScenario, runScenario, timelineOf } from "../../../sim/index.ts";
import { CLIENT_PROBE_NAMES } from "../../../sim/scenario/probe-names.ts";
import { fullTest } from "../../support/size.ts";

const CONFIG = { tickTime: 2000, maxSessionTimeout: 40_000 };
const ALONE = { voters: 1, standalone: true, phases: ["aftermath"] };
const latency = (millis) => ({ network: { latency: [1000 * millis, 1000 * millis] } });
const clients = (length, plan = {}) => Array.from({ length }, () => ({ sessionTimeout: 30_000, ...plan }));
const read = (fields) => readScenario(JSON.stringify({ config: CONFIG, clients: clients(1), ...fields }));
const playing = (count, plays) => ({ clients: clients(count, { plays: { times: 1, from: 300, ...plays } }) });
const outage = (down) => ({
  faults: [{ when: { at: 5000 }, fault: { kind: "crash", host: "followers", down } }],
  calmAt: down + 20_000,
});
const FULL_DISK = {
  config: { ...CONFIG, preAllocSize: 0 },
  faults: [{ when: { at: 1000 }, fault: { kind: "diskFull", host: "server1", room: 0, lasts: 60_000 } }],
  calmAt: 70_000,
};
const WRITES = [{ at: 2000, op: "setData", path: "/", repeat: { times: 250, every: 1 } }];

test.each([
  ["the aftermath at 80 ms", { ...latency(80), phases: ["service", "aftermath"] }],
  ["the aftermath at 140 ms", { ...latency(140), phases: ["service", "aftermath"] }],
  ["a standalone server's aftermath at 200 ms", { ...latency(200), ...ALONE }],
  ["a paused learner beside clients that do not pipeline", { ...latency(100), clients: clients(6, { pipeline: 1 }) }],
  ["six locks of a minute", playing(6, { recipe: "lock", holds: 60_000 })],
  ["two locks of a minute on a standalone server", { ...playing(2, { recipe: "lock", holds: 60_000 }), ...ALONE }],
  ["a recipe that begins minutes after calmAt", playing(1, { recipe: "queue", holds: 0, from: 400_000 })],
  ["steps that take over a minute", { ...latency(200), ...ALONE, clients: clients(1, { pipeline: 1, steps: WRITES }) }],
  [
    "a lock whose release a full disk refuses",
    { ...playing(2, { recipe: "lock", holds: 5000 }), ...ALONE, ...FULL_DISK },
  ],
  [
    "a follower that has minutes of data to fetch",
    {
      network: { latency: [100_000, 100_000], window: 1024 },
      clients: clients(1, {
        pipeline: 1,
        steps: [
          {
            at: 9000,
            op: "create",
            path: "/n",
            mode: "persistentSequential",
            data: 20_000,
            repeat: { times: 120, every: 1 },
          },
        ],
      }),
      faults: [{ when: { at: 5000 }, fault: { kind: "crash", host: "follower", down: "forever" } }],
      calmAt: 1_000_000,
      phases: ["service"],
    },
  ],
  ["probes and a leader that serves no clients", { ensemble: { leaderServes: false }, probes: CLIENT_PROBE_NAMES }],
  ["a client that backs off for minutes", { ...outage(300_000), clients: clients(3, { reconnectDelayMax: 600_000 }) }],
])("a run passes, and skips no phase, with %s", (_, fields) => {
  const { violation, skippedPhases } = runScenario(read(fields));
  expect([violation, skippedPhases]).toEqual([undefined, undefined]);
});

test("a recipe that cannot end within a day is refused", () => {
  expect(() => read(playing(1, { recipe: "lock", times: 2000, holds: 60_000 }))).toThrow(
    "clients.0.plays: a recipe must end",
  );
});

test("the idle phase outlasts a session timeout, and ends at 30 s in a short run", () => {
  const lasted = (...more) => runScenario(read({ phases: ["service", "expiry", ...more] })).lasted;
  expect(lasted("idle") - lasted()).toBeGreaterThan(30_000);
  expect(runScenario(readScenario("{}")).lasted).toBe(30_000);
});

test("the idle phase alone reports a lost session", () => {
  const attach = (world) => world.at(10_000, () => world.strike({ kind: "pause", host: "client1", lasts: 5000 }));
  expect(runScenario(readScenario('{ "phases": ["service", "idle"] }'), { attach }).violation?.invariant).toBe("E2");
});

const DOWN = [{ when: { at: 1000 }, fault: { kind: "crash", host: "server1", down: "forever" } }];
const SKIPPING = {
  noVoterDown: { phases: ["quorum"] },
  voterNeeded: { phases: ["quorum"], voters: 2, faults: DOWN },
  watchedNodeRefused: { clients: clients(1, { steps: [{ at: 0, op: "create", path: "/calm0" }] }) },
  noSpareLearner: { voters: 2 },
  tooSlow: { ...latency(600), ...ALONE },
  zxidsRunOut: { phases: ["service", "aftermath"], ensemble: { initialCounter: 5 } },
  noSpareServer: { phases: ["service"], voters: 2, trouble: "slow disk" },
};

test.each(Object.entries(SKIPPED))("the verdict names a phase that could check nothing: %s", (name, note) => {
  const { report, verdict } = timelineOf(read(SKIPPING[name]));
  expect([report.violation, report.skippedPhases]).toEqual([undefined, [note]]);
  expect(verdict.join("\n")).toContain(note);
});

test.each([false, true])("reconnectDelayMax spaces the attempts of a client (library: %s)", (library) => {
  const events = (reconnectDelayMax) =>
    runScenario(read({ ...outage(30_000), phases: [], clients: clients(1, { library, reconnectDelayMax }) })).events;
  expect(events(1000)).toBeLessThan(events(30) / 3);
});

test("the event limit has room for 50 clients that redial for three minutes, or back off for ten hours", () => {
  expect(eventLimitOf(read({ clients: clients(50) }), 180_000)).toBeGreaterThan(8_000_000);
  expect(eventLimitOf(read({ clients: clients(50, { reconnectDelayMax: 1000 }) }), 36e6)).toBeGreaterThan(40_000_000);
});

fullTest("50 clients that do not back off wait out three minutes without a quorum", { timeout: 600_000 }, () => {
  expect(runScenario(read({ ...outage(180_000), clients: clients(50) })).violation).toBeUndefined();
});

const WAIVED = { budget: { givesUp: [{ what: "durability", because: "the test says so", hosts: ["server1"] }] } };

test.each([
  ["during the faults", 1000, {}, {}],
  ["in a phase of a standalone server", 4000, ALONE, {}],
  ["although liveness is waived", 1000, {}, WAIVED],
])("a run that exceeds its event limit %s fails, and names the remedy", (_, at, fields, options) => {
  const attach = (world) => world.at(at, () => attach(world));
  const { violation } = runScenario(read(fields), { ...options, attach });
  expect(violation).toMatchObject({ invariant: "L1", at, what: expect.stringContaining('"reconnectDelayMax": 1000') });
});
