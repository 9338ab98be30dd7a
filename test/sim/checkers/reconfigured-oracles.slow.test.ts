/** Q2 and R3 follow the configuration in force. Each planted bug replaces one method. */
import { afterEach, expect, test, vi } from "vitest";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { Repair } from "../../../core/server/repair.ts";
import { recover } from "../../../core/storage/startup/recovery.ts";
import { Discovery } from "../../../core/zab/leader/discovery.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import type { Scenario, Step } from "../../../sim/index.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { memberLine } from "../../../sim/ensemble/ensemble.ts";
import type { Fault } from "../../../sim/faults/table.ts";
import { around, violationWith } from "../../support/planted-bugs.ts";

afterEach(() => vi.restoreAllMocks());

/** A reconfig with the member lines `joining`, then ten writes, then the faults at 800 ms. */
function reconfigured(shape: Partial<Scenario>, joining: readonly string[], faults: readonly Fault[]): Scenario {
  const writes = Array.from({ length: 10 }, (_, i): Step => ({ at: 600 + i, op: "create", path: `/n${i}` }));
  return scenario({
    ...shape,
    config: { reconfigEnabled: true, skipAcl: true },
    ensemble: { standaloneEnabled: false },
    clients: [clientAt("server3", [{ at: 300, op: "reconfig", joining: joining.join(","), expect: "OK" }, ...writes])],
    faults: faults.map((fault) => ({ when: { at: 800 }, fault })),
    calmAt: 1500,
    phases: [],
  });
}
const crash = (host: string): Fault => ({ kind: "crash", host, seed: 0, down: 500 });
const damage = (host: string): Fault[] => [{ kind: "rot", host, name: "/log.", offset: 40, mask: 1 }, crash(host)];
const demoted = (...ids: number[]): string[] => ids.map((id) => memberLine(id, false));

test("a leader is reported if it takes its own accepted epoch for a quorum of the new voters (Q2)", () => {
  // The two that stay up are a quorum of the new voters, but not of the first five.
  // The follower's promise must not reach its disk before the leader's epoch does by chance.
  const slow: Fault = { kind: "slowDisk", host: "server3", by: 20, lasts: 1000 };
  const given = reconfigured({ voters: 5 }, demoted(1, 2), [slow, ...["server1", "server2", "server5"].map(crash)]);
  expect(runScenario(given).violation).toBeUndefined();
  const attach = (world: { now: number }): void => {
    const voters = (id: number): number[] => (world.now > 800_000 ? [3, 4, 5] : [id]);
    around(Discovery, "propose", (propose, _, id, accepted) =>
      voters(id).forEach((voter) => propose(voter, accepted)),
    )();
    around(Discovery, "promise", (promise, _, id, ...rest) => voters(id).map((voter) => promise(voter, ...rest))[0])();
  };
  expect(runScenario(given, { attach }).violation).toMatchObject({ invariant: "Q2" });
});

test("a damaged server that does not repair itself after a reconfiguration is reported (R3)", () => {
  const given = reconfigured({ voters: 4 }, demoted(1), damage("server2"));
  const neverRepairs = around(Repair, "recover", (_, __, io) => recover(io, DEFAULT_SERVER_CONFIG));
  expect(violationWith(neverRepairs, given)).toMatchObject({ invariant: "R3" });
});

test("it is no violation if a damaged server that has become the only voter refuses to start", () => {
  const { violation, marks } = runScenario(reconfigured({}, demoted(1, 2), damage("server3")));
  expect(violation).toBeUndefined();
  expect(marks.get("too many damaged to repair")).toBe(1);
});
