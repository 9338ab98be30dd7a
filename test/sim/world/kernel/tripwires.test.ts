import { expect, test } from "vitest";
import { Simulator, TripwireError } from "../../../../sim/index.ts";
import { idle } from "../../../../core/own-actor.ts";
import { warningsOf } from "../../../support/warnings.ts";

function runOnce(handler: () => void): void {
  const world = new Simulator({ seed: 1 });
  world.addHost({ name: "server", boot: () => ({ ...idle, onStarted: handler }) }).start();
  world.run();
}

test.each([
  ["Date.now", () => Date.now()],
  ["new Date()", () => new Date()],
  ["Date()", () => Date()],
  ["Math.random", () => Math.random()],
  ["setTimeout", () => setTimeout(() => {}, 1)],
  ["setInterval", () => setInterval(() => {}, 1)],
  ["setImmediate", () => setImmediate(() => {})],
  ["queueMicrotask", () => queueMicrotask(() => {})],
  ["AbortSignal.timeout", () => AbortSignal.timeout(1)],
  ["Atomics.waitAsync", () => Atomics.waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 1)],
  ["performance.now", () => performance.now()],
] as [string, () => unknown][])("calling the real %s in a simulated server fails the run by name", (name, culprit) => {
  const run = (): void => runOnce(() => void culprit());
  expect(run).toThrow(TripwireError);
  expect(run).toThrow(`onStarted of server used ${name}:`);
});

test("a simulated server's use of the real clock is reported even if its code catches the error", () => {
  const run = (): void =>
    runOnce(() => {
      try {
        Math.random();
      } catch {
        // As a careless actor would.
      }
    });
  expect(run).toThrow("onStarted of server used Math.random");
});

test("a simulated server may use Date with explicit arguments, which does not read the real clock", () => {
  let seen = "";
  runOnce(() => void (seen = new Date(86_400_000).toISOString() + String(new Date(0) instanceof Date)));
  expect(seen).toBe("1970-01-02T00:00:00.000Ztrue");
});

/** By description, so that a trap in an accessor's place would show too. */
function ambient(): unknown[] {
  const owners = [globalThis, Date, Math, performance];
  return owners.flatMap((owner) =>
    Object.values(Object.getOwnPropertyDescriptors(owner)).map((one) => one.value as unknown),
  );
}

test("the guarded globals, such as Date, work outside simulated code, and are restored after a run", () => {
  const before = ambient();
  const world = new Simulator({ seed: 1 });
  world.addHost({ name: "server", boot: () => idle }).start();
  let between = 0;
  world.at(1, () => void (between = Date.now() + performance.now() + Math.random()));
  world.run();
  expect(between).toBeGreaterThan(0);
  expect(ambient().every((value, i) => Object.is(value, before[i]))).toBe(true);
  expect(() => runOnce(() => void Math.random())).toThrow();
  expect(ambient().every((value, i) => Object.is(value, before[i]))).toBe(true);
});

test("the advice for randomness names the seed of boot", () => {
  expect(() => runOnce(() => void Math.random())).toThrow("derive random numbers from the seed that boot receives");
});

test("boot and deadline() only get a warning, also in a start before the run", async () => {
  const before = ambient();
  const world = new Simulator({ seed: 1 });
  const warnings = await warningsOf(() => {
    const deadline = () => Date.now() + Infinity;
    world.addHost({ name: "a\n", boot: () => ({ ...idle, id: Math.random(), deadline }) }).start();
    world.run();
  });
  expect(warnings).toEqual([
    expect.stringMatching(/^boot of a\\u000a used Math.random, .* the seed that boot receives/),
    expect.stringMatching(/^deadline\(\) of a\\u000a used Date.now, .* in a handler, use cx.now/),
  ]);
  expect(world.host("a\n").running).toBe(true);
  expect(ambient().every((value, i) => Object.is(value, before[i]))).toBe(true);
});

test.each([
  ["Math.random", () => Math.random],
  ["performance.now", () => performance.now.bind(performance)],
  [
    "new Date()",
    (Kept = Date) =>
      () =>
        new Kept(),
  ],
] as [string, () => () => unknown][])("%s only warns if a boot before the run has stored it", async (name, store) => {
  const world = new Simulator({ seed: 1 });
  const warnings = await warningsOf(() => {
    world.addHost({ name: "a", boot: () => ({ ...idle, onStarted: calling(store()) }) }).start();
    world.run();
  });
  expect(warnings).toEqual([expect.stringContaining(`onStarted of a used ${name}, so`)]);
  expect(world.host("a").running).toBe(true);
});
const calling = (stored: () => unknown) => (): void => void stored();

test("code after a boot that has thrown is not taken for an actor's", async () => {
  const world = new Simulator({ seed: 1 });
  const host = world.addHost({ name: "a", boot: () => expect.fail("broken") });
  world.at(1, () => {
    expect(() => host.start()).toThrow("broken");
    performance.now();
  });
  expect(await warningsOf(() => world.run())).toEqual([]);
});
