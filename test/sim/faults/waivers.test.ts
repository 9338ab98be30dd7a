/** What an ensemble owes under which schedule. */
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { waiversFor } from "../../../sim/scenario/bounds.ts";
import { waiversOf } from "../../../sim/faults/waivers.ts";
import { mustHold } from "../../../sim/checkers/waivers/exceptions.ts";
import type { Stage } from "../../../sim/faults/fault-kind.ts";
import { drawFaults } from "../../../sim/faults/schedule.ts";
import type { Fault, ScheduledFault } from "../../../sim/index.ts";
import { FAULT_KINDS } from "../../../sim/faults/table.ts";
import { scenario } from "../../../sim/scenario/scenario.ts";

const VOTERS = ["server1", "server2", "server3"];
const OBSERVER = "server4";

function givenUp(...faults: readonly Fault[]): string[] {
  const schedule = faults.map((fault, i) => ({ when: { at: 100 * i }, fault }));
  return waiversOf(schedule, VOTERS).givesUp.map(({ what }) => what);
}
const powerLoss = (host: string): Fault => ({ kind: "crash", host, power: "nothing", seed: 1, down: 10 });

test("crashes, partitions, clock faults and slowness switch off no invariant", () => {
  const harmless = FAULT_KINDS.filter((kind) => kind.waives === undefined).map((kind) => kind.example as Fault);
  expect(harmless.map(({ kind }) => kind)).toEqual(expect.arrayContaining(["crash", "partition", "twin", "drift"]));
  expect(givenUp(...harmless)).toEqual([]);
});

test("a failing or full disk permits the server to exit, and all other invariants are still checked", () => {
  const full: Fault = { kind: "diskFull", host: "server1", room: 0, lasts: 100 };
  expect(givenUp(full)).toEqual(["uptime"]);
  const budget = waiversOf([{ when: { at: 0 }, fault: full }], VOTERS);
  expect(budget.givesUp[0]!.because).toBe("a server may exit: server1's disk has room for 0 more bytes for 100 ms");
  expect(["D1", "D4", "L1", "C1"].every((invariant) => mustHold(budget, invariant))).toBe(true);
});

test("an ignored fsync switches invariants off only if its server then loses power", () => {
  const lying = (host: string): Fault => ({ kind: "lyingSync", host, lasts: 100 });
  expect(givenUp(lying("server1"), powerLoss("server2"))).toEqual([]);
  expect(givenUp(lying("server1"), powerLoss("server1"))).toEqual(["memory", "durability"]);
  expect(givenUp(lying(OBSERVER), powerLoss(OBSERVER))).toEqual(["memory"]);
});

test("durability is still checked if one voter loses its disk, stays down long enough, and no other fails", () => {
  const lost = (host: string, down: number): Fault => ({ kind: "loseDisk", host, down });
  expect(givenUp(lost("server1", 3000))).toEqual(["memory"]);
  expect(givenUp(lost("server1", 100))).toEqual(["memory", "durability"]);
  expect(givenUp(lost("server1", 3000), powerLoss("server2"))).toEqual(["memory", "durability"]);
  expect(givenUp(lost(OBSERVER, 100), powerLoss("server2"))).toEqual(["memory"]);
});

test("a disk rollback fault that is healed before it takes effect switches off no invariant", () => {
  const old: ScheduledFault = { when: { at: 500 }, fault: { kind: "oldDisk", host: "server1", age: 800, down: 100 } };
  const heal = (at: number): ScheduledFault => ({ when: { at }, fault: { kind: "heal" } });
  const isFree = (calmAt: number, ...faults: readonly ScheduledFault[]): boolean =>
    waiversFor(scenario({ name: "old", calmAt, faults })).givesUp.length === 0;
  expect([isFree(3000, old), isFree(3000, old, heal(400)), isFree(3000, old, heal(1400))]).toEqual([
    false,
    false,
    false,
  ]);
  expect([isFree(1200, old), isFree(3000, old, heal(700))]).toEqual([true, true]);
});

test("with reconfig, any server's data loss switches the durability check off, however long it is down", () => {
  const forgets = (host: string, reconfigEnabled: boolean): boolean => {
    const faults = [{ when: { at: 0 }, fault: { kind: "loseDisk", host, down: 5000 } as const }];
    return !mustHold(waiversFor(scenario({ name: "votes", observers: 1, config: { reconfigEnabled }, faults })), "C1");
  };
  expect([forgets("server1", false), forgets(OBSERVER, false)]).toEqual([false, false]);
  expect([forgets("server1", true), forgets(OBSERVER, true)]).toEqual([true, true]);
});

test("random fault schedules are rarely so severe that the durability check is switched off", () => {
  const stage: Stage = {
    servers: [...VOTERS, OBSERVER],
    voters: VOTERS,
    clients: ["client1"],
    moment: (prng) => prng.below(5000),
  };
  let beyond = 0;
  for (let seed = 0; seed < 1000; seed++) {
    const schedule = drawFaults(new Prng(seed), stage);
    // The others notice that one of three has lost its disk.
    const wiped = new Set(schedule.flatMap(({ fault }) => (fault.kind === "loseDisk" ? [fault.host] : [])));
    const counted = schedule.filter(({ fault }) => fault.kind !== "loseDisk" || wiped.size > 1);
    if (!mustHold(waiversOf(counted, VOTERS), "C1")) beyond++;
  }
  expect(beyond).toBeGreaterThan(0);
  expect(beyond).toBeLessThan(30);
});
