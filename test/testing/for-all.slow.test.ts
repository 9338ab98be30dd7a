/** `forAll` shrinks and replays under fast-check's parameters, and with its stateful arbitraries. */
import * as fc from "fast-check";
import { afterEach, expect, test, vi } from "vitest";
import { forAll } from "../../testing/fast-check.ts";
import { failAndReplay, failureOf } from "./failure.ts";
import { QUICK, valuesOf, drawn } from "./for-all-setup.ts";

afterEach(() => {
  fc.resetConfigureGlobal();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test("parameters: examples come first, count as runs, shrink, and are all tried", async () => {
  expect(await drawn({ numRuns: 3, examples: [[-1], [-2]] })).toEqual([-1, -2, ...(await drawn({ runs: 1 }))]);
  expect(await drawn({ numRuns: 1, examples: [[-1], [-2]] })).toEqual([-1, -2]);
  const rare = (_: unknown, a: number, b: number) => a !== 777_777 || b < 5;
  const failure = await failureOf(forAll({ ...QUICK, examples: [[777_777, 900]] }, fc.nat(), fc.nat(), rare));
  expect([valuesOf(failure), failure.message]).toEqual(["[777777,5]", expect.stringContaining("Found in examples.0")]);
});

test("parameters: unbiased, maxSkipsPerRun and interruptAfterTimeLimit have their effects", async () => {
  const isExtreme = (n: unknown) => Number(n) < 100 || Number(n) > 2 ** 31 - 100;
  expect((await drawn({ runs: 40 })).some(isExtreme)).toBe(true);
  expect((await drawn({ runs: 40, unbiased: true })).some(isExtreme)).toBe(false);
  const skipping = forAll({ ...QUICK, runs: 3, maxSkipsPerRun: 1 }, fc.nat(), (_, n) => fc.pre(n % 50 === 7));
  await expect(skipping).rejects.toThrow("fc.pre rejected too many values");
  vi.spyOn(console, "log").mockImplementation(() => {});
  expect(await drawn({ numRuns: Infinity, interruptAfterTimeLimit: 1 })).not.toHaveLength(0);
  expect(await drawn({ numRuns: 2, interruptAfterTimeLimit: 60_000 })).toHaveLength(2);
});

test("arbitraries: fc.gen draws the same values in each repetition, shrinks and replays", async () => {
  const failure = await failAndReplay(() =>
    forAll({ servers: 1 }, fc.gen(), (world, g) =>
      world.process("ann", async ({ connect }) => {
        const size = g(fc.nat, 1000);
        await (await connect()).exists("/", { retry: true });
        expect(size < 10 || g(fc.nat, 1000) < 20).toBe(true);
      }),
    ),
  );
  expect(valuesOf(failure)).toBe("[10,20]");
});

test("arbitraries: fc.context has the lines of the reported run alone", async () => {
  const failure = await failAndReplay(() =>
    forAll({ servers: 1 }, fc.nat(), fc.context(), (_, n, context) => {
      context.log(`got ${n} after ${context.size()} lines`);
      return n < 5;
    }),
  );
  expect(valuesOf(failure)).toBe('[5,{"logs":["got 5 after 0 lines"]}]');
});

test("shrinking: a report says when it stopped, and shrinkFor lets it reach fast-check's result", async () => {
  const lists = fc.array(fc.integer(), { maxLength: 30, size: "max" });
  const holds = (_: unknown, list: number[]) => list.filter((n) => n > 1000).length < 3;
  const stopped = await failureOf(forAll({ ...QUICK, shrinkFor: 0 }, lists, holds));
  expect(stopped.message).toMatch(/Shrinking stopped .* the values may not be the smallest.* the option shrinkFor/);
  const finished = await failureOf(forAll({ ...QUICK, shrinkFor: Infinity }, lists, holds));
  expect([valuesOf(finished), finished.message.includes("Shrinking stopped")]).toEqual(["[1001,1001,1001]", false]);
});

test("shrinking: a replay repeats as many steps as the report took, for values that cannot be saved", async () => {
  const lists = fc.array(fc.integer(), { maxLength: 30, size: "max" }).map((list) => () => list);
  let shrinkFor = Infinity;
  await failAndReplay(async () => {
    const options = { ...QUICK, shrinkFor };
    shrinkFor = 0;
    await forAll(options, lists, async (world, list) => {
      await world.sleep(list().reduce((sum, n) => sum + Math.abs(n % 10), 0));
      return list().filter((n) => n > 1000).length < 3;
    });
  });
});

test("arbitraries: the fields beside a stateful value survive in a tuple, a record and a mapped value", async () => {
  const logged = fc.record({ context: fc.context(), n: fc.nat() });
  const failure = await failAndReplay(() =>
    forAll(QUICK, logged, (_, { context, n }) => (context.log(`${context.size()}`), n < 10)),
  );
  expect(valuesOf(failure)).toContain('"context":{"logs":["0"]},"n":10');
  expect(valuesOf(await failureOf(forAll(QUICK, fc.context(), fc.nat(), (_, __, n) => n < 10)))).toMatch(/,10]$/);
  const mapped = fc.tuple(fc.context(), fc.nat()).map(([, n]) => new URL(`http://host/${n}`));
  expect(valuesOf(await failureOf(forAll(QUICK, mapped, (_, url) => url.pathname.length < 3)))).toContain("/10");
});
