/** `eventually` does not accept a state that a daemon is about to change. */
import { expect, test } from "vitest";
import { eventually, simulate } from "../../../testing/index.ts";
import { messageOf, ONCE } from "../failure.ts";

/** `isGood` tells the state from the time since the healing. */
const run = (isGood, options, daemon = true) =>
  simulate({ ...ONCE, servers: 1, faultPeriod: 500 }, (world) => {
    let healedAt;
    world.process("ann", ({ sleep }) => sleep(600), { daemon });
    eventually(world, "it is good", () => isGood(world.now - (healedAt ??= world.now)), options);
  });
const spoiled = (since) => since < 700;

test("a state that is spoiled 0.7 s after the healing fails", async () => {
  expect(await messageOf(run(spoiled))).toMatch(/^it is good: .*after it had held once/);
  expect(await messageOf(run(spoiled, 0))).toMatch(/^it is good/);
});

test("a state that comes and goes passes, as an empty queue with a live producer does", () =>
  run((since) => since % 1700 < 300));

test("an explicit staysFor replaces the second check, and a test without daemons has none", async () => {
  await run(spoiled, { staysFor: 0 });
  await run(spoiled, { staysFor: 500 });
  await run(spoiled, undefined, false);
});
