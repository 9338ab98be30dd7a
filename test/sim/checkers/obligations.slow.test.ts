/** A step that a server leaves out, or takes with the wrong members, is reported before it does harm. */
import { expect, test } from "vitest";
import { FastLeaderElection } from "../../../core/election/fast-leader-election.ts";
import { QuorumView } from "../../../core/quorum/view.ts";
import { Membership } from "../../../core/server/membership.ts";
import { Broadcast } from "../../../core/zab/leader/broadcast.ts";
import { Learners } from "../../../core/zab/leader/learner-handler.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { crashAt, faultAt } from "../../../sim/faults/records.ts";
import { scenario } from "../../../sim/index.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";

const BRIEF = { phases: [], calmAt: 1500, failFast: true };
const removing = (faults) =>
  scenario({
    ...BRIEF,
    config: { reconfigEnabled: true, skipAcl: true },
    clients: [clientAt("server3", [{ at: 400, op: "reconfig", leaving: "1" }])],
    faults,
  });

test("a leader that has a quorum's ACKs and does not commit is reported", () => {
  const plant = around(
    Broadcast,
    "acknowledge",
    (acknowledge, _, cx, id, zxid) => id === 1 || acknowledge(cx, id, zxid),
  );
  const given = scenario({ ...BRIEF, faults: [crashAt(0, "server2", { down: 1400 })] });
  expect(violationWith(plant, given)?.what).toContain("commits once it has a quorum's ACKs");
});

test("a leader that goes on with only an observer is reported", () => {
  const faults = ["server1", "server2"].map((host) => crashAt(400, host, { down: 1000 }));
  const plant = returning(Learners, "supporters", new Set([1, 2, 3]));
  expect(violationWith(plant, scenario({ ...BRIEF, observers: 1, faults }))?.what).toContain(
    "steps down within a tick",
  );
});

const withoutPending = around(QuorumView, "containsQuorum", (_, view, ids) => view.current.containsQuorum(ids));

test("a leader that goes on without a quorum of the pending configuration is reported", () => {
  const given = removing([faultAt(399, { kind: "pause", host: "server2", lasts: 1000 })]);
  expect(violationWith(withoutPending, given)?.what).toContain("steps down within a tick");
});

test("an election without a quorum of the pending configuration is reported", () => {
  const given = removing([
    faultAt(399, { kind: "block", from: "servers", to: "server3", lasts: 30 }),
    crashAt(420, "server2", { down: 1000 }),
    crashAt(420, "server3", { down: 10 }),
  ]);
  expect(violationWith(withoutPending, given)?.what).toContain("the action Elect requires");
});

test("a vote for a server without a weight is reported", () => {
  const plant = around(FastLeaderElection, "isBetter", (_, __, vote, than) => vote.leader > than.leader);
  expect(violationWith(plant, scenario({ ...BRIEF, weights: [1, 1, 0] }))?.what).toContain(
    "no other server of weight 0",
  );
});

test("a server that starts with an older configuration than its files have is reported", () => {
  const plant = around(Membership, "onStarted", (_, { view }, tree) => {
    if (tree.lastProcessedZxid > 0) view.current = view.lastSeen = first;
  });
  let first;
  const remember = around(Membership, "activate", (activate, { view }, ...args) => {
    first ??= view.current;
    return activate(...args);
  });
  const given = removing([crashAt(700, "server2", { down: 10 })]);
  expect(violationWith(() => (remember(), plant()), given)?.what).toContain(
    "not older than that of the server's files",
  );
});

test("a running server that activates an older configuration is reported", () => {
  const plant = around(Membership, "activate", (activate, { view }, cx, config, ...rest) => {
    const before = view.current;
    const changes = activate(cx, config, ...rest);
    if (before.version > 0 && view.current !== before) cx.facts.activated((view.current = before).version);
    return changes;
  });
  expect(violationWith(plant, removing([]))?.what).toContain("returns to no older configuration");
});
