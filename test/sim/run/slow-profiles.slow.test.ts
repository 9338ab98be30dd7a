/** Scenarios as users write them, with the latency of a WAN or the fsync of a busy disk. */
import { expect, test } from "vitest";
import { Broadcast } from "../../../core/zab/leader/broadcast.ts";
import { readScenario, runScenario, timelineOf } from "../../../sim/index.ts";
import { around, violationWith } from "../../support/planted-bugs.ts";

const WAN = { network: { latency: [250_000, 350_000] } };
const BUSY_DISK = { disk: { sync: [200_000, 450_000] } };
const PATIENT = {
  config: { tickTime: 2000, maxSessionTimeout: 40_000 },
  ensemble: { electionConnectTimeout: 5000 },
  clients: [{ sessionTimeout: 30_000, steps: [{ at: 2500, op: "create", path: "/a" }] }],
};
const read = (...parts: object[]) => readScenario(JSON.stringify(Object.assign({}, ...parts)));
const textOf = (...parts: object[]): string => {
  const { opening, verdict } = timelineOf(read(...parts));
  return [...opening, ...verdict].join("\n");
};

test.each([WAN, BUSY_DISK, { ...WAN, ...BUSY_DISK }])("the time limits of all phases allow for %j", (profile) => {
  const text = textOf(PATIENT, profile, { probes: ["resume"] });
  expect(text).toMatch(/All invariants held[^]*No probe applies/);
  expect(text).not.toContain("Liveness may fail");
});

test("client probes still run on a moderately slow network", () => {
  const given = read(PATIENT, { network: { latency: [30_000, 70_000] }, probes: ["resume", "flood"] });
  const { violation, premises } = runScenario(given);
  expect([violation, premises.get("P1")]).toEqual([undefined, 2]);
});

test("a leader that stops committing is still reported on a slow network", () => {
  const plant = around(Broadcast, "acknowledge", (acknowledge, _, cx, id, zxid) =>
    zxid % 2 ** 32 === 2 ? undefined : acknowledge(cx, id, zxid),
  );
  expect(violationWith(plant, read(PATIENT, WAN))?.invariant).toMatch(/^L[1578]$/);
});

test.each([
  [{ ...PATIENT, ...WAN, ensemble: {} }, /electionConnectTimeout is 300 ms and may need 1400\./],
  [BUSY_DISK, /initLimit × config.tickTime is 1000 ms/],
])("a run whose servers' timeouts are too short for its profile names them", (given, names) => {
  const text = textOf(given);
  expect(text).toMatch(names);
  expect(text).toContain("L1");
});
