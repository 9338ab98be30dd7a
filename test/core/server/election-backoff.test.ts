import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { ElectionBackoff } from "../../../core/server/election-backoff.ts";

/** A letter for each role: l leads and f follows server 2 without success, S serves, and Q loses its quorum. */
function after(roles: string, settings = {}): ElectionBackoff {
  const backoff = new ElectionBackoff({ ...DEFAULT_ENSEMBLE_CONFIG, ...settings }, 100, NO_BUGS);
  for (const role of roles)
    backoff.onRoleEnded(role === "f" ? "following" : "leading", 2, "SQ".includes(role), role === "Q");
  return backoff;
}

test.each([
  ["f", 0, 1],
  ["ff", 20, 2],
  ["f".repeat(9), 1000, 9],
  ["ffS", 0, 0],
  ["l", 0, 0],
  ["ll", 2400, 0],
  ["lf", 1200, 1],
  ["lSff", 20, 2],
  ["Q", 400, 0],
])(
  "after the roles %s, a voter waits %i ms before the next election, and has failed to follow %i times",
  (roles, delay, attempts) => {
    expect([after(roles).delay(false, new Prng(1)), after(roles).failedAttempts(2)]).toEqual([delay, attempts]);
  },
);

test("an observer lets the voters go first, and a failed leader waits as long as a learner may try to connect", () => {
  const settings = { observerReconnectDelay: 50, observerElectionDelay: 0, connectToLearnerMasterLimit: 20 };
  expect(["f", "ffff", "ll"].map((roles) => after(roles, settings).delay(true, new Prng(1)))).toEqual([50, 80, 3400]);
  expect(new Set([1, 2, 3].map((seed) => after("f").delay(true, new Prng(seed)))).size).toBe(3);
});
