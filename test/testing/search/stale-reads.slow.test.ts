/** The default search reaches stale reads, and an exhaustive one reaches the code that recovers from a fault. */
import { expect, test, vi } from "vitest";
import type { Environment, World } from "../../../testing/index.ts";
import { never, simulate } from "../../../testing/index.ts";
import { failureOf } from "../failure.ts";
import { ignore } from "../reported-bugs.ts";

const isLost = (error: { code?: string }) => error.code === "CONNECTIONLOSS" || Promise.reject(error);

/**
 * After a lost connection, ann looks for her node to see whether the create happened. With `hasMarker`, the create is in
 * one transaction with a node of a fixed name, so it cannot succeed twice.
 */
const tickets =
  (isThere: (zk: unknown, find: () => Promise<boolean>) => Promise<boolean>, hasMarker = false) =>
  async (world: World) => {
    await (await world.connect()).create("/tickets");
    const main = async ({ connect, sleep, run }: Environment) => {
      const zk = await connect();
      const ticket = [`/tickets/${run}-`, null, { mode: "ephemeral_sequential" }] as const;
      const createOnce = () =>
        zk
          .transaction()
          .create(`/drawn-${run}`)
          .create(...ticket)
          .commit()
          .catch(ignore("NODEEXISTS"));
      const create = () => (hasMarker ? createOnce() : zk.create(...ticket));
      const find = async () => (await zk.getChildren("/tickets")).some((name) => name.startsWith(`${run}-`));
      while ((await create().catch(isLost)) === true && !(await isThere(zk, find)));
      await sleep(300);
      await zk.close();
    };
    world.process("ann", main, { restartAfter: 100 });
    never(world, "two tickets", () => {
      const starts = [...world.tree("/tickets").keys()].map((path) => path.split("-")[0]);
      return new Set(starts).size < starts.length;
    });
  };
const afterSync = async (zk, find) => (await zk.sync("/"), find());

test.each([1, 1001, 2001])(
  "a read that misses the client's own uncommitted write is found from seed %i",
  async (seed) => {
    const { violation } = await failureOf(
      simulate(
        { seed, shrinkFor: 0 },
        tickets((_, find) => find()),
      ),
    );
    expect(violation.property).toBe("two tickets");
  },
);

test("the same read after sync passes only with Vivarium's guarantees, because Apache has late writes", async () => {
  await simulate({ target: "vivarium" }, tickets(afterSync));
  const { violation } = await failureOf(simulate({ shrinkFor: 0 }, tickets(afterSync)));
  expect(violation.property).toBe("two tickets");
});

test("with a marker, it passes with Apache's guarantees too", () => simulate({}, tickets(afterSync, true)));

/** Ann tells bob of her write by another channel than ZooKeeper, and bob reads it a little later. */
const handOver = (syncs: boolean) => (world: World) => {
  let isWritten = false;
  const write = async ({ connect, sleep }: Environment) => {
    const zk = await connect();
    await sleep(100);
    await zk.create("/job").catch((error) => error.code === "NODEEXISTS" || Promise.reject(error));
    isWritten = true;
  };
  const read = async ({ connect, sleep }: Environment) => {
    const zk = await connect();
    do await sleep(40);
    while (!isWritten);
    await sleep(20);
    if (syncs) await zk.sync("/");
    if (!(await zk.exists("/job"))) world.reportViolation("bob finds the job", "it is missing");
  };
  world.process("ann", write, { restartAfter: 100 });
  world.process("bob", read, { restartAfter: 100 });
};

test.each([1, 1001, 2001])("a read at a server that lags behind the writer's is found from seed %i", async (seed) => {
  const { violation } = await failureOf(simulate({ seed, shrinkFor: 0 }, handOver(false)));
  expect(violation.property).toBe("bob finds the job");
});

test("the same read after sync passes at a lagging server", () => simulate({ faults: ["slow"] }, handOver(true)));

test("exhaustive: a fault at a request that only the recovery makes is found, and the fix passes", async () => {
  const options = { exhaustive: true, shrinkFor: 0, faults: ["cut"] };
  const takesLossForNo = tickets(async (zk, find) => afterSync(zk, find).catch(() => false));
  expect((await failureOf(simulate(options, takesLossForNo))).violation.property).toBe("two tickets");
  const { faultPoints } = await simulate(options, tickets(afterSync));
  expect(faultPoints.untried).toEqual([]);
});

test("exhaustive: it names the requests that come only after more faults than it combines", async () => {
  vi.spyOn(console, "warn").mockReturnValue();
  const { warnings } = await simulate({ exhaustive: true, servers: 1, faults: ["cut"] }, (world) => {
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      for (const path of ["/a", "/b", "/c", "/d"]) if ((await zk.exists(path).catch(isLost)) !== true) break;
    });
  });
  expect(warnings).toEqual([expect.stringMatching(/did not strike "ann: exists \/d".* only after 3 faults/)]);
});

test("exhaustive: it also strikes the retry of a lost request", async () => {
  const run = simulate({ exhaustive: true, servers: 1, faults: ["cut"], shrinkFor: 0 }, (world) => {
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      await zk.exists("/").catch(() => zk.exists("/"));
    });
  });
  expect((await failureOf(run)).violation.what).toContain("CONNECTIONLOSS");
});
