/** `torture` gives only Apache's guarantees by default, and a failure says whether it needs them. */
import { expect, test } from "vitest";
import { MODES, timelineOfSeed, torture, VIVARIUM } from "../../torture/index.ts";

const numbered = (wanted: number) => MODES.find(({ number }) => number === wanted)!;
const ONE = { first: 1, count: 1 };

test("a stale sync fails by default, in the timeline too, and passes with Vivarium's guarantees", async () => {
  const mode = numbered(19);
  const naive = mode.naive(VIVARIUM);
  expect(await timelineOfSeed(mode, naive, 1)).toContain('ann read "old"');
  expect(await timelineOfSeed(mode, naive, 1, { target: "vivarium" })).not.toContain('ann read "old"');
  expect(await torture(mode, naive, { ...ONE, target: "vivarium" })).toBe(undefined);
});

test("a failure does not need Apache merely because the other target changes the timing of its seed", async () => {
  const mode = numbered(3);
  const run = (first: number, target?: "vivarium") => torture(mode, mode.naive(VIVARIUM), { first, count: 1, target });
  for (let seed = 1; seed <= 100; seed++) {
    const failure = await run(seed);
    if (failure !== undefined && (await run(seed, "vivarium")) === undefined)
      return expect(failure.needsApache).toBe(undefined);
  }
  expect.unreachable("no seed fails only with Apache's guarantees");
});

test("an unknown target is refused", () =>
  expect(torture(numbered(1), () => {}, { ...ONE, target: "java" })).rejects.toThrow(
    'expected "apache" or "vivarium"',
  ));
