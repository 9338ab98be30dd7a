/** The servers that the proxy picks for a run with a lag. */
import { expect, test } from "vitest";
import { leastUsedPicker } from "../../../real/chaos/spread.ts";

function serversOf(sessions, seed) {
  const [pick, inUse] = [leastUsedPicker(seed), []];
  while (inUse.length < sessions) inUse.push(pick(["a", "b"], inUse));
  return inUse;
}

test.each([0, 1, 2, Number.MAX_SAFE_INTEGER])("two sessions are apart with the seed %i", (seed) => {
  expect(new Set(serversOf(2, seed)).size).toBe(2);
});

test("any two of four sessions are apart with an even or an odd seed", () => {
  const [even, odd] = [serversOf(4, 8), serversOf(4, 5)];
  expect(new Set(even.map((server, i) => server + odd[i])).size).toBe(4);
});
