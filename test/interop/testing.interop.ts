/** The testing kit's tests, with Apache's servers in the place of simulated ones. */
import { expect, test, vi } from "vitest";
import { Mutex } from "../../recipes/index.ts";
import { exclusive, noOrphans, simulate } from "../../testing/index.ts";
import { lostReplyAndCrashes } from "../support/lost-reply-and-crashes.ts";
import { apacheRelease } from "./support/servers.ts";
import { fullTest } from "../support/size.ts";

vi.stubEnv("VIVARIUM_APACHE", apacheRelease());

fullTest("a user's test that injects a lost reply and crashes also passes on Apache's servers", () =>
  simulate({ real: "apache", faults: [] }, lostReplyAndCrashes),
);

test("our Mutex keeps mutual exclusion on Apache's servers under generated faults", async () => {
  let times = 0;
  await simulate({ real: "apache" }, (world) => {
    const lock = exclusive(world, "the lock");
    noOrphans(world, "/lock");
    for (const name of ["ann", "bob", "cat"]) {
      world.process(
        name,
        async ({ connect, sleep }) => {
          await using zk = await connect({ sessionTimeout: 1000, connectTimeout: 60_000 });
          const mutex = new Mutex(zk, "/lock");
          for (let round = 0; round < 5; round++) {
            await using _held = await mutex.acquire();
            await lock.run(() => sleep(50));
            times++;
          }
        },
        { restartAfter: 100 },
      );
    }
  });
  expect(times).toBeGreaterThanOrEqual(15);
});
