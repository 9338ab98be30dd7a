import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Clock, STEADY_CLOCK } from "../../../../sim/world/host/clock.ts";

test("whenMonotonic() gives the first virtual time at which a drifting clock reaches a deadline", async () => {
  const drifts = fc.integer({ min: -500_000, max: 500_000 });
  await fc.assert(
    fc.property(drifts, fc.integer({ min: 1001, max: 10_000_000 }), (drift, deadline) => {
      const clock = new Clock({ ...STEADY_CLOCK, drift });
      const at = clock.whenMonotonic(deadline);
      expect(clock.monotonic(at)).toBeGreaterThanOrEqual(deadline);
      expect(clock.monotonic(at - 1)).toBeLessThan(deadline);
    }),
    { seed: 3, numRuns: 500 },
  );
});

test("a clock still advances, however many faults slow it down", () => {
  const clock = new Clock({ ...STEADY_CLOCK, monotonicOrigin: 0 });
  clock.drift(0, -600_000);
  clock.drift(0, -600_000);
  expect(clock.monotonic(10_000_000)).toBe(1000);
  clock.drift(10_000_000, 600_000);
  expect(clock.monotonic(20_000_000)).toBe(5000);
});

test("stepping the wall clock leaves the monotonic clock unchanged", () => {
  const clock = new Clock(STEADY_CLOCK);
  const before = [clock.monotonic(5_000_000), clock.wall(5_000_000)];
  clock.stepWall(-3_600_000);
  expect([clock.monotonic(5_000_000), clock.wall(5_000_000)]).toEqual([before[0], before[1]! - 3_600_000]);
});

test("a fast clock gains time in proportion to its drift", () => {
  const clock = new Clock({ ...STEADY_CLOCK, drift: 100, monotonicOrigin: 0 });
  expect(clock.monotonic(10_000_000_000)).toBe(10_001_000);
});
