/** No line of a timeline says anything before it is true, or lacks a name. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runScenario, scenario } from "../../../sim/index.ts";
import { abridge } from "../../../sim/timeline/abridge.ts";
import { EventLog } from "../../../sim/timeline/event-log.ts";
import { buildTimeline } from "../../../sim/timeline/timeline.ts";
import { sized } from "../../support/size.ts";
import { CLAIMS, claimsOf } from "./claims.ts";

const config = { tickTime: 500, maxSessionTimeout: 10_000 };
const MISSING_NAME = /^\s|\s$| {2}| [;:,]|undefined|NaN/;
/** These need a fault in the middle of a synchronization. */
const RARE_CLAIMS = ["acknowledges", "DIFF"];
const ALL_TXNS = { keyTxns: (txns) => txns };

function logOf(given, log = new EventLog()) {
  runScenario(given, { attach: log.attach, listeners: [log] });
  return log;
}

const linesOf = (given, log, options, ending) => buildTimeline(given, log, { end: "", ...ending }, options).lines;

const between = (min, max) => fc.noBias(fc.integer({ min, max }));
const host = fc.constantFrom("server1", "server2", "server3");
const lasts = between(100, 3000);
const fault = fc.oneof(
  fc.record({ kind: fc.constant("slowDisk"), host, by: between(60, 1500), lasts }),
  fc.record({ kind: fc.constant("pause"), host, lasts }),
  fc.record({ kind: fc.constant("crash"), host, down: lasts }),
);
const slowRuns = fc
  .record({
    seed: fc.nat(),
    latency: fc.constantFrom(500, 30_000, 90_000),
    clients: fc.constantFrom(1, 7),
    every: between(20, 700),
    faults: fc.array(fc.record({ when: fc.record({ at: between(2500, 6000) }), fault }), { minLength: 3 }),
  })
  .map(({ seed, latency, clients, every, faults }) => {
    const steps = () => Array.from({ length: 5 }, (_, i) => ({ at: 2500 + i * every, op: "create", path: "/a" }));
    const kills = Array.from({ length: clients - 1 }, (_, i) => ({
      when: { at: 6000 },
      fault: { kind: "crash", host: `client${i + 2}`, down: 6000 },
    }));
    return scenario({
      seed,
      config,
      network: { latency: [latency / 2, latency], segmentation: "whole" },
      clients: Array.from({ length: clients }, () => ({
        sessionTimeout: 3000,
        reconnectDelayMax: 300,
        steps: steps(),
      })),
      faults: [...faults, ...kills],
      calmAt: 13_000,
      phases: [],
    });
  });

test("with slow disks, pauses and long latencies, every clause is true by the end of its line", async () => {
  const seen = new Set();
  const property = fc.property(slowRuns, (given) => {
    const log = logOf(given);
    const lines = [
      ...linesOf(given, log, {}),
      ...linesOf(given, log, { full: true }, ALL_TXNS),
      ...linesOf(given, log, { full: true, toldMax: 0 }),
      ...linesOf(given, log, { full: true, toldMax: 100 }),
    ];
    const claims = claimsOf(lines, log);
    for (const { kind } of claims) seen.add(kind);
    expect(claims.filter(({ isTrue }) => !isTrue)).toEqual([]);
    expect(lines.filter(({ text }) => MISSING_NAME.test(text))).toEqual([]);
  });
  await fc.assert(property, { numRuns: sized(6, 40), seed: 1, endOnFailure: true });
  expect(new Set([...seen, ...RARE_CLAIMS])).toEqual(new Set(Object.keys(CLAIMS)));
});

test("a disk that syncs long after the commit is not in the commit's line", () => {
  const given = scenario({
    config,
    clients: [{ sessionTimeout: 10_000, steps: [{ at: 1000, op: "create", path: "/a" }] }],
    faults: [{ when: { at: 1000 }, fault: { kind: "slowDisk", host: "server3", by: 1000, lasts: 1000 } }],
    phases: [],
  });
  const lines = linesOf(given, logOf(given), { full: true }, ALL_TXNS);
  const [commit, late] = lines.filter(({ text }) => text.includes("on disk"));
  expect(commit.text).toContain("server1 and server2 have it on disk; server3 commits it");
  expect(commit.until).toBeUndefined();
  expect(late.text).toBe("server3 has 1:2 (client1 creates /a) on disk");
  expect(late.at).toBeGreaterThan(2_000_000);
});

/** A log of what servers report, each at its time in seconds. */
function reported(...facts) {
  const log = new EventLog();
  const clock = { now: 0 };
  log.attach(clock, { calls: [], connections: [], visits: [] }, { payloads: new Map() });
  for (const [seconds, method, ...args] of facts) {
    clock.now = seconds * 1_000_000;
    log[method](...args);
  }
  return buildTimeline(scenario({}), log, { end: "" }, { full: true });
}

test("a learner that reports no election, as Apache's, follows the leader of its epoch", () => {
  const { lines } = reported(
    [0, "onEstablished", "server3", 1, 0],
    [1, "onRole", "server1", "following", 1],
    [2, "onRole", "server2", "observing", 1],
    [3, "onRole", "server1", "following", 2],
  );
  expect(lines.map(({ text }) => text)).toEqual([
    "server3 leads epoch 1",
    "server1 follows server3",
    "server2 observes server3",
    "server1 follows the leader of epoch 2",
  ]);
});

test("a learner has the txns of a DIFF only when they have arrived", () => {
  const { lines, standingsAt } = reported([1, "onSynced", "server1", "diff", 1], [2, "onLogged", "server1", 1]);
  expect(lines).toMatchObject([{ at: 1_000_000, until: 2_000_000 }]);
  expect(standingsAt(1_500_000).all[0].last).toBe(0);
  expect(standingsAt(2_000_000).all[0].last).toBe(1);
});

test("a count of repetitions lasts until the last one has ended", () => {
  const lines = [1, 2, 3].map((at) => ({ at, until: at * 1_000_000, text: "the same", weight: "minor" }));
  expect(abridge(lines, new Map()).at(-1)).toMatchObject({ text: "(repeated 2 more times)", until: 3_000_000 });
});
