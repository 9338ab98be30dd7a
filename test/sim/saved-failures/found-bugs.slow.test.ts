/** Every saved failure has a tie, and passes with today's code. saved-failures.slow.test.ts runs it with its bug. */
import { readdirSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { Snapshots } from "../../../core/server/snapshots.ts";
import { Lineage } from "../../../core/storage/member/lineage-file.ts";
import { PeriodicSnapshots } from "../../../sim/checkers/periodic-snapshots.ts";
import { drawDense } from "../../../sim/explore/draw-dense.ts";
import { faultAt } from "../../../sim/faults/records.ts";
import { readScenario, runScenario, timelineOf } from "../../../sim/index.ts";
import { around, returning } from "../../support/planted-bugs.ts";
import { FALSE_ALARMS } from "./false-alarms.ts";
import { FOUND_BUGS } from "./found-bugs.ts";
import { expectToPass, textOf } from "./saved-failures.ts";

test("every saved failure has exactly one tie", () => {
  const files = readdirSync(import.meta.dirname, { recursive: true, encoding: "utf8" });
  const tied = [...Object.keys(FOUND_BUGS), ...Object.keys(FALSE_ALARMS)].map((name) => `${name}.json`);
  expect(files.filter((name) => name.endsWith(".json")).toSorted()).toEqual(tied.toSorted());
});

test.each(Object.entries(FOUND_BUGS))("the saved failure %s passes", (name, tie) => expectToPass(name, tie));

test.each([
  ["seeded-leader-of-a-clone-restarts", [1, 2, 3]],
  ["identity-is-lost-in-the-snap-of-an-empty-backup", [2, 3, 4]],
])("the saved failure %s passes with other seeds", (name, seeds) => {
  for (const seed of seeds) expectToPass(name, FOUND_BUGS[name]!, { seed });
});

test.each([
  { disk: "append", name: "lineage", nth: 2 },
  { disk: "rename", name: "snapshot.2", nth: 1 },
] as const)(
  "H6: a power loss at the $disk of $name, in a SNAP that keeps the old files, sets nothing aside",
  (point) => {
    const scenario = readScenario(textOf("power-loss-before-the-lineage-of-a-snap"));
    const faults = scenario.faults.map((one) =>
      "disk" in one.when ? { ...one, when: { host: "server3", ...point } } : one,
    );
    const { report, missed } = timelineOf({ ...scenario, faults });
    expect(report.violation).toBeUndefined();
    expect(missed).toEqual([]);
  },
);

test("L1: where large requests are limited, the clients of a dense run set their watches again in small requests", () => {
  const limited = Array.from({ length: 60 }, (_, seed) => drawDense(seed, 0).scenario).filter(
    ({ config }) => config.largeRequestMaxBytes !== undefined,
  );
  expect(limited.length).toBeGreaterThan(0);
  for (const { watchBatch, dialect } of limited.flatMap(({ clients }) => clients))
    expect(watchBatch ?? dialect?.watchesPerPacket).toBeDefined();
});

test("a stopping standalone server starts none of the requests that a throttled connection has buffered", () => {
  const scenario = JSON.parse(textOf("send-queue-drains-during-a-stop")) as object;
  const steps = [
    { at: 0, op: "exists", path: "/" },
    { at: 1000, op: "create", path: "/a", expect: "OK" },
    { at: 1000, op: "create", path: "/b" },
    { at: 1000, op: "create", path: "/c" },
    { at: 1000, op: "create", path: "/d", expect: "CONNECTIONLOSS" },
  ];
  const throttled = { ...scenario, config: { globalOutstandingLimit: 1 }, clients: [{ steps }] };
  expect(timelineOf(readScenario(JSON.stringify(throttled))).report.violation).toBeUndefined();
});

test.each(["append", "rename", "syncDirectory"] as const)(
  "a crash at any %s of a SNAP before the first commit ends in no wait for an operator",
  (disk) => {
    const scenario = readScenario(textOf("first-commit-ends-in-a-wait"));
    const [first, last] = { append: [9, 13], rename: [9, 12], syncDirectory: [14, 18] }[disk];
    for (let nth = first; nth <= last; nth++) {
      const faults = scenario.faults.map((one) =>
        "disk" in one.when ? { ...one, when: { ...one.when, disk, nth } } : one,
      );
      expectToPass("first-commit-ends-in-a-wait", {}, { faults });
    }
  },
);

test("an observer without a log notices that its newest snapshot is corrupt, and is repaired", () => {
  const { config, faults } = readScenario(textOf("observer-without-log-loses-its-snapshots"));
  const rot = { kind: "rot", host: "server2", name: "/snapshot.", offset: 100, mask: 1 };
  const crash = { kind: "crash", host: "server2", seed: 0, down: 100 };
  expectToPass(
    "observer-without-log-loses-its-snapshots",
    { reaches: "repaired from a leader" },
    { config: { ...config, snapshotTrustEmpty: false }, faults: [faults[0], faultAt(200, rot), faultAt(210, crash)] },
  );
});

test("a member records who has joined after a leader has drawn another identity, as 0.11.0 does", () => {
  onTestFinished(() => void vi.restoreAllMocks());
  around(Lineage, "adopt", (adopt, _, theirs) => adopt(theirs))();
  expectToPass("member-of-an-unused-ensemble-misses-the-joined-voters", {});
});

test("the snapshots of an observer without a log leave one mark", () => {
  const given = readScenario(textOf("observer-without-log-loses-its-snapshots"));
  const steps = [...given.clients[0].steps, ...[300, 400, 500].map((at) => ({ at, op: "create", path: `/n${at}` }))];
  let marks;
  onTestFinished(() => void vi.restoreAllMocks());
  // This stands in for the AdminServer's snapshots, which no scenario has. F7 would take them for periodic ones.
  around(Snapshots, "onApplied", (_, snapshots, cx, zxid) => snapshots.take(cx, zxid))();
  returning(PeriodicSnapshots, "onDiskOp")();
  const attach = (world) =>
    world.at(
      600,
      () =>
        void (marks = world
          .host("server2")
          .disk.names()
          .filter((name) => name.includes("reached"))),
    );
  runScenario(
    { ...given, clients: [{ ...given.clients[0], steps }], faults: [given.faults[0]], calmAt: 700 },
    { attach },
  );
  expect(marks).toEqual(["data/version-2/reached.100000006"]);
});
