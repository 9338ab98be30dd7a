/** On a network that is healthy, though perhaps slow, nothing that is held is lost, and nothing free is waited for. */
import * as fc from "fast-check";
import { describe, test } from "vitest";
import { forAll } from "../../testing/fast-check.ts";
import { sized } from "../support/size.ts";
import { LOCKS, RECIPES, slowDown, startHolders } from "./holders.ts";

/** The most that the simulated servers and links add to a round trip, in milliseconds. */
const SERVICE_TIME = 20;

/** The round trips to a grant. A semaphore also takes a mutex, and a member also reads its group. */
const roundTripsMax = ({ recipe, hasParents }) =>
  (hasParents ? 4 : 9) * (["Semaphore", "GroupMember"].includes(recipe) ? 2 : 1);

const PARENTS = { Semaphore: ["/locks", "/leases"], GroupMember: ["/all"], RegisteredService: ["/all"] };

const FAULTS = {
  pause: (world, name, lasts) => world.pause(name, lasts),
  partition: (world, name, lasts) => world.partition([[name], world.servers], lasts),
  disconnect: (world, name) => world.disconnect(name),
  "leader crash": (world, _, lasts) => world.crash(world.leader, lasts),
  "leader pause": (world, _, lasts) => world.pause(world.leader, lasts),
};

/** From `min` to `max` milliseconds, with each order of magnitude well represented. */
const between = (min, max) =>
  fc.noBias(fc.oneof(...[16, 4, 1].map((part) => fc.integer({ min, max: Math.ceil(min + (max - min) / part) }))));

function plans(timeout, recipes, roundTrip) {
  const time = between(1, 2 * timeout);
  const script = fc.array(fc.record({ idle: time, hold: time }), { minLength: 2, maxLength: 6 });
  return fc.record({
    recipe: fc.constantFrom(...Object.keys(recipes)),
    scripts: fc.array(script, { minLength: 1, maxLength: 3 }),
    roundTrip,
    hasParents: fc.boolean(),
    jitters: fc.boolean(),
    fault: fc.option(fc.record({ kind: fc.constantFrom(...Object.keys(FAULTS)), after: time, lasts: time })),
  });
}

/** A fault excuses losses and waits from its start until a session timeout after its end. */
async function run(world, { timeout, tickTime }, plan, isHealthy) {
  const { recipe, scripts, roundTrip, hasParents, jitters, fault } = plan;
  await world.settle();
  if (hasParents) {
    await using zk = await world.connect();
    for (const below of ["", ...(PARENTS[recipe] ?? [])]) await zk.create(`/${recipe}${below}`);
  }
  let excusedUntil = isHealthy ? -Infinity : Infinity;
  // A ping whose reply is this late looks like a pause. The wait after it is under five such round trips.
  const waitMax = roundTripsMax(plan) * roundTrip + (roundTrip > timeout / 15 ? timeout / 3 : 0);
  const holders = startHolders(world, recipe, scripts, {
    sessionTimeout: timeout,
    daemon: !isHealthy,
    onGrant(name, freeSince) {
      // An abandoned session keeps its node. The leader hears of its last request up to half a tick late, and rounds
      // its expiry up to a tick.
      const waited = world.now - Math.max(freeSince, excusedUntil + 1.5 * tickTime);
      if (waited > waitMax) world.reportViolation("no needless wait", `${name}: ${waited} ms`);
    },
    onLoss(name, error) {
      if (world.now > excusedUntil) world.reportViolation("no needless loss", `${name}: ${error}`);
    },
  });
  const oneWay = Math.floor((roundTrip - SERVICE_TIME) / 2);
  const latency = jitters ? { by: 0, tail: oneWay } : { by: oneWay };
  for (const { name } of holders) slowDown(world, name, { ...latency, lasts: 100 * timeout });
  if (fault !== null) {
    await world.sleep(fault.after);
    excusedUntil = Math.max(excusedUntil, world.now + fault.lasts + timeout);
    FAULTS[fault.kind](world, holders[0].name, fault.lasts);
  }
  await (isHealthy ? Promise.all(holders.map(({ done }) => done)) : world.sleep(10 * timeout));
}

describe.each([
  [30_000, 2000],
  [2000, 500],
])("with a session timeout of %i ms and a tick of %i ms", { timeout: 600_000 }, (timeout, tickTime) => {
  const options = { sessionTimeout: timeout, config: { tickTime }, faults: [], faultPeriod: 100 * timeout };

  test("round trips up to an eighth of the timeout cause no loss and no wait, and neither does an old fault", () =>
    forAll(
      { ...options, runs: sized(20, 1000) },
      plans(timeout, RECIPES, between(SERVICE_TIME, timeout / 8)),
      (world, plan) => run(world, { timeout, tickTime }, plan, true),
    ));

  test("longer round trips keep mutual exclusion", () =>
    forAll({ ...options, runs: sized(4, 200) }, plans(timeout, LOCKS, between(timeout / 8, timeout)), (world, plan) =>
      run(world, { timeout, tickTime }, plan, false),
    ));
});
