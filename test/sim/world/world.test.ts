import { expect, test } from "vitest";
import { idle } from "../../../core/index.ts";
import { Ensemble, Simulator } from "../../../sim/index.ts";
import { FAST_DISK } from "../../../sim/world/disk/disk.ts";
import { STEADY_CLOCK } from "../../../sim/world/host/clock.ts";

/** Two starts of a host, each with its `now`, and the clocks at its deadline 100 ms later. */
function startsOf(options, hostOptions = {}) {
  const faults = [{ when: { at: 500 }, fault: { kind: "crash", host: "a", down: 10 } }];
  const world = new Simulator({ seed: 1, faults, ...options });
  const starts = [];
  function boot() {
    let origin = Infinity;
    return {
      ...idle,
      onStarted: (cx) => (origin = cx.now),
      onDeadline(cx) {
        starts.push({ origin, firedAt: world.now, wall: cx.wall });
        origin = Infinity;
      },
      deadline: () => origin + 100,
    };
  }
  world.addHost({ name: "a", boot, ...hostOptions }).start();
  world.run();
  return starts;
}
const originsOf = (...args) => startsOf(...args).map(({ origin }) => origin);

test("without clockSeed, or with a clock of its own, a host's now goes on across a restart", () => {
  expect(originsOf({})).toEqual([1000, 1510]);
  expect(originsOf({ clockSeed: 1 }, { clock: { ...STEADY_CLOCK, monotonicOrigin: 7 } })).toEqual([7, 517]);
});

test("clockSeed alone decides the origins, and moves neither a deadline nor the wall clock", () => {
  expect(originsOf({ clockSeed: 1, seed: 2 })).toEqual(originsOf({ clockSeed: 1 }));
  expect(originsOf({ clockSeed: 2 })).not.toEqual(originsOf({ clockSeed: 1 }));
  const timesOf = (options) => startsOf(options).map(({ firedAt, wall }) => [firedAt, wall]);
  for (let clockSeed = 0; clockSeed < 20; clockSeed++) expect(timesOf({ clockSeed })).toEqual(timesOf({}));
});

test("clockSeed must be an integer", () => {
  expect(() => new Simulator({ seed: 1, clockSeed: 0.5 })).toThrow("clockSeed must be a safe integer, not 0.5");
});

const SLOW_DISK = { ...FAST_DISK, sync: [9000, 9000] };

function isSyncSlow(world, options = {}): boolean {
  const onStarted = (cx) => {
    cx.append("data/a", Uint8Array.of(1));
    cx.sync("data/a");
  };
  world.addHost({ name: "a", boot: () => ({ ...idle, onStarted }), ...options }).start();
  world.run();
  return world.now > 9000;
}

test("a simulator's disk is the default of its hosts, and an ensemble's is only that of its servers", () => {
  expect(isSyncSlow(new Simulator({ seed: 1, disk: SLOW_DISK }))).toBe(true);
  expect(isSyncSlow(new Simulator({ seed: 1, disk: SLOW_DISK }), { disk: FAST_DISK })).toBe(false);
  expect(isSyncSlow(new Ensemble({ seed: 1, servers: 1, boot: () => idle, disk: SLOW_DISK }).world)).toBe(false);
});
