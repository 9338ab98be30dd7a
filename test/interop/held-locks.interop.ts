/** Locks and leadership on three real servers, in real time. */
import { expect, test, vi } from "vitest";
import { simulate } from "../../testing/index.ts";
import { LOCKS, slowDown, startHolders } from "../recipes/holders.ts";
import { sample, sized } from "../support/size.ts";
import { apacheRelease } from "./support/servers.ts";

vi.stubEnv("VIVARIUM_APACHE", apacheRelease());

const sessionTimeout = 10_000;
const LASTS = sized(4000, 300_000);

/** Times of up to two session timeouts, most of them short. */
function* script(world, random) {
  const end = world.now + LASTS;
  const time = () => Math.ceil(random() ** 3 * Math.min(2 * sessionTimeout, LASTS / 2));
  while (world.now < end) yield { idle: time(), hold: time() };
}

test.each(sample(["vivarium", "apache"]))(
  "%s: without faults, no lock is lost in random waits and holds",
  async (real) => {
    const options = { real, runs: 1, sessionTimeout, config: { tickTime: 1000 }, faults: [], faultPeriod: 2 * LASTS };
    const losses = [];
    let grants = 0;
    await simulate(options, async (world) => {
      await world.settle();
      for (const recipe of Object.keys(LOCKS)) {
        const scripts = [0, 1, 2].map((i) => script(world, world.random(recipe + i)));
        const [distant] = startHolders(world, recipe, scripts, {
          sessionTimeout,
          onGrant: () => grants++,
          onLoss: (name, error) => losses.push(`${name} at ${world.now} ms: ${error}`),
        });
        slowDown(world, distant.name, { by: 150, lasts: LASTS });
      }
    });
    console.log(`${real}: ${grants} grants, ${losses.length} lost`);
    expect(losses).toEqual([]);
    expect(grants).toBeGreaterThanOrEqual(sized(15, 150));
  },
  LASTS + 240_000,
);
