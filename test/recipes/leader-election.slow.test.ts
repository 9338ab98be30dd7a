/** Leader election in long simulated runs. */
import { test } from "vitest";
import { LeaderLatch, Sessions } from "../../recipes/index.ts";
import type { ScheduledFault } from "../../sim/index.ts";
import { exclusive, simulate } from "../../testing/index.ts";
import type { Environment } from "../../testing/index.ts";

test("a deposed LeaderLatch pauses, so that code that polls it notices before another one leads", async () => {
  const faults = ["server1", "server2"].map((from): ScheduledFault => {
    return { when: { at: 100 }, fault: { kind: "slow", from, to: "server3", by: 400, lasts: 1500 } };
  });
  await simulate({ runs: 20, faults }, (world) => {
    const office = exclusive(world, "the office");
    const stand = async ({ connect, sleep }: Environment): Promise<void> => {
      const sessions = new Sessions((carried) => connect({ sessionTimeout: 1000, ...carried }));
      const latch = new LeaderLatch(sessions, "/latch");
      await latch.elected();
      await office.run(async () => {
        for (let i = 0; i < 30 && latch.leads; i++) await sleep(50);
      });
      await latch.close();
      await sessions.close();
    };
    for (const name of ["ann", "bob", "cat"]) world.process(name, stand, { restartAfter: 100 });
  });
});
