/** The mutex with many locks, and in long simulated runs. */
import { expect, test } from "vitest";
import { Mutex } from "../../recipes/index.ts";
import { now } from "../../recipes/base/instants.ts";
import { SessionLease } from "../../recipes/locks/session-lease.ts";
import { exclusive, simulate } from "../../testing/index.ts";

test("mutex: among many held locks, exactly those whose nodes are deleted are promptly reported lost", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const sessionTimeout = 3000;
    const zk = await world.connect({ sessionTimeout });
    const paths = Array.from({ length: 2500 }, (_, index) => `/many-${index}`);
    const lost = new Set<string>();
    while (paths.length > 0) {
      const some = paths.splice(0, 500);
      const sentAt = now();
      await zk.multi(some.map((path) => ({ type: "create", path, mode: "ephemeral" })));
      await Promise.all(some.map((path) => SessionLease.of(zk).hold(path, sentAt, () => lost.add(path))));
    }
    const deleted = Array.from({ length: 50 }, (_, index) => `/many-${index * 50}`);
    await zk.multi(deleted.map((path) => ({ type: "delete", path })));
    await world.until(() => lost.size >= deleted.length, sessionTimeout / 3);
    await world.sleep(sessionTimeout);
    expect([...lost].sort()).toEqual(deleted.sort());
  }));

test("mutex: a client that was paused until its session nearly expired does not then acquire the lock", () =>
  simulate({ runs: 20, faults: [] }, (world) => {
    const room = exclusive(world, "the lock", { grace: 5 });
    const lasts = 800 + 6 * world.seed;
    // Her second write joins the queue; the first fails because the parent is missing.
    world.arm({ client: "ann", nth: 2, write: "committed" }, { kind: "pause", host: "ann", lasts });
    for (const name of ["ann", "bob"]) {
      world.process(
        name,
        async ({ connect, sleep }) => {
          const zk = await connect({ sessionTimeout: 800 });
          if (name === "bob") await sleep(50);
          const lock = await new Mutex(zk, "/late").acquire();
          const leave = room.enter();
          const lost = new Promise((resolve) => lock.signal.addEventListener("abort", resolve));
          await Promise.race([lost.then(leave), sleep(300)]);
          leave();
          await zk.close();
        },
        { restartAfter: 50 },
      );
    }
  }));
