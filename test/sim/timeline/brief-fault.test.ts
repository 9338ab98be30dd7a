import { expect, test } from "vitest";
import { formatBriefly } from "../../../sim/timeline/brief-fault.ts";

const slow = { kind: "slow", from: "a", to: "b", lasts: 9000 };

test.each([
  [{ kind: "pause", host: "a", lasts: 120_000 }, "a is paused for 120 s"],
  [{ kind: "pause", host: "a", lasts: 120_001 }, "a is paused for 120001 ms"],
  [{ kind: "pause", host: "20000 ms away", lasts: Infinity }, "20000 ms away is paused until healed"],
  [{ ...slow, by: 20_000, tail: 10_000 }, "latency from a to b rises by 20 to 30 s for 9000 ms"],
  [{ ...slow, by: 500, tail: 29_500 }, "latency from a to b rises by 500 to 30000 ms for 9000 ms"],
])("only a long time in whole seconds is shown in seconds: %j", (fault, text) => {
  expect(formatBriefly(fault)).toBe(text);
});
