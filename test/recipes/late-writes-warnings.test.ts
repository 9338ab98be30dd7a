import { expect, test } from "vitest";
import { Mutex } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";

test.each(["a release", "an abort"])("the watch for a late node causes no warning of the kit after %s", async (end) => {
  const { warnings } = await simulate({ runs: 1, faults: [] }, async (world) => {
    await world.process("ann", async ({ connect, sleep }) => {
      const zk = await connect({ hosts: "server1" });
      await zk.create("/lock");
      const abort = new AbortController();
      world.strike({ kind: "block", from: "ann", to: "server1", lasts: 40 });
      const ended = Promise.allSettled([new Mutex(zk, "/lock").run(() => {}, { signal: abort.signal })]);
      await sleep(20);
      if (end === "an abort") abort.abort();
      world.cut("ann", "server1");
      await ended;
      await sleep(1000);
    }).done;
    expect(world.watches("ann")).toMatchObject([{ path: "/lock" }]);
  });
  expect(warnings).toEqual([]);
});
