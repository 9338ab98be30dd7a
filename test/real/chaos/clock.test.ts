import { expect, test } from "vitest";
import { RunClock } from "../../../real/chaos/clock.ts";
import { DEFAULTS } from "../../../real/chaos/schedule.ts";
import type { ControlFault } from "../../../real/control/records.ts";

const pause = (lasts: number): ControlFault => ({ kind: "pause", host: "client1", lasts });
const newClock = (...faults: ControlFault[]) =>
  new RunClock({ ...DEFAULTS, timeout: 6, faults: faults.map((fault) => ({ when: { at: 0 }, fault })) }, 0);

test.each<[string, ControlFault[], number]>([
  ["a pause and 2 s of recovery do not count", [pause(3000)], 5000],
  ["the time under overlapping faults is subtracted once", [pause(3000), pause(1000)], 5000],
  ["the time under a fault that never ends counts toward the timeout", [pause(Infinity)], 0],
  ["a heal ends a fault", [pause(50_000), { kind: "heal" }], 2000],
  ["a scheduled fault may be far longer than the timeout", [pause(90_000)], 92_000],
])("time under faults and a chaos run's timeout: %s", (_name, faults, underFaults) => {
  const clock = newClock(...faults);
  for (const fault of faults) clock.struck(fault, 1000);
  clock.advance(100_000, false);
  expect([clock.underFaults, clock.elapsed]).toEqual([underFaults, 100_000 - underFaults]);
});

test("a chaos run's timeout clock stops while a session is kept disconnected to expire it", () => {
  const clock = newClock();
  for (let now = 0; now <= 20_000; now += 5) clock.advance(now, now <= 10_000);
  expect(clock.elapsed).toBe(8000);
});

test("a command that keeps requesting faults through the control API still times out", () => {
  const clock = newClock();
  for (let now = 0; now <= 70_000; now += 1000) clock.struck(pause(1000), now);
  expect(clock.elapsed).toBe(10_000);
});

test("the time that a command has been silent excludes the time under faults", () => {
  const clock = newClock();
  clock.struck(pause(1000), 100);
  clock.advance(3500, false);
  clock.active();
  clock.advance(3600, false);
  expect([clock.longestSilence, clock.silence]).toEqual([500, 100]);
});
