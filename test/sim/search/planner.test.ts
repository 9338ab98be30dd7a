import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { addCoverage, formatCoverage } from "../../../sim/search/coverage.ts";
import type { FaultPoint } from "../../../sim/search/planner.ts";
import { Planner } from "../../../sim/search/planner.ts";

const point = (kind: string): FaultPoint => ({ kind, faults: ["crash", "pause"] });
const newPlanner = () => new Planner<string, FaultPoint>(new Prng(1));

const triesOf = (planner: ReturnType<typeof newPlanner>, kind: string) =>
  Array.from({ length: 900 }, () => planner.next()!.point.kind).filter((one) => one === kind).length;

test("the fault planner tries rare kinds of injection point as often as frequent ones, and prefers new ones", () => {
  const points = [...Array.from({ length: 1000 }, () => point("ping")), point("rename")];
  const [plain, informed] = [newPlanner(), newPlanner()];
  informed.markCommon("ping");
  for (const planner of [plain, informed]) planner.record("first", points);
  expect(Math.abs(triesOf(plain, "rename") - 450)).toBeLessThan(50);
  expect(Math.abs(triesOf(informed, "rename") - 800)).toBeLessThan(50);
});

test("the fault planner takes from a run with an added fault only the new kinds of injection point", () => {
  const planner = newPlanner();
  planner.record("first", [point("ping")]);
  planner.record("derived", [point("ping"), point("election")]);
  const chosen = Array.from({ length: 50 }, () => planner.next()!).map((one) => `${one.schedule}: ${one.point.kind}`);
  expect(new Set(chosen)).toEqual(new Set(["first: ping", "derived: election"]));
});

test("the fault planner injects nothing at a point where no fault is allowed", () => {
  const planner = newPlanner();
  planner.record("first", [{ kind: "ping", faults: [] }]);
  expect([planner.next(), planner.coverage]).toEqual([undefined, {}]);
});

test("coverage of injection points adds up, and lists the pairs of point and fault that were not tried", () => {
  const sum = addCoverage({ ping: { crash: 1, pause: 0 } }, { ping: { crash: 0, pause: 2 }, sync: { crash: 0 } });
  expect(formatCoverage(sum)).toEqual([
    "fault points: tried 2 of 3 pairs of a fault and a kind of point (2 kinds seen)",
    '  not tried: crash at "sync"',
  ]);
});
