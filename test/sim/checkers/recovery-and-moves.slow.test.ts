/** Bugs that leave the history intact, so that only these checks see them. */
import { afterEach, expect, test, vi } from "vitest";
import { Links } from "../../../core/election/links.ts";
import { SessionTracker } from "../../../core/session/tracker.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import type { ClientHistory } from "../../../sim/workload/history.ts";
import type { RunOptions, Scenario } from "../../../sim/index.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { HostFacts } from "../../../sim/world/host/observer.ts";
import { around, violationWith } from "../../support/planted-bugs.ts";
import { crashAt } from "../../../sim/faults/records.ts";

afterEach(() => void vi.restoreAllMocks());

const whatFails = (given: Scenario, options?: RunOptions) => runScenario(given, options).violation?.what;

const MOVE = scenario({
  clients: [
    clientAt("server1", [
      { at: 200, op: "create", path: "/a" },
      { at: 300, op: "reconnect", to: "server3" },
      { at: 400, op: "create", path: "/b" },
    ]),
  ],
  calmAt: 600,
  phases: [],
});

test("the checkers report a leader that keeps a moved session's former server as its owner (E3)", () => {
  const keepsOwner = around(SessionTracker, "setOwner", (_, tracker, id, owner) => {
    tracker.checkOwner(id, owner);
    return true;
  });
  expect(violationWith(keepsOwner, MOVE)?.what).toMatch(
    /as moved, but the request came from its latest connection, at server[13]$/,
  );
});

test("a server is reported if it answers a moved session's request instead of closing the connection (E3)", () => {
  const steps = [
    { at: 310, op: "create", path: "/late" },
    { at: 320, op: "reconnect", to: "server3" },
  ] as const;
  const slow = { kind: "slow", from: "server1", to: "server3", by: 100, lasts: 200 } as const;
  const given = scenario({
    ...MOVE,
    clients: [clientAt("server1", steps)],
    faults: [{ when: { at: 300 }, fault: slow }],
  });
  let history: ClientHistory;
  let refusal = 0;
  const listeners = [
    { hears: ["proposed" as const], fact: (...[, , zxid]: unknown[]) => void (refusal = Number(zxid)) },
  ];
  const attach: RunOptions["attach"] = (world, clients) => {
    history = clients;
    world.at(590, () => history.answer(history.calls[0]!, refusal, -118, new Uint8Array()));
  };
  expect(whatFails(given)).toBeUndefined();
  expect(whatFails(given, { listeners, attach })).toMatch(/server1 replies instead of closing the connection$/);
});

test("the checkers report a voter that acts only as an observer (L1)", () => {
  around(HostFacts, "role", (role, _, name, epoch) => role(name === "following" ? "observing" : name, epoch))();
  expect(whatFails(scenario({ calmAt: 100, phases: [] }))).toMatch(/^server1 is a voter .* but only observes$/);
});

test("the checkers report a bare quorum that elects no leader until the last voter returns (L3)", () => {
  const given = scenario({ faults: [crashAt(0, "server3", { down: Infinity })], calmAt: 100, phases: ["quorum"] });
  let isBack = () => false;
  const attach: RunOptions["attach"] = (world) => void (isBack = () => world.host("server3").running);
  const dropsVotes = around(Links, "onReceived", (onReceived, _, cx, conn, bytes) => {
    onReceived(cx, conn, isBack() ? bytes : bytes.subarray(0, 0));
  });
  expect(violationWith(dropsVotes, given, { attach })?.what).toMatch(/^only server3 is down, and there is no leader/);
});
