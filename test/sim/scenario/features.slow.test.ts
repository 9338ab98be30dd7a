/** Optional scenario features, probes, and waivers that follow what happened. */
import { expect, test } from "vitest";
import { Peer } from "../../../core/server/peer/peer.ts";
import { Forwarding } from "../../../core/zab/learner/forwarding.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { majorityOf } from "../../../sim/ensemble/electorate.ts";
import { returning, violationWith } from "../../support/planted-bugs.ts";
import { runWithHistory } from "../../support/simulated.ts";
import { Ensemble, readScenario, runScenario, scenario, writeScenario } from "../../../sim/index.ts";
import { WaiverTracker } from "../../../sim/checkers/waivers/tracker.ts";
import { PROBE_NAMES } from "../../../sim/scenario/probe-names.ts";
import { crashAt, faultAt } from "../../../sim/faults/records.ts";
import { Verdict } from "../../../sim/run/verdict.ts";
import { finding } from "../../../sim/base/finding.ts";

const brief = true;
const sizes = { bytes: 200, nodes: 1, txns: 2 };

test.each([
  { weights: [3, 1, 1], quorumSasl: true },
  { standalone: true, voters: 1 },
])("all end-of-run checks pass on an ensemble with %j", (more) => {
  const given = scenario({ ...more, sizes, probes: PROBE_NAMES, calmAt: 100 });
  expect(readScenario(writeScenario(given))).toEqual(given);
  expect(runScenario(given, { brief }).violation).toBeUndefined();
});

test.each([
  ["has a quorum without one of three groups that have weight", [1, 1, 1, 0], true],
  ["has none without one of two", [1, 1, 0, 0], false],
])("a hierarchical ensemble %s", (_, weights, isServed) => {
  const hierarchy = { weights, groups: [1, 2, 3, 4] };
  const ensemble = new Ensemble({ seed: 1, servers: 4, ...hierarchy, boot: (config, seed) => new Peer(config, seed) });
  const running = ensemble.names.slice(1);
  ensemble.start(...running);
  expect(ensemble.settle(2000, running)).toBe(isServed);
  expect(majorityOf(ensemble.voters, hierarchy).isQuorum(new Set(running))).toBe(isServed);
});

test("a scenario with groups and late timers passes, and can be saved", () => {
  const plain = scenario({ voters: 4, weights: [1, 0, 2, 1], groups: [1, 2, 3, 3], phases: ["service"], calmAt: 100 });
  const given = { ...plain, turn: [1, 300] as const };
  expect(readScenario(writeScenario(given))).toEqual(given);
  const { violation, hash } = runScenario(given);
  expect(violation).toBeUndefined();
  expect(hash).not.toBe(runScenario(plain).hash);
});

test.each([false, true])("a timeout violates L8 only if no fault explains it (library: %s)", (library) => {
  const steps = [{ at: 400, op: "sync", path: "/" } as const];
  const given = scenario({ clients: [{ steps, library, sessionTimeout: 400 }], phases: ["answers"], calmAt: 900 });
  const blocked = faultAt(390, { kind: "block", from: "client1", to: "servers", lasts: 400 });
  const { violation, history } = runWithHistory({ ...given, faults: [blocked] });
  expect(history.timeouts).not.toEqual([]);
  expect(violation).toBeUndefined();
  const ignoresSyncs = returning(Forwarding, "takeSync", undefined);
  expect(
    violationWith(ignoresSyncs, { ...given, clients: [clientAt("server1", steps, given.clients[0])] }),
  ).toMatchObject({ invariant: "L8" });
});

test("L8: later writes of other clients do not excuse a lost request in a throttled run", () => {
  const writes = Array.from({ length: 120 }, (_, i) => ({ at: 300 + 20 * (i >> 2), op: "create", path: `/n${i}` }));
  const given = scenario({
    config: { requestThrottleLimit: 1, requestThrottleStallTime: 1 },
    clients: [
      clientAt("server1", [{ at: 400, op: "sync", path: "/" }], { sessionTimeout: 400 }),
      clientAt("server2", writes, { pipeline: 4 }),
    ],
    phases: ["answers"],
    calmAt: 1000,
  });
  expect(violationWith(returning(Forwarding, "takeSync", undefined), given)).toMatchObject({ invariant: "L8" });
});

test("an end-of-run check catches a server that accepts a client with a newer zxid than its own", () => {
  const { violation } = runScenario(scenario({ probes: ["resume"], calmAt: 100 }), {
    mutants: new Set(["newer-clients-accepted"]),
  });
  expect(violation).toMatchObject({ invariant: "P1", what: expect.stringContaining("a zxid from the future") });
});

test("a throttled write keeps its body when the reads before it wait for a slow client", () => {
  const given = scenario({ config: { requestThrottleLimit: 1 }, sizes, probes: ["flood"], calmAt: 100 });
  for (const seed of [1, 2, 3, 4]) expect(runScenario({ ...given, seed }, { brief }).violation).toBeUndefined();
});

const host = "server1";
const powerLoss = faultAt(500, { kind: "crash", host, power: "nothing", seed: 0, down: 10 });
const rot = faultAt(200, { kind: "rot", host, name: "/currentEpoch", offset: 0, mask: 64 });

test.each([
  ["a corrupt epoch file that is never read", [rot], false],
  ["a corrupt epoch file at a restart", [rot, powerLoss], true],
  [
    "ignored syncs that end before a power loss",
    [faultAt(0, { kind: "lyingSync", host, lasts: 100 }), powerLoss],
    false,
  ],
  ["ignored syncs at a power loss", [faultAt(0, { kind: "lyingSync", host, lasts: 900 }), powerLoss], true],
])("invariants are relaxed only if the fault really loses data: %s", (_, faults, isWaived) => {
  const { waived, violation } = runScenario(scenario({ faults, calmAt: 1000 }), { brief });
  expect(violation).toBeUndefined();
  expect(waived!.givesUp.length > 0).toBe(isWaived);
});

test("an observer's lost disk relaxes the invariants for that observer only", () => {
  const loss = faultAt(0, { kind: "loseDisk", host: "server4", down: 1 });
  const waivers = new WaiverTracker(scenario({ observers: 1, faults: [loss] }), () => expect.unreachable(), undefined);
  const excuses = (invariant, server) => {
    const verdict = new Verdict({ now: () => 0, circumstancesAt: (...found) => waivers.circumstancesAt(...found) });
    verdict.report(invariant, finding`${{ host: "server4" }} is ahead of ${{ server }}`);
    return !verdict.isOver;
  };
  expect(excuses("D4", "server4")).toBe(false);
  waivers.onFault(loss.fault, loss.fault);
  expect(excuses("D4", "server4")).toBe(true);
  expect(excuses("D4", "server1")).toBe(false);
  expect(excuses("Q1", "server1")).toBe(false);
});

test.each([
  ["rejoins under the same leader", [], false],
  ["elects a server that has every commit", [crashAt(500, "server3", { down: 400 })], false],
  [
    "returns beside a server that lacks a commit",
    [crashAt(100, "server2", { down: 410 }), crashAt(500, "server3", { down: 400 })],
    false,
  ],
  [
    "elects a server that never learned that it had joined",
    [crashAt(0, "server2", { down: 510 }), crashAt(500, "server3", { down: 400 })],
    true,
  ],
])("durability is waived only if a commit can be lost: a voter loses its disk and %s", (_, others, isWaived) => {
  const faults = [...others, faultAt(500, { kind: "loseDisk", host, down: 10 })];
  const clients = [{ steps: [{ at: 300, op: "create" as const, path: "/a" }] }];
  const { waived, violation } = runScenario(scenario({ faults, clients, calmAt: 1000 }), { brief });
  expect(violation).toBeUndefined();
  expect(waived!.givesUp.map(({ what }) => what)).toEqual(isWaived ? ["memory", "durability"] : ["memory"]);
});
