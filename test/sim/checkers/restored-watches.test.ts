/** The checkers know that a restored watch needs READ (CVE-2026-59739). */
import { expect, test } from "vitest";
import { RestoredNodes } from "../../../core/pipeline/read-access.ts";
import { scenario } from "../../../sim/index.ts";
import type { Scenario } from "../../../sim/index.ts";
import { returning, violationWith } from "../../support/planted-bugs.ts";

/** The client has no event while it is connected, so it still has the watch when it reconnects as `user`. */
const reconnectingAs = (user: string | undefined): Scenario =>
  scenario({
    clients: [
      {
        steps: [
          { at: 300, op: "exists", path: "/a", watch: true },
          { at: 350, op: "create", path: "/a", acl: "alice" },
          ...(user === undefined ? [] : [{ at: 400, op: "addAuth" as const, user }]),
          { at: 500, op: "reconnect" },
        ],
      },
    ],
    phases: [],
    calmAt: 1000,
  });

test.each([undefined, "bob"])("a restored watch that ignores the ACL violates W10 (user: %s)", (user) => {
  const plant = returning(RestoredNodes, "mayRead", true);
  expect(violationWith(plant, reconnectingAs(user))).toMatchObject({ invariant: "W10" });
});

test("a restored watch that ignores the client's login violates W5", () => {
  const plant = returning(RestoredNodes, "mayRead", false);
  expect(violationWith(plant, reconnectingAs("alice"))).toMatchObject({ invariant: "W5" });
});
