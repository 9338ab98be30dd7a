/** What goes wrong with processes and their clocks. */
import { expect, test } from "vitest";
import type { Actor, FileName, Millis } from "../../../core/actor.ts";
import type { Fault } from "../../../sim/index.ts";
import { scenario, Simulator } from "../../../sim/index.ts";
import type { Step } from "../../../sim/workload/steps.ts";
import { idle } from "../../../core/own-actor.ts";
import { after, pair, timesOf } from "../../support/pair.ts";
import { ascii } from "../../support/bytes.ts";
import { crashAt } from "../../../sim/faults/records.ts";
import { runWithHistory, settledEnsemble, ticking } from "../../support/simulated.ts";

const FILE = "data/version-2/a" as FileName;

test("a crash fault with the option again crashes the host a second time after its restart, but no third", () => {
  const runs: number[] = [];
  const crash = { kind: "crash", host: "one", seed: 1, down: 10, again: 3, power: "everything" } as const;
  const world = new Simulator({ seed: 1, faults: [{ when: { at: 50 }, fault: crash }] });
  const actor = (run: number): Actor => ({
    ...idle,
    // A run's recovery: five operations of the disk, one after the other.
    onStarted(cx) {
      runs.push(run);
      cx.append(FILE, ascii("1"));
      cx.sync(FILE);
    },
    onDiskDone(cx) {
      runs.push(run);
      if (runs.length < 50) cx.sync(FILE);
    },
  });
  world.addHost({ name: "one", boot: (_seed, run) => actor(run) }).start();
  world.run({ until: 200 });
  // Started, appended, synced: and gone before it learns of that.
  expect(runs.filter((run) => run === 2)).toEqual([2]);
  expect(world.host("one").runs).toBe(3);
});

test("crash: a host that is already down restarts at the later of the two restart times", () => {
  const startOf = (...downs: readonly Millis[]): number => {
    const world = new Simulator({ seed: 1 });
    const host = world.addHost({ name: "one", boot: () => idle });
    host.start();
    downs.forEach((down, i) => {
      world.arm(crashAt(10 * (i + 1), "one", { power: "nothing", seed: 1, down }));
    });
    world.run({ until: 1000, when: () => host.runs === 2 });
    return Math.floor(world.now / 1000);
  };
  expect([startOf(100), startOf(100, 300), startOf(100, 20), startOf(100, Infinity)]).toEqual([110, 320, 110, 1000]);
});

test("a client that is killed or stopped opens a new session and finishes its remaining steps", () => {
  const cases: (readonly [fault: Fault, goesOnAt: Millis])[] = [
    [{ kind: "crash", host: "client1", seed: 1, down: 100 }, 1500],
    [{ kind: "stop", host: "client1" }, 1500],
    // Every host runs once the faults have healed.
    [{ kind: "crash", host: "client1", seed: 1, down: Infinity }, 3000],
  ];
  for (const [fault, goesOnAt] of cases) {
    const steps: Step[] = [
      { at: 400, op: "create", path: "/a" },
      { at: 1500, op: "create", path: "/b" },
    ];
    const plan = scenario({ clients: [{ steps }], faults: [{ when: { at: 1000 }, fault }] });
    const { history, violation } = runWithHistory(plan, { brief: true });
    expect(violation).toBeUndefined();
    const [a, b] = history.calls;
    expect(b!.session).not.toBe(a!.session);
    expect(Math.round(b!.asked / 100_000) * 100).toBe(goesOnAt);
  }
});

test("slowProcess: events and deadlines are handled late but in order, and the process catches up", () => {
  const log: string[] = [];
  const world = new Simulator({
    seed: 1,
    faults: [{ when: { at: 0 }, fault: { kind: "slowProcess", host: "one", by: 7, lasts: 60 } }],
  });
  const actor = ticking(20, () => log.push(`${Math.floor(world.now / 1000)} deadline`), 1020);
  const host = world.addHost({ name: "one", boot: () => actor });
  host.start();
  const call = (at: Millis, name: string): void =>
    world.at(at, () => host.run(() => void log.push(`${Math.floor(world.now / 1000)} ${name}`)));
  for (const name of ["a", "b", "c", "d"]) call(1, name);
  for (const name of ["e", "f"]) call(25, name);
  world.run({ until: 80 });
  // The deadline was due at 20 ms, behind what had come by then and before what came after.
  expect(log).toEqual(["7 a", "14 b", "21 c", "28 d", "35 deadline", "42 e", "49 f", "56 deadline", "76 deadline"]);
});

test("slowProcess: no event stays queued after a pause or a crash during the fault", () => {
  const slow: Fault = { kind: "slowProcess", host: "server", by: 3, lasts: 200 };
  const { world, log } = pair([
    { when: { at: 20 }, fault: slow },
    { when: { at: 40 }, fault: { kind: "pause", host: "server", lasts: 60 } },
    crashAt(150, "server", { seed: 1, down: 10 }),
  ]);
  world.run({ until: 400 });
  const got = timesOf(log, "client got");
  expect(got.filter((at) => at > 45 && at < 100)).toEqual([]);
  expect(after(log, 150)).toContain("server run 2");
  expect(got.filter((at) => at > 300).length).toBeGreaterThan(8);
});

test("clock drift makes timers fire early or late only while the fault lasts", () => {
  const ticks: number[] = [];
  const world = new Simulator({
    seed: 1,
    faults: [{ when: { at: 100 }, fault: { kind: "drift", host: "one", permille: 1000, lasts: 100 } }],
  });
  const actor = ticking(40, () => ticks.push(Math.round(world.now / 1000)));
  world.addHost({ name: "one", boot: () => actor }).start();
  world.run({ until: 300 });
  expect(ticks).toEqual([0, 40, 80, 110, 130, 150, 170, 190, 220, 260, 300]);
});

test("a server restarted with another's id displaces no member, and later rejoins with its own id", () => {
  const ensemble = settledEnsemble({}, 5000);
  const leader = ensemble.leader()!;
  const [one, other] = ensemble.voters.filter((name) => name !== leader);
  const id = ensemble.voters.indexOf(one!) + 1;
  ensemble.strike({ kind: "twin", host: other!, id, lasts: 500 });
  ensemble.until(() => false, 400);
  expect(ensemble.host(other!).runs).toBe(2);
  expect(ensemble.host(leader).running && ensemble.host(one!).running).toBe(true);
  ensemble.until(() => false, 200);
  expect(ensemble.host(other!).runs).toBe(3);
  expect(ensemble.settle(5000)).toBe(true);
});
