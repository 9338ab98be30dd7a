/** A member cannot use its lineage file, and then leads. */
import { expect, test } from "vitest";
import { clientAt } from "../../../scenarios/client-at.ts";
import type { Fault } from "../../../sim/index.ts";
import { scenario } from "../../../sim/index.ts";
import { runWithLog } from "../../support/simulated.ts";

function logAfter(fault: Fault): string {
  const given = scenario({
    clients: [clientAt("server1", [{ at: 300, op: "create", path: "/a" }])],
    faults: [
      { when: { at: 500 }, fault },
      { when: { at: 510 }, fault: { kind: "crash", host: "server3", seed: 0, down: 10 } },
    ],
    calmAt: 2000,
  });
  const { violation, log } = runWithLog(given);
  expect(violation).toBeUndefined();
  return log.map(({ host, message, fields }) => `${host} ${message} ${JSON.stringify(fields)}`).join("\n");
}

test("a member whose lineage cannot be read keeps its identity", () => {
  const log = logAfter({ kind: "diskError", host: "server3", verb: "readAt", name: "lineage", error: "io", times: 2 });
  expect(log).not.toContain("set aside");
});

test("followers set nothing aside under a leader whose lineage is damaged", () => {
  const log = logAfter({ kind: "rot", host: "server3", name: "lineage", offset: 12, mask: 1 });
  expect(log).toContain("server3 ignoring an unusable lineage file");
  expect(log).not.toContain("set aside");
});
