import assert from "node:assert/strict";
import { expect, test } from "vitest";
import { Mutex } from "../../../recipes/index.ts";
import { simulate } from "../../../testing/index.ts";
import { failAndReplay, muteConsole } from "../failure.ts";

muteConsole("warn", "log");

/** An id is a time and a counter within that millisecond. `timeAfter` gets the time of the previous id. */
const generator = (timeAfter) => (world) => {
  const main = async ({ connect, sleep, random }) => {
    const zk = await connect();
    const ids = new Set();
    for (let i = 0, last = 0, counter = 0; i < 8; i++) {
      const time = timeAfter(last);
      [counter, last] = [time === last ? counter + 1 : 0, time];
      assert.equal(ids.add(`${time}-${counter}`).size, i + 1);
      await sleep(10 + Math.floor(random() * 90));
    }
    await zk.close();
  };
  world.process("ann", main, { restartAfter: 100 });
};

test.each([1, 1000, 2000])("the search from seed %i finds ids that repeat after a step of the clock", async (seed) => {
  const { message } = await failAndReplay(() =>
    simulate(
      { seed, runs: 20 },
      generator(() => Date.now()),
    ),
  );
  expect(message).toContain("ann's wall clock is set back");
});

test.each([
  ["keeps its last time", (last) => Math.max(last, Date.now())],
  [
    "waits in a loop",
    (last) => {
      while (Date.now() < last);
      return Date.now();
    },
  ],
  [
    "refuses to go on",
    (last) => {
      if (Date.now() < last) throw new Error("the clock went back");
      return Date.now();
    },
  ],
])("a generator that %s passes", async (_, timeAfter) => {
  const { warnings, faultsByKind } = await simulate({ runs: 20, strict: true }, generator(timeAfter));
  expect(warnings).toEqual([]);
  expect(faultsByKind["stepWall"]).toBeGreaterThan(0);
});

test("no step strikes if faults leaves out its kind", async () => {
  const { faultsByKind } = await simulate(
    { runs: 20, faults: ["cut"] },
    generator(() => Date.now()),
  );
  expect(Object.keys(faultsByKind)).toEqual(["cut"]);
});

test("the readings of a recipe cause no step", async () => {
  const stepsWith = async (read) => {
    const main = async ({ connect, sleep }) => {
      const zk = await connect();
      for (let i = 0; i < 3; i++) await new Mutex(zk, "/lock").run(() => sleep(20).then(read));
      await zk.close();
    };
    const { faults } = await simulate(
      { runs: 20, faults: ["stepWall"] },
      (world) => void world.process("ann", main, { restartAfter: 1 }),
    );
    return faults;
  };
  expect(await stepsWith(() => new Date())).toBe((await stepsWith(() => {})) + 1);
});
