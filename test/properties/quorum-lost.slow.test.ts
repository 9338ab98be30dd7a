import { expect, test } from "vitest";
import { settledEnsemble } from "../support/simulated.ts";

const HOUR = 3_600_000;

test("a quorum that returns after an hour elects a leader in seconds, and does not spin meanwhile (L1)", () => {
  for (const servers of [3, 5]) {
    const ensemble = settledEnsemble({ seed: servers, servers });
    const lost = ensemble.voters.slice(-Math.ceil(servers / 2));
    for (const name of lost) ensemble.crash(name);
    const left = ensemble.names.filter((name) => !lost.includes(name));
    const since = ensemble.world.now / 1000;
    ensemble.world.run({ until: since + HOUR });
    expect(ensemble.serving()).toEqual([]);
    const before = ensemble.world.events;
    ensemble.world.run({ until: since + HOUR + 60_000 });
    // The failing elections must have backed off.
    expect(ensemble.world.events - before).toBeLessThan(60_000 / 10);
    ensemble.start(...lost);
    expect(ensemble.settle(10_000)).toBe(true);
    expect(left.every((name) => ensemble.serving().includes(name))).toBe(true);
  }
});
