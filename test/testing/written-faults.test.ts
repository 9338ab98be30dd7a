import { expect, test } from "vitest";
import { simulate } from "../../testing/index.ts";
import { muteConsole } from "./failure.ts";

muteConsole("warn");

const pause = (lasts) => ({ kind: "pause", host: "server1", lasts });
function run(faults, inject = (_world) => {}) {
  return simulate({ runs: 1, faults }, (world) => {
    inject(world);
    return world.sleep(50);
  });
}
const WAYS = {
  "the option faults": (fault) => run([{ when: { at: 5 }, fault }]),
  "world.strike": (fault) => run([], (world) => world.strike(fault)),
  "world.arm": (fault) => run([], (world) => world.arm({ at: 5 }, fault)),
};

test.each(Object.entries(WAYS))('%s takes "forever" for Infinity', async (_, runWith) => {
  const { hash } = await runWith(pause("forever"));
  expect(hash).toBe((await runWith(pause(Infinity))).hash);
  expect(hash).not.toBe((await runWith(pause(1))).hash);
});
