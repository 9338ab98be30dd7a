/** What a change of the members costs a partitioner, in the requests of all members. */
import { expect, test } from "vitest";
import { AHEAD } from "../../core/client/calls.ts";
import { simulate } from "../../testing/index.ts";
import { fullTest, sample } from "../support/size.ts";
import { REQUESTS } from "./cost.ts";
import { itemsOf, Team } from "./partitioner.ts";

const SESSION = 10_000;
const MEMBERS = 50;

/** Resolves with the moves and requests of each change. Heartbeats are sent with or without a change, and do not count. */
async function costs(items, target) {
  const results = {};
  const options = { runs: 1, faults: [], target, sessionTimeout: SESSION, faultPeriod: 300_000 };
  await simulate(options, async (world) => {
    const team = new Team(world, itemsOf(items), { sessionTimeout: SESSION });
    let requests = 0;
    const join = async (name) => {
      const zk = (await team.join(name)).sessions.newest;
      for (const method of [...REQUESTS, "addWatch", "removeWatches"]) {
        const call = zk[method].bind(zk);
        zk[method] = (...args) => ((requests += args[1]?.[AHEAD] ? 0 : 1), call(...args));
      }
    };
    const measure = async (name, change) => {
      requests = 0;
      results[name] = { moves: (await team.movesOf(change)).length, requests };
    };
    for (let index = 0; index < MEMBERS; index++) {
      await join(`m${index}`);
      // The first members plan in this order.
      if (index < 2) await world.until(() => world.tree("/shards/planner").size === index + 2);
    }
    await team.settled();
    const changes = { leave: () => team.leave("m20"), crash: () => team.crash("m30") };
    Object.assign(changes, { plannerLeave: () => team.leave("m0"), plannerCrash: () => team.crash("m1") });
    for (const [name, change] of Object.entries(changes)) {
      await measure(name, change);
      await team.movesOf(() => join(name));
    }
    await measure("join", () => join("new"));
    expect(team.errors).toEqual([]);
  });
  return results;
}

test.each(sample(["apache", "vivarium"]))(
  "with 1,000 items and 50 members, a change is cheap on %s",
  async (target) => {
    const { join, leave, crash, plannerLeave, plannerCrash } = await costs(1000, target);
    expect([join, leave, crash, plannerLeave, plannerCrash].map(({ moves }) => moves)).toEqual([19, 20, 20, 20, 20]);
    for (const { requests } of [join, leave, crash]) expect(requests).toBeLessThanOrEqual(200);
    for (const { requests } of [plannerLeave, plannerCrash]) expect(requests).toBeLessThanOrEqual(300);
  },
);

fullTest("ten times the items cost no more for each moved item", { timeout: 600_000 }, async () => {
  const [few, many] = [await costs(1000, "apache"), await costs(10_000, "apache")];
  for (const [change, { moves, requests }] of Object.entries(many)) {
    expect(moves, change).toBe(change === "join" ? 196 : 200);
    expect(requests / moves, change).toBeLessThanOrEqual(few[change].requests / few[change].moves);
  }
});
