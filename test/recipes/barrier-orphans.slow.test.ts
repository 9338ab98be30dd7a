/** What docs/client/recipes.md says about the `ready` node of a barrier whose members have died. */
import { expect, test } from "vitest";
import { DoubleBarrier } from "../../recipes/index.ts";
import type { Environment, World } from "../../testing/index.ts";
import { eventually, noOrphans, simulate } from "../../testing/index.ts";
import { messageOf, ONCE } from "../testing/failure.ts";

function meet(ending: "leave" | "close" | "crash", check: (world: World) => void): Promise<unknown> {
  return simulate(ONCE, (world) => {
    check(world);
    const member = (name: string) => async (its: Environment) => {
      const zk = await its.connect({ sessionTimeout: 1000 });
      const barrier = new DoubleBarrier(zk, "/barrier", 2);
      await barrier.enter();
      await its.sleep(100);
      if (ending === "crash") world.crash(name, Infinity);
      await its.sleep(100);
      if (ending === "leave") await barrier.leave();
      await zk.close();
    };
    for (const name of ["ann", "bob"]) world.process(name, member(name));
  });
}

function noNodeIsLeft(world: World): void {
  noOrphans(world, "/barrier");
}

function noMemberIsLeft(world: World): void {
  const mayStay = ["/barrier", "/barrier/ready"];
  eventually(world, "no member is left", () =>
    [...world.tree("/barrier").keys()].every((path) => mayStay.includes(path)),
  );
}

test("noOrphans passes if all members leave", () => meet("leave", noNodeIsLeft));

test.each(["close", "crash"] as const)("after a %s, noOrphans reports ready, and no member is left", async (ending) => {
  expect(await messageOf(meet(ending, noNodeIsLeft))).toMatch(/^no orphans below \/barrier: \/barrier\/ready is still/);
  await meet(ending, noMemberIsLeft);
});
