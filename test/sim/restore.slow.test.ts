/** Restores and repairs of wiped members, interrupted at every message and disk operation, with writers running. */
import { describe, expect, test } from "vitest";
import { clientAt } from "../../scenarios/client-at.ts";
import type { Fault, Report, Scenario, Step } from "../../sim/index.ts";
import { runScenario, scenario } from "../../sim/index.ts";
import { atEveryEvent, CRASHES, STEP } from "../support/every-point.ts";
import { faultAt } from "../../sim/faults/records.ts";
import { fullTest, sample } from "../support/size.ts";

const SERVERS = ["server1", "server2", "server3"];
const budget = { givesUp: [] };
const restored = (reports: Report[]) => reports.filter(({ marks }) => marks.has("restored")).length;

/** Writes before, during and after the moment of 500 ms. */
function writer(server: string) {
  const times = [300, 400, 499, 500, 501, 503, 510, 530, 600, 700, 800, 1000];
  return clientAt(
    server,
    times.map((at): Step => ({ at, op: "create", path: `/${server}-${at}` })),
  );
}

function restoring(at: readonly string[], more: Partial<Scenario> = {}): Scenario {
  const admins = at.map((server) =>
    clientAt(server, [
      { at: 350, op: "backup" },
      { at: 500, op: "restore" },
    ]),
  );
  const writers = (more.standalone ? ["server1"] : ["server2", "server3"]).map(writer);
  return scenario({ clients: [...admins, ...writers], calmAt: 1100, oneVolume: false, ...more });
}
const DURING = { from: 499.9, to: 518 };

describe.each([
  ["a follower", "server1", test],
  ["the leader", "server3", fullTest],
])("a restore from backup that is sent to %s", (_, at, furtherTest) => {
  test("completes within the time window in which the tests below inject their faults", () => {
    const serving = new Set<string>();
    runScenario(restoring([at]), {
      brief: true,
      attach: (world) =>
        world.hear({
          fact(host, name, _role, epoch) {
            if (name === "role" && epoch === 2 && world.now < DURING.to * 1000) serving.add(host);
          },
        }),
    });
    expect(serving.size).toBe(3);
  });

  test.each(sample(SERVERS))("survives a kill of %s at each step of the restore", (host) => {
    const reports = atEveryEvent(restoring([at]), { host, ...DURING }, CRASHES.kill(host), { budget });
    expect(reports.length).toBeGreaterThan(40 / STEP);
    expect(restored(reports)).toBeGreaterThan(0);
  });

  furtherTest.each(sample([at, "server2"]))("survives a total power loss at each step of %s", (host) => {
    const reports = atEveryEvent(restoring([at]), { host, ...DURING }, CRASHES.powerLoss(SERVERS), { budget });
    expect(reports.length).toBeGreaterThan(40 / STEP);
  });

  furtherTest("survives a partition at each step of the restore", () => {
    const groups = [[at], SERVERS.filter((host) => host !== at)];
    const partition = (nth: number): Fault[] => [{ kind: "partition", groups, oneWay: nth % 3 === 0, lasts: 2500 }];
    const reports = atEveryEvent(restoring([at], { calmAt: 3100 }), { host: at, ...DURING }, partition, { budget });
    expect(restored(reports)).toBeGreaterThan(0);
    expect(restored(reports)).toBeLessThan(reports.length);
  });
});

test("the followers wait for a restoring member whose slow disk delays its leadership", () => {
  const fault: Fault = { kind: "slowDisk", host: "server1", by: 2500, lasts: 25 };
  const slow = { config: { tickTime: 1000 }, faults: [{ when: { at: 480 }, fault }], calmAt: 6000 };
  const report = runScenario(restoring(["server1"], slow));
  expect(report.violation).toBeUndefined();
  expect(restored([report])).toBe(1);
});

test("a restore undoes no later write, whenever the client that requested it dies", () => {
  const reports = atEveryEvent(restoring(["server1"]), { host: "server1", ...DURING }, CRASHES.kill("client1"), {
    budget,
  });
  expect(restored(reports)).toBeGreaterThan(0);
  expect(restored(reports)).toBeLessThan(reports.length);
});

test("two concurrent restores violate no invariant, at whichever step a server is killed", () => {
  const plan = restoring(["server1", "server2"]);
  const reports = atEveryEvent(plan, { host: "server1", ...DURING }, CRASHES.kill("server1"), { budget });
  expect(restored(reports)).toBeGreaterThan(0);
});

test.each([
  ["kill", CRASHES.kill("server1")],
  ["power loss", CRASHES.powerLoss(["server1"])],
])("a standalone server's restore survives a %s at each step", (_, faults) => {
  const plan = restoring(["server1"], { standalone: true, voters: 1 });
  expect(atEveryEvent(plan, { host: "server1", ...DURING }, faults, { budget }).length).toBeGreaterThan(40 / STEP);
});

test("the checkers catch the planted bug of storing a restore before a quorum accepts its epoch", () => {
  const options = { budget, mutants: new Set(["restore-without-promise"] as const) };
  const reports = atEveryEvent(
    restoring(["server1"]),
    { host: "server1", ...DURING },
    CRASHES.kill("server1"),
    options,
  );
  expect(reports.filter(({ violation }) => violation !== undefined).length).toBeGreaterThan(10 / STEP);
});

test.each(["append", "sync"] as const)("a restore whose %s hits a full disk fails; writes continue", (verb) => {
  const fault = { kind: "diskError", host: "server1", verb, name: "snapshot.2", error: "full", times: 1 } as const;
  const { violation, marks } = runScenario(restoring(["server1"], { faults: [{ when: { at: 450 }, fault }] }), {
    budget,
  });
  expect([violation, marks.has("restored"), marks.has("snapshot given up")]).toEqual([undefined, false, false]);
});

test("a restore works when the transfer takes several times initLimit", () => {
  const fill = Array.from({ length: 60 }, (_, i): Step => ({ at: 100, op: "create", path: `/n${i}`, data: 2000 }));
  const plan = scenario({
    ensemble: { initLimit: 4 },
    sizes: { bytes: 1000, nodes: 5, txns: 10 },
    clients: [clientAt("server1", [...fill, { at: 900, op: "backup" }, { at: 1000, op: "restore" }])],
    faults: ["server2", "server3"].map((host) =>
      faultAt(990, { kind: "slowReader", host, bytesPerMilli: 60, lasts: 4000 }),
    ),
    calmAt: 5000,
  });
  const established: number[] = [];
  const { violation, marks } = runScenario(plan, {
    brief: true,
    attach: (world) =>
      world.hear({ fact: (_host, name) => void (name === "established" && established.push(world.now)) }),
  });
  expect([violation, marks.get("restored"), established.length]).toEqual([undefined, 1, 2]);
  expect(established[1]! / 1000).toBeGreaterThan(1000 + 3 * 400);
});

describe("the repair of a wiped member", () => {
  const plan = scenario({
    clients: ["server2", "server3"].map(writer),
    faults: [{ when: { at: 420 }, fault: { kind: "loseDisk", host: "server1", down: 79 } }],
    calmAt: 1100,
    oneVolume: false,
  });

  test.each([
    ["a kill of that member", "server1", CRASHES.kill("server1")],
    ["a kill of the leader", "server1", CRASHES.kill("server3")],
    ["a power loss of all", "server1", CRASHES.powerLoss(SERVERS)],
    ["a power loss of all", "server3", CRASHES.powerLoss(SERVERS)],
  ])("survives %s at each step of %s", (_, host, faults) => {
    const reports = atEveryEvent(plan, { host, from: 499, to: 510 }, faults);
    expect(reports.length).toBeGreaterThan(40 / STEP);
    for (const { waived, marks } of reports) {
      expect(waived!.givesUp.map(({ what }) => what)).toEqual(["memory"]);
      expect(marks.has("too many damaged to repair")).toBe(false);
    }
  });
});
