/** S1 allows a server some time after a session's end. A client that pings on time needs none of it. */
import { expect, test } from "vitest";
import { findScenario, runNamedScenario } from "../../../scenarios/catalogue.ts";
import { DEAD_SESSIONS } from "../../../scenarios/dead-sessions.ts";
import { exploreSeed } from "../../../sim/explore/explore-seed.ts";

test.each([
  "slow-client-when-leader-is-lost",
  "short-session-at-a-partitioned-follower",
  "short-session-at-a-deposed-leader",
  "global-session-at-a-read-only-server",
])("in scenario %s the client receives nothing after its session has expired", (name) => {
  const ended = new Set<bigint>();
  const heard = { before: 0, after: 0 };
  const { violation, missing } = runNamedScenario(findScenario(name)!, {
    brief: true,
    listeners: [{ hears: ["sessionClosed"], fact: (_host, _name, session) => void ended.add(BigInt(session)) }],
    attach(_world, history) {
      history.onHeard = ({ session }) => void heard[ended.has(session) ? "after" : "before"]++;
    },
  });
  expect([violation, missing, heard.after]).toEqual([undefined, undefined, 0]);
  expect(heard.before).toBeGreaterThan(0);
});

test.each(DEAD_SESSIONS.map((entry) => [entry.mutant!, entry] as const))(
  "the checkers catch the planted bug %s, which serves a dead session (S1)",
  (mutant, entry) => {
    expect(runNamedScenario(entry, { mutants: new Set([mutant]) }).violation?.invariant).toBe("S1");
  },
);

test.each([
  ["backlog-outlives-role", 4],
  ["read-only-resumes-session", 17],
  ["learner-outlasts-session", 43],
  ["leader-outlasts-session", 56],
  ["dropped-learner-keeps-queue", 69],
  ["backlog-outlives-session", 108],
] as const)("a default campaign finds the planted bug %s in seed %i", (mutant, seed) => {
  expect(exploreSeed(seed, { mutant }).violation?.invariant).toBe("S1");
});
