/** L10: a member that does not serve says why. */
import { expect, test, vi } from "vitest";
import { ElectionBackoff } from "../../../core/server/election-backoff.ts";
import { Monitor } from "../../../core/server/monitoring/monitor.ts";
import { faultAt } from "../../../sim/faults/records.ts";
import { scenario } from "../../../sim/index.ts";
import { around, violationWith } from "../../support/planted-bugs.ts";
import { sample } from "../../support/size.ts";

/** Elections succeed, but no follower reaches its leader. */
const CLOSED_QUORUM_PORTS = scenario({
  faults: [1, 2, 3].map((id) =>
    faultAt(0, { kind: "refuse", host: `server${id}`, port: "quorum", how: "refused", lasts: 5000 }),
  ),
  phases: [],
  calmAt: 5000,
});

const silentAbout = (name: string) =>
  around(Monitor, "status", (original) => {
    const status = original();
    return status.waiting?.name === name ? { ...status, waiting: undefined } : status;
  });

test.each(sample(["roleFails", "loading", "noQuorum", "electing", "syncing"]))(
  "L10 is violated without the wait %s",
  (name) => {
    expect(violationWith(silentAbout(name), CLOSED_QUORUM_PORTS)).toMatchObject({
      invariant: "L10",
      what: expect.stringContaining("states no reason"),
    });
  },
);

test("L10 is violated by a member that reports progress while its roles fail", () => {
  const forgetsFailures = () => vi.spyOn(ElectionBackoff.prototype, "failedRoles", "get").mockReturnValue(0);
  expect(violationWith(forgetsFailures, CLOSED_QUORUM_PORTS)).toMatchObject({
    invariant: "L10",
    what: expect.stringContaining("roles in a row have failed"),
  });
});
