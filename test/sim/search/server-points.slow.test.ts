import { expect, test } from "vitest";
import { clientAt } from "../../../scenarios/client-at.ts";
import type { FactListener, Simulator } from "../../../sim/index.ts";
import { readScenario, runScenario, scenario, writeScenario } from "../../../sim/index.ts";
import { faultNames } from "../../../sim/search/server-faults.ts";
import type { ServerPoint } from "../../../sim/search/server-points.ts";
import { ServerPoints } from "../../../sim/search/server-points.ts";
import { crashAt } from "../../../sim/faults/records.ts";

const SNAP = scenario({
  ensemble: { forceSnapshotSync: true },
  clients: [
    clientAt(
      "server3",
      [110, 130, 151].map((at) => ({ at, op: "create", path: `/n${at}` })),
    ),
  ],
  faults: [crashAt(100, "server1", { down: 50 })],
  calmAt: 200,
  phases: [],
});

function record(onPoint: (point: ServerPoint, world: Simulator) => void) {
  const attach = (world: Simulator) => void new ServerPoints(world, SNAP, faultNames(3), (one) => onPoint(one, world));
  return runScenario(SNAP, { attach });
}
const points: ServerPoint[] = [];
record((point) => void (point.at >= 100 && points.push(point)));
const lastOfEachKind = new Map(points.map((point) => [point.kind, point]));

test("fault injection points are grouped by the server's state and its protocol or disk step", () => {
  expect([...lastOfEachKind.keys()]).toEqual(
    expect.arrayContaining([
      "leader, sends SNAP",
      "leader, is sent write",
      "follower, sync of log",
      "learner after SNAP, rename of snapshot",
    ]),
  );
  expect(points.every(({ at }) => at < SNAP.calmAt)).toBe(true);
});

test("the trigger of a recorded injection point fires at the same time in a replay, also from a file", () => {
  for (const point of lastOfEachKind.values()) {
    const placed = { when: point.trigger(), fault: { kind: "stepWall", host: "server2", by: 0 } } as const;
    const derived = readScenario(writeScenario({ ...SNAP, faults: [...SNAP.faults, placed] }));
    let world: Simulator;
    let struckAt: number | undefined;
    const listener: FactListener = {
      fact() {},
      struck: ({ kind }) => void (kind === "stepWall" && (struckAt = Math.floor(world.now / 1000))),
    };
    runScenario(derived, { listeners: [listener], attach: (given) => void (world = given) });
    expect(struckAt, point.kind).toBe(point.at);
  }
});

test("a fault injected on the fly gives the same run as a replay that schedules it by its trigger", () => {
  const fault = { kind: "crash", host: "server1", power: "nothing", seed: 0, down: 5 } as const;
  for (const [, point] of [...lastOfEachKind].filter((_, i) => i % 5 === 0)) {
    const when = point.trigger();
    const isIt = (one: ServerPoint) => one.at === point.at && JSON.stringify(one.trigger()) === JSON.stringify(when);
    const { hash } = record((one, world) => void (isIt(one) && world.strikeAfterEvent(fault)));
    expect(runScenario({ ...SNAP, faults: [...SNAP.faults, { when, fault }] }).hash, point.kind).toBe(hash);
  }
});
