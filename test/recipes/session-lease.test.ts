import { expect, test } from "vitest";
import { Mutex } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { slowDown } from "./holders.ts";

/** Runs `main` as the process ann, whose messages take `oneWay` milliseconds. */
const asAnn = (sessionTimeout, oneWay, main) =>
  simulate({ runs: 1, servers: 1, faults: [], sessionTimeout, faultPeriod: 10 * sessionTimeout }, (world) => {
    const ann = world.process("ann", async ({ connect }) => main(world, await connect({ sessionTimeout }), connect));
    slowDown(world, "ann", { by: oneWay, lasts: 10 * sessionTimeout });
    return ann.done;
  });

test("lease: a lock that was waited for just under a sixth of the timeout is not lost", () =>
  asAnn(30_000, 100, async (world, zk, connect) => {
    const other = await connect();
    for (let wait = 4300; wait < 5000; wait += 50) {
      const first = await new Mutex(other, "/lock").acquire();
      setTimeout(() => void first.release(), wait);
      await new Mutex(zk, "/lock").run(() => world.sleep(7000));
    }
  }));

test("lease: a lock is kept with round trips of an eighth of the timeout, also if another lock's node is deleted", () =>
  asAnn(8000, 500, async (world, zk) => {
    const [kept, deleted] = await Promise.all(["/kept", "/deleted"].map((path) => new Mutex(zk, path).acquire()));
    await zk.delete(deleted.path);
    await world.sleep(16_000);
    expect(deleted.signal.reason.message).toContain("its node was deleted");
    expect(kept.held).toBe(true);
  }));

test.each([
  { ago: 0, waits: 4000 },
  { ago: 3000, waits: 1000 },
  { ago: 13_000, waits: 0 },
])("lease: $ago ms after a long pause, a free lock is granted in $waits ms", ({ ago, waits }) =>
  asAnn(12_000, 0, async (world, zk) => {
    const mutex = new Mutex(zk, "/lock");
    await mutex.run(() => {});
    world.pause("ann", 5000);
    await world.sleep(5000);
    await zk.exists("/");
    await world.sleep(ago);
    const askedAt = world.now;
    await mutex.acquire();
    expect(world.now - askedAt).toBeCloseTo(waits, -2);
  }),
);

test("lease: a pause during the handshake delays a lock as any other pause does", () =>
  simulate({ runs: 1, servers: 1, faults: [], sessionTimeout: 12_000 }, async (world) => {
    const ann = world.process("ann", async ({ connect }) => {
      const zk = await connect({ sessionTimeout: 12_000, connectTimeout: Infinity });
      const askedAt = world.now;
      await new Mutex(zk, "/lock").acquire();
      return world.now - askedAt;
    });
    slowDown(world, "ann", { by: 100, lasts: 1000 });
    await world.sleep(200);
    world.pause("ann", 11_000);
    expect(await ann.done).toBeGreaterThanOrEqual(4000);
  }));

test("lease: a slow reply to a ping counts as a silence, and delays a lock by less than five round trips", () =>
  asAnn(3000, 105, async (world, zk) => {
    await world.sleep(1215);
    expect(zk.silences).toBe(1);
    const askedAt = world.now;
    await new Mutex(zk, "/").acquire();
    expect(world.now - askedAt).toBeLessThan((2 + 5) * 210);
  }));
