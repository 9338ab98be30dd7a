/** Violations of properties that a checker could easily miss. */
import { expect, test } from "vitest";
import { isZooKeeperError } from "../../core/client/index.ts";
import { register } from "../../check/index.ts";
import { Mutex } from "../../recipes/index.ts";
import type { ScheduledFault } from "../../sim/index.ts";
import type { Environment, World } from "../../testing/index.ts";
import { always, eventually, exclusive, linearizable, noOrphans, simulate } from "../../testing/index.ts";
import { fullTest } from "../support/size.ts";

function once(body: (world: World) => unknown): Promise<unknown> {
  return simulate({ runs: 1, faults: [] }, body);
}

test("exclusive(): two idle lock holders that overlap are reported when one leaves", async () => {
  const run = once((world) => {
    const lock = exclusive(world, "the lock");
    world.process("ann", ({ sleep }) => lock.run(() => sleep(3000)));
    world.process("bob", async ({ sleep }) => {
      await sleep(500);
      await lock.run(() => sleep(1500));
    });
    // bob enters while ann is paused.
    world.arm({ at: world.now + 100 }, { kind: "pause", host: "ann", lasts: 1000 });
  });
  await expect(run).rejects.toThrow("one at a time: the lock");
});

test("exclusive(): a custom fits() rule can allow several readers, but no reader with a writer", async () => {
  const shelf = (kinds: readonly string[]) => (world: World) => {
    const fits = (inside: readonly string[]): boolean => inside.length < 2 || !inside.includes("writer");
    const room = exclusive(world, "a writer is alone", { fits });
    kinds.forEach((kind, i) => world.process(`p${i}`, ({ sleep }) => room.run(() => sleep(500), kind)));
  };
  await once(shelf(["reader", "reader", "reader"]));
  await expect(once(shelf(["reader", "reader", "writer"]))).rejects.toThrow(
    /a writer is alone: p0 \(reader, since \d+ ms\), p1 .* and p2 \(writer, since \d+ ms\) are all in/,
  );
});

test("eventually(): a short time limit is not extended by another check's longer one", async () => {
  const run = once((world) => {
    world.process("ann", ({ sleep }) => sleep(10));
    const { now } = world;
    eventually(world, "slow", () => world.now > now + 4000, 5000);
    eventually(world, "fast", () => world.now > now + 3000, 100);
  });
  await expect(run).rejects.toThrow("fast");
});

test("exclusive(): a lock holder that leaves right after its pause ends is not reported", async () => {
  const faults = ["ann", "bob"].map((host): ScheduledFault => {
    return { when: { at: 500 }, fault: { kind: "pause", host, lasts: 2000 } };
  });
  for (const fault of faults) {
    await simulate({ runs: 20, faults: [fault] }, (world) => {
      const lock = exclusive(world, "the lock");
      const hold = async ({ connect, sleep }: Environment): Promise<void> => {
        const zk = await connect({ sessionTimeout: 1000 });
        await new Mutex(zk, "/lock").run(({ signal }) =>
          lock.run(async () => {
            for (let i = 0; i < 40 && !signal.aborted; i++) await sleep(50);
          }),
        );
        await zk.close();
      };
      for (const name of ["ann", "bob"]) world.process(name, hold, { restartAfter: 100 });
    });
  }
});

function isThere(error: unknown): boolean {
  if (isZooKeeperError(error, "NODEEXISTS")) return true;
  throw error;
}

test("exclusive() catches a leader that ignores session expiry, within the default number of runs", async () => {
  const run = simulate({ shrinkFor: 0 }, (world) => {
    const office = exclusive(world, "the office");
    const stand = async ({ connect, sleep }: Environment): Promise<void> => {
      const zk = await connect();
      const mine = await zk.create("/candidate-", null, { mode: "ephemeral_sequential" });
      const first = async (): Promise<string | undefined> => (await zk.getChildren("/")).toSorted()[0];
      while (`/${await first()}` !== mine) await sleep(50);
      await office.run(() => sleep(3000));
      await zk.close();
    };
    for (const name of ["ann", "bob", "cyd"]) world.process(name, stand, { restartAfter: 100 });
  });
  await expect(run).rejects.toThrow("one at a time: the office");
});

test("exclusive() catches a lock holder paused past its session timeout, even in a short section", async () => {
  const run = simulate({ shrinkFor: 0 }, (world) => {
    const lock = exclusive(world, "the lock");
    const take = async ({ connect, sleep }: Environment): Promise<void> => {
      const zk = await connect({ sessionTimeout: 1000 });
      const isTaken = (): Promise<boolean> =>
        zk.create("/lock", null, { mode: "ephemeral" }).then(() => false, isThere);
      while (await isTaken()) await sleep(50);
      await lock.run(() => sleep(500));
      await zk.close();
    };
    for (const name of ["ann", "bob"]) world.process(name, take, { restartAfter: 100 });
  });
  await expect(run).rejects.toThrow("one at a time: the lock");
});

fullTest("linearizable(): a history that is too large to decide fails the test", async () => {
  const run = once((world) => {
    const ask = linearizable(world, "one register", register);
    for (let i = 0; i < 30; i++) {
      world.process(`writer${i}`, ({ sleep }) => ask({ f: "write", value: i }, () => sleep(1000).then(() => null)));
      world.process(`reader${i}`, async ({ sleep }) => {
        await sleep(1 + i);
        await ask({ f: "read" }, () => sleep(900).then(() => (i * 7) % 30));
      });
    }
    world.process("last", async ({ sleep }) => {
      await sleep(3000);
      await ask({ f: "read" }, () => Promise.resolve(99));
    });
  });
  await expect(run).rejects.toThrow("one register");
});

test("linearizable(): a read called at the instant when a write returns must see that write", async () => {
  const run = once((world) => {
    const ask = linearizable(world, "one register", register);
    world.process("ann", async ({ sleep }) => {
      await ask({ f: "write", value: 1 }, () => sleep(10).then(() => null));
      await ask({ f: "read" }, () => sleep(10).then(() => null));
    });
  });
  // The times are those of the timeline.
  await expect(run).rejects.toThrow(
    /^one register: .*\n {2}process ann: read → null \(called at 0\.01\d*, answered at 0\.02/,
  );
});

test("a condition that throws fails always() at once, and eventually() only at its time limit", async () => {
  const isSet = (world: World): boolean => world.tree().get("/config")!.data === "x";
  const asks = (ask: typeof always): Promise<unknown> =>
    once((world) => {
      ask(world, "it is set", () => isSet(world));
      world.process("ann", ({ sleep }) => sleep(10));
    });
  await expect(asks(always)).rejects.toThrow(/^it is set: TypeError: Cannot read.*\n\n[^]*VIVARIUM_REPLAY=/);
  await expect(asks(eventually)).rejects.toThrow(/^it is set: TypeError: Cannot read.* 10000 ms after/);
  await once((world) => {
    eventually(world, "it is set", () => isSet(world));
    world.process("ann", async ({ connect }) => void (await (await connect()).create("/config", "x")));
  });
});

test("always() and until() refuse an async condition, whose promise would count as true", async () => {
  const holds = (() => Promise.resolve(false)) as unknown as () => boolean;
  const asks: readonly ((world: World) => unknown)[] = [
    (world) => always(world, "it holds", holds),
    (world) => world.until(holds),
  ];
  for (const ask of asks) await expect(once(ask)).rejects.toThrow("a condition must be synchronous");
  // A final check awaits it.
  await expect(once((world) => eventually(world, "it holds", holds, 100))).rejects.toThrow("last returned false");
});

test("noOrphans() refuses an invalid path instead of passing", async () => {
  const run = once(async (world) => {
    noOrphans(world, "/locks/", 100);
    const zk = await world.connect();
    await zk.create("/locks");
    await zk.create("/locks/left");
  });
  await expect(run).rejects.toThrow("a path does not end with /");
});
