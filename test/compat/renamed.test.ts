/** Deprecated options and members still do what they did; surface.test.ts only checks that names exist. */
import { expect, test } from "vitest";
import { simulate } from "../../testing/index.ts";
import type { World } from "../../testing/index.ts";

test("troubleFor is faultPeriod", async () => {
  const body = (world: World): unknown => world.process("ann", ({ connect }) => connect(), { daemon: true });
  const hashWith = async (options: object): Promise<number> =>
    (await simulate({ runs: 1, faults: [], ...options }, body)).hash;
  const old = await hashWith({ troubleFor: 700 });
  expect(old).toBe(await hashWith({ faultPeriod: 700 }));
  expect(old).not.toBe(await hashWith({}));
});

test("world.blame reports a violation", async () => {
  const run = simulate({ runs: 1, faults: [] }, ({ blame }) => blame("mine", "it broke"));
  await expect(run).rejects.toMatchObject({ violation: { property: "mine", what: "it broke" } });
});
