/** What the history checkers accept and what they report, each in a minimal run. */
import { expect, test } from "vitest";
import type { Peer } from "../../../core/server/peer/peer.ts";
import type { Scenario, Simulator, Violation } from "../../../sim/index.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { checkTimeliness } from "../../../sim/checkers/history/timeliness.ts";
import type { ClientHistory } from "../../../sim/workload/history.ts";
import type { Act, Step } from "../../../sim/workload/steps.ts";
import { runWithHistory } from "../../support/simulated.ts";

function inSequence(...acts: readonly Act[]): Step[] {
  return acts.map((act, i) => ({ ...act, at: 400 + 100 * i }));
}
function violationOf(acts: readonly Act[], config: Scenario["config"] = {}): Violation | undefined {
  return runScenario(scenario({ clients: [{ steps: inSequence(...acts) }], config }), { brief: true }).violation;
}

test("the reference model agrees with the server on ACL checks, with and without skipAcl", () => {
  const acts: Act[] = [
    { op: "create", path: "/a", acl: "alice" },
    { op: "exists", path: "/a", watch: true },
    { op: "setData", path: "/a", data: "x" },
    { op: "getData", path: "/a" },
    { op: "getACL", path: "/a" },
    { op: "create", path: "/a/b" },
    { op: "multiRead", paths: ["/a", "/a/b"] },
    { op: "setACL", path: "/a", acl: "read" },
  ];
  expect(violationOf(acts, { skipAcl: true })).toBeUndefined();
  expect(violationOf(acts)).toBeUndefined();
});

test("the reference model agrees with the server on invalid paths and reserved nodes", () => {
  const reserved = ["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"];
  const wrong = ["/a/", "/a//b", "/a/../b", "/a/.", "/a\u0001b", "/a\0b", "/a\uf000", "/a\u{1f600}"];
  const acts = wrong.flatMap((path): Act[] => [
    { op: "create", path },
    { op: "delete", path },
    { op: "setData", path },
    { op: "setACL", path, acl: "open" },
    { op: "multi", ops: [{ op: "check", path }] },
  ]);
  acts.unshift({ op: "create", path: "/a" }, ...reserved.map((path): Act => ({ op: "delete", path })));
  acts.push({ op: "create", path: "/a/", mode: "persistentSequential" }, { op: "create", path: "/a/..b" });
  expect(violationOf(acts)).toBeUndefined();
});

test("it is a violation if a deposed leader's sync misses its successor's writes, even when delayed (C6)", () => {
  const others = ["server1", "server2"];
  const found = runScenario(
    scenario({
      clients: [
        {
          sessionTimeout: 2000,
          steps: [
            { at: 100, op: "reconnect", to: "server3" },
            { at: 200, op: "create", path: "/a" },
            { at: 1050, op: "sync", path: "/a" },
          ],
        },
        {
          sessionTimeout: 2000,
          steps: [
            { at: 100, op: "reconnect", to: "server1" },
            { at: 960, op: "create", path: "/b" },
          ],
        },
      ],
      faults: [
        { when: { at: 400 }, fault: { kind: "drift", host: "server3", permille: -500, lasts: 3000 } },
        { when: { at: 400 }, fault: { kind: "partition", groups: [["server3"], others], lasts: 800 } },
        { when: { at: 1000 }, fault: { kind: "slow", from: "server3", to: "client1", by: 700, lasts: 1000 } },
      ],
      calmAt: 4000,
    }),
    { mutants: new Set(["sync-not-confirmed"]) },
  );
  expect(found.violation?.invariant).toBe("C6");
});

test("the check for stale reads covers every type of read (C8)", () => {
  const path = "/a";
  const reads: Act[] = [
    { op: "getData", path },
    { op: "exists", path },
    { op: "getChildren", path },
    { op: "getChildren2", path },
    { op: "getACL", path },
    { op: "getAllChildrenNumber", path },
    { op: "getEphemerals", path },
    { op: "multiRead", paths: [path] },
  ];
  const steps = inSequence({ op: "create", path }, ...reads);
  const { history } = runWithHistory(scenario({ clients: [{ steps }] }), { brief: true });
  const [created, ...calls] = history.calls.slice(0, steps.length);
  const missed = created!.zxid + 1;
  const violations: string[] = [];
  checkTimeliness(
    calls,
    [created!.zxid, missed],
    new Map([[missed, 0]]),
    () => 300,
    (invariant) => void violations.push(invariant),
  );
  expect(violations).toEqual(reads.map(() => "C8"));
});

test("an abandoned session that never expires is reported, whichever client it belongs to (E2)", () => {
  const steps = inSequence({ op: "create", path: "/a", mode: "ephemeral" }, { op: "abandon" });
  const plan = scenario({ clients: [{}, { steps }] });
  expect(runScenario(plan).violation).toBeUndefined();
  // Keeps the abandoned session alive on every server.
  const keepAlive = (world: Simulator, history: ClientHistory): void => {
    for (let at = 600; at < 60_000; at += 100) {
      world.at(at, () => {
        const left = history.connections.find(({ client }) => client === "client2")!.session;
        for (const { name, clock, actor } of world.hosts()) {
          if (!name.startsWith("server")) continue;
          (actor as Peer | undefined)?.database?.sessions.touch(left as never, 1000, clock.monotonic(world.now));
        }
      });
    }
  };
  expect(runScenario(plan, { attach: keepAlive }).violation).toMatchObject({ invariant: "E2" });
});
