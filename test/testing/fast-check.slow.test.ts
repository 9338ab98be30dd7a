/** The fast-check arbitraries: a failure shrinks to few and simple faults. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { ScheduledFault } from "../../sim/index.ts";
import { readScenario, writeScenario } from "../../sim/index.ts";
import { ONCE, replayOf, savedFailureOf } from "./failure.ts";
import { check } from "../support/run-details.ts";
import { simulate } from "../../testing/index.ts";
import { faults, forAll, scenarios, steps } from "../../testing/fast-check.ts";

test("a property over fault schedules shrinks to the one fault that breaks it", async () => {
  const schedules = faults({ clients: ["ann"], only: ["crash", "pause"] });
  const property = fc.asyncProperty(schedules, async (schedule) => {
    let runs = 0;
    await simulate({ runs: 1, faults: schedule }, (world) => {
      world.process("ann", async ({ sleep }) => {
        runs++;
        await sleep(3000);
      });
    });
    // A killed process is restarted, which breaks this.
    expect(runs).toBe(1);
  });
  const { failed, counterexample } = await check(property, { seed: 1, numRuns: 200 });
  expect(failed).toBe(true);
  const [schedule] = counterexample as [ScheduledFault[]];
  expect(schedule.length).toBeLessThanOrEqual(2);
  expect(schedule.map(({ fault }) => fault)).toContainEqual(expect.objectContaining({ kind: "crash", host: "ann" }));
});

test("a fast-check property can return simulate(), skip with fc.pre, and have faults that never trigger", async () => {
  const schedules = fc
    .nat(9)
    .map((n): ScheduledFault[] => [{ when: { at: 1000 + n }, fault: { kind: "stop", host: "server1" } }]);
  const property = fc.asyncProperty(fc.nat(9), schedules, async (n, schedule) => {
    await new Promise(setImmediate);
    return simulate({ runs: 1, faults: schedule }, (world) =>
      world.process("ann", () => fc.pre(n > 4), { restartAfter: 1 }),
    );
  });
  const { failed, numSkips } = await check(property, { seed: 5, numRuns: 5 });
  expect([failed, numSkips > 0]).toEqual([false, true]);
  await expect(forAll(ONCE, fc.nat(9), (_, n) => fc.pre(n > 7))).resolves.toMatchObject({ runs: 1 });
});

/** Fails, replays the saved run, and returns both violations. */
async function failTwice(test: (isReplay: boolean) => Promise<unknown>) {
  const first = await savedFailureOf(test(false));
  const second = await replayOf(first, () => test(true));
  return [first.violation.what, second.violation.what];
}

test("a saved run replays with its values, even after the generator has changed", async () => {
  const records = (isReplay: boolean) => fc.record({ n: isReplay ? fc.constant(0n) : fc.bigInt(0n, 1000n) });
  const failures = await failTwice((isReplay) =>
    forAll(
      { ...ONCE, runs: 9 },
      records(isReplay),
      (world, { n }) => n > 40n && world.reportViolation("small", `${n}`),
    ),
  );
  expect(failures).toEqual(["41", "41"]);
});

test("a saved run of simulate() replays with the values of its options", async () => {
  const failures = await failTwice((isReplay) =>
    simulate({ ...ONCE, values: [isReplay] }, (world, value) => world.reportViolation("p", `${value.pop()}`)),
  );
  expect(failures).toEqual(["false", "false"]);
});

test("a model-based test's mismatch fails despite restartAfter, and its commands shrink and replay", async () => {
  const add = fc.nat(20).map((n): fc.AsyncCommand<object, unknown> => ({
    check: () => true,
    async run() {
      await new Promise(setImmediate);
      if (n > 10) throw new Error(`mismatch at ${n}`);
    },
  }));
  const failures = await failTwice(() =>
    forAll({ ...ONCE, runs: 9 }, fc.commands([add]), (world, commands) => {
      world.process("ann", ({ run }) => run > 1 || fc.asyncModelRun(() => ({ model: {}, real: {} }), commands), {
        restartAfter: 1,
      });
    }),
  );
  expect(failures).toEqual(["Error: mismatch at 11", "Error: mismatch at 11"]);
});

test("a generated scenario respects the generator's options, and can be saved as a file", async () => {
  const small = scenarios({ clients: 2, servers: 5, ops: ["multi", "reconnect"], only: ["pause"], within: 450 });
  await fc.assert(
    fc.property(small, (one) => {
      expect(one).toMatchObject({ voters: 5, calmAt: 450, clients: { length: 2 } });
      const all = one.clients.flatMap((client) => client.steps);
      expect(all.filter(({ op, at }) => at >= 450 || (op !== "multi" && op !== "reconnect"))).toEqual([]);
      expect(one.faults.filter(({ fault }) => fault.kind !== "pause")).toEqual([]);
    }),
    { seed: 1 },
  );
  await fc.assert(
    fc.property(scenarios(), (one) => {
      expect(readScenario(writeScenario(one))).toEqual(one);
    }),
    { seed: 1 },
  );
});

test("the generator steps() refuses an unknown operation, and lists the valid ones", () => {
  expect(() => steps({ ops: ["crate" as "create"] })).toThrow('there is no operation "crate"; there are create, ');
});
