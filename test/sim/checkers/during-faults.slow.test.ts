/** Bugs that show only while faults last, and leave no trace after the faults heal. Each replaces one method. */
import { expect, test, vi } from "vitest";
import { SessionTracker } from "../../../core/session/tracker.ts";
import { DataTree } from "../../../core/tree/data-tree.ts";
import { Broadcast } from "../../../core/zab/leader/broadcast.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import type { Scenario, Step } from "../../../sim/index.ts";
import { scenario } from "../../../sim/index.ts";
import { crashAt } from "../../../sim/faults/records.ts";
import { around, violationWith } from "../../support/planted-bugs.ts";

/** Whether the faults of the current run still last. */
let isDuringFaults: () => boolean;

function violationOf(plan: Scenario, plant: () => unknown) {
  const attach = (world: { now: number }) =>
    (isDuringFaults = () => world.now > 400_000 && world.now < 1000 * plan.calmAt);
  return violationWith(plant, plan, { brief: true, attach });
}

test("the checkers report a leader that stops committing while a minority is cut off (L7)", () => {
  const groups = [["server1"], ["server2", "server3"]];
  const plan = scenario({
    ensemble: { syncLimit: 20 },
    clients: [clientAt("server3", [{ at: 500, op: "create", path: "/a" }], { sessionTimeout: 2000 })],
    faults: [{ when: { at: 400 }, fault: { kind: "partition", groups, oneWay: false, lasts: 1000 } }],
    calmAt: 1500,
  });
  const ignoresAcks = around(Broadcast, "acknowledge", (acknowledge, _, cx, id, zxid) => {
    if (!isDuringFaults() || id !== 2) acknowledge(cx, id, zxid);
  });
  expect(violationOf(plan, ignoresAcks)).toMatchObject({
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
    around(DataTree, "insertRaw", (insertRaw, _, path, data, acl, stat) =>
      insertRaw(path, data, path === "/a" ? -1 : acl, stat),
    )();
  });
  expect(violation?.invariant).toBe("D6");
  expect(violation?.what).toMatch(
    /^server1 recovered at 1:\w+, but the acl of \/a is world:anyone:31, not world:anyone:1 \(last changed by 1:3\)$/,
  );
});

test.each([
  ["reads", Array.from({ length: 20 }, (_, i): Step => ({ at: 300 + 100 * i, op: "exists", path: "/" }))],
  ["pings", []],
])("the checkers report a session that expires although a follower answers its %s (E2)", (_, steps) => {
  const ignoresTouches = around(SessionTracker, "touchFromLearner", (touch, _tracker, ...args) => {
    if (!isDuringFaults()) touch(...args);
  });
  const violation = violationOf(scenario({ clients: [clientAt("server1", steps)] }), ignoresTouches);
  expect(violation).toMatchObject({ invariant: "E2", what: expect.stringContaining("last heard from it") });
});

test("the checkers report a session that expires although its client keeps resuming it (E2)", () => {
  const moves = Array.from({ length: 20 }, (_, i): Step => ({ at: 300 + 100 * i, op: "reconnect", to: "server3" }));
  const violation = violationOf(scenario({ clients: [clientAt("server3", moves)] }), () => {
    for (const method of ["touch", "renew"] as const) {
      around(SessionTracker, method, (renew, tracker, ...args) => {
        if (!isDuringFaults()) return renew(...args);
        return method === "touch" && tracker.get(args[0])?.closing === false;
      })();
    }
  });
  expect(violation).toMatchObject({ invariant: "E2", what: expect.stringContaining("last heard from it") });
});
