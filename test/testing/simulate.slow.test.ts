/** The testing kit searches for the failures of a user's own lock, and reports them. */
import { expect, test } from "vitest";
import type { ScheduledFault } from "../../sim/index.ts";
import { simulate } from "../../testing/index.ts";
import { failureOf, muteConsole } from "./failure.ts";
import { naive, twoWith } from "./simulate-setup.ts";

muteConsole("warn");

test("a naive lock fails when its session expires, and the timeline shows the partition", async () => {
  const failure = await failureOf(simulate({ name: "naive", faults: ["partition"] }, (world) => twoWith(world, 3000)));
  expect(failure.violation.property).toBe("one at a time: the lock");
  expect(failure.message).toMatch(/ann .*and bob .*are both in|bob .*and ann .*are both in/);
  expect(failure.message).toMatch(/partition \{/i);
  expect(failure.message).toContain("VIVARIUM_REPLAY=.vivarium/naive-");
  // Vitest cannot say which of several concurrent tests is running, so the command has no `-t`.
  expect(failure.message).toMatch(/ npx vitest run test\/testing\/simulate\.slow\.test\.ts( --project[ =]\w+)*$/);
});

test("the report of a hang points out a process that is waiting for its own znode", async () => {
  const faults = ["server1", "server2", "server3"].map((to): ScheduledFault => ({
    when: { client: "ann", nth: 1, write: "committed" },
    fault: { kind: "cut", from: "ann", to, how: "reset" },
  }));
  const failure = await failureOf(
    simulate({ runs: 1, faults, doneWithin: 1000 }, (world) => {
      world.process("ann", (env) => naive(env, () => env.sleep(1)));
    }),
  );
  expect(failure.message).toContain("ann creates /lock (ephemeral): NODEEXISTS, and the node is ann's own.");
});

test("the report of a hang says when a process retries on an expired session", async () => {
  const run = simulate({ runs: 1, faults: [], doneWithin: 1000 }, async (world) => {
    const ann = world.process("ann", async ({ connect }) => {
      const zk = await connect();
      while ((await zk.exists("/done").catch(() => null)) === null);
    });
    await world.sleep(100);
    await ann.expire();
  });
  const failure = await failureOf(run);
  expect(failure.message).toMatch(
    /^liveness is violated: ann \(its client is expired;.*\) has not finished \d+ ms after/,
  );
});
