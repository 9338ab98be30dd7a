/** Bugs that show only while faults last, and leave no trace after the faults heal. Each replaces one method. */
import { afterEach, expect, test, vi } from "vitest";
import { SessionTracker } from "../../../core/session/tracker.ts";
import { DataTree } from "../../../core/tree/data-tree.ts";
import { Broadcast } from "../../../core/zab/leader/broadcast.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import type { Scenario, Step } from "../../../sim/index.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { crashAt } from "../../../sim/faults/records.ts";

afterEach(() => vi.restoreAllMocks());

/** `plant` gets whether the faults still last. The scenario must pass without it. */
function violationOf(plan: Scenario, plant: (isDuringFaults: () => boolean) => void) {
  expect(runScenario(plan, { brief: true }).violation).toBeUndefined();
  const attach = (world: { now: number }) => plant(() => world.now > 400_000 && world.now < 1000 * plan.calmAt);
  return runScenario(plan, { brief: true, attach }).violation;
}
const original = <T extends object, K extends keyof T>(prototype: T, method: K) => prototype[method];

test("the checkers report a leader that stops committing while a minority is cut off (L7)", () => {
  const groups = [["server1"], ["server2", "server3"]];
  const plan = scenario({
    ensemble: { syncLimit: 20 },
    clients: [clientAt("server3", [{ at: 500, op: "create", path: "/a" }], { sessionTimeout: 2000 })],
    faults: [{ when: { at: 400 }, fault: { kind: "partition", groups, oneWay: false, lasts: 1000 } }],
    calmAt: 1500,
  });
  const violation = violationOf(plan, (isDuringFaults) => {
    const acknowledge = original(Broadcast.prototype, "acknowledge");
    vi.spyOn(Broadcast.prototype, "acknowledge").mockImplementation(function (this: Broadcast, cx, id, zxid) {
      if (!isDuringFaults() || id !== 2) acknowledge.call(this, cx, id, zxid);
    });
  });
  expect(violation).toMatchObject({
    invariant: "L7",
    what: expect.stringMatching(/no fault affected server2, server3/),
  });
});

test("a wrong ACL after a restart is reported, although digests omit ACLs and the node is deleted later (D6)", () => {
  const plan = scenario({
    config: { snapCount: 2 },
    clients: [
      clientAt("server3", [
        { at: 280, op: "create", path: "/a", acl: "read" },
        ...["/b", "/c", "/d", "/e"].map((path, i): Step => ({ at: 300 + 20 * i, op: "create", path })),
        { at: 1000, op: "delete", path: "/a" },
      ]),
    ],
    faults: [crashAt(600, "server1", { down: 50 })],
  });
  const violation = violationOf(plan, () => {
    // Disables the fast path, so that every node of a snapshot goes through insertRaw.
    vi.spyOn(DataTree.prototype, "insertRecord").mockReturnValue(false);
    const insertRaw = original(DataTree.prototype, "insertRaw");
    vi.spyOn(DataTree.prototype, "insertRaw").mockImplementation(function (this: DataTree, path, data, acl, stat) {
      return insertRaw.call(this, path, data, path === "/a" ? -1 : acl, stat);
    });
  });
  expect(violation?.invariant).toBe("D6");
  expect(violation?.what).toMatch(
    /^server1 recovered at 1:\w+, but the acl of \/a is world:anyone:31, not world:anyone:1 \(last changed by 1:2\)$/,
  );
});

test("the checkers report a session that expires although a follower answers its reads (E2)", () => {
  const reads = Array.from({ length: 20 }, (_, i): Step => ({ at: 300 + 100 * i, op: "exists", path: "/" }));
  const violation = violationOf(scenario({ clients: [clientAt("server1", reads)] }), (isDuringFaults) => {
    const touch = original(SessionTracker.prototype, "touchFromLearner");
    vi.spyOn(SessionTracker.prototype, "touchFromLearner").mockImplementation(function (this: SessionTracker, ...args) {
      if (!isDuringFaults()) touch.apply(this, args);
    });
  });
  expect(violation).toMatchObject({ invariant: "E2", what: expect.stringContaining("last heard from it") });
});

test("the checkers report a session that expires although a follower answers its pings (E2)", () => {
  const violation = violationOf(scenario({ clients: [clientAt("server1", [])] }), (isDuringFaults) => {
    const touch = original(SessionTracker.prototype, "touchFromLearner");
    vi.spyOn(SessionTracker.prototype, "touchFromLearner").mockImplementation(function (this: SessionTracker, ...args) {
      if (!isDuringFaults()) touch.apply(this, args);
    });
  });
  expect(violation).toMatchObject({ invariant: "E2", what: expect.stringContaining("last heard from it") });
});

test("the checkers report a session that expires although its client keeps resuming it (E2)", () => {
  const moves = Array.from({ length: 20 }, (_, i): Step => ({ at: 300 + 100 * i, op: "reconnect", to: "server3" }));
  const violation = violationOf(scenario({ clients: [clientAt("server3", moves)] }), (isDuringFaults) => {
    for (const method of ["touch", "renew"] as const) {
      const renew = original(SessionTracker.prototype, method);
      vi.spyOn(SessionTracker.prototype, method).mockImplementation(function (this: SessionTracker, ...args) {
        if (!isDuringFaults()) return renew.apply(this, args);
        return method === "touch" && this.get(args[0])?.closing === false;
      });
    }
  });
  expect(violation).toMatchObject({ invariant: "E2", what: expect.stringContaining("last heard from it") });
});
