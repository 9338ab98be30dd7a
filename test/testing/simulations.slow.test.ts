import * as fc from "fast-check";
import { expect, test } from "vitest";
import { idle } from "../../core/index.ts";
import { FAST_DISK } from "../../sim/world/disk/disk.ts";
import { FAST_NETWORK, Simulator } from "../../sim/index.ts";
import { simulations } from "../../testing/fast-check.ts";
import { warningsOf } from "../support/warnings.ts";
import { check } from "../support/run-details.ts";

const HOSTS = ["a", "b", "c"];
const WITHIN = 1000;
const sample = async (numRuns, options = {}) =>
  fc.sample(simulations({ hosts: HOSTS, within: WITHIN, ...options }), { seed: 1, numRuns });
const kindsOf = ({ faults }) => new Set(faults.map(({ fault }) => fault.kind));

/** Every `period` ms, each host appends, syncs and sends to the next one. */
function run(simulation, { hosts = HOSTS, within = WITHIN, period = 50 } = {}) {
  const world = new Simulator(simulation);
  for (const [i, name] of hosts.entries()) {
    const boot = () => {
      let due = 0;
      return {
        ...idle,
        onConnected: (cx, conn) => cx.send(conn, new Uint8Array(20)),
        onReceived: (cx, conn) => cx.close(conn),
        onDeadline(cx) {
          due = cx.now + period;
          cx.append("data/log", new Uint8Array(20));
          cx.sync("data/log");
          cx.connect(`${hosts[(i + 1) % hosts.length]}:1`);
        },
        deadline: () => due,
      };
    };
    world.addHost({ name, boot, listens: [{ address: `${name}:1`, port: "client" }] }).start();
  }
  world.run({ until: 1.5 * within });
  return world;
}

test.each([
  { hosts: HOSTS, within: WITHIN, period: 100 },
  { hosts: ["only"], within: 10, period: 1 },
  { hosts: ["a", "b"], within: 10_000_000, period: 1_000_000 },
])("every simulation of $hosts within $within ms runs without a warning, and ends with all hosts up", async (setup) => {
  const warnings = await warningsOf(async () => {
    for (const simulation of await sample(40, { hosts: setup.hosts, within: setup.within })) {
      const world = run(simulation, setup);
      expect([...world.hosts()].filter((host) => !host.running || host.paused)).toEqual([]);
      expect(world.faultsWaiting).toBe(0);
    }
  });
  expect(warnings).toEqual([]);
});

test("a simulation that was stored as JSON gives the same run", async () => {
  for (const simulation of await sample(5))
    expect(run(JSON.parse(JSON.stringify(simulation))).hash).toBe(run(simulation).hash);
});

test("all kinds of fault and of trigger occur, but no run has them all", async () => {
  const all = await sample(300);
  const faults = all.flatMap((simulation) => simulation.faults);
  const kinds = [...kindsOf({ faults })].toSorted((a, b) => a.localeCompare(b));
  expect(kinds.join(" ")).toBe("block crash cut cutFrame drift heal late partition pause slow slowDisk stepWall");
  expect(all.filter((simulation) => kindsOf(simulation).size === kinds.length)).toEqual([]);
  expect(new Set(faults.map(({ fault }) => fault.power))).toEqual(new Set([undefined, "nothing", "prefix", "mixed"]));
  for (const key of ["at", "event", "disk"]) expect(faults.some(({ when }) => key in when)).toBe(true);
});

test("latencies and drifts keep their documented bounds", async () => {
  for (const { network, disk, faults } of await sample(300)) {
    expect(network.latency[1]).toBeLessThanOrEqual((1000 * WITHIN) / 40);
    expect(disk.sync[1]).toBeLessThanOrEqual((1000 * WITHIN) / 50);
    const drifts = faults.map(({ fault }) => fault).filter(({ kind }) => kind === "drift");
    expect(new Set(drifts.map(({ host }) => host)).size).toBe(drifts.length);
    expect(drifts.filter(({ permille }) => Math.abs(permille) > 50)).toEqual([]);
  }
});

test("now differs between hosts, and may go back across a restart", async () => {
  const origins = (await sample(20)).map((simulation) => {
    const fault = { kind: "crash", host: "a", down: 10 } as const;
    const world = new Simulator({ ...simulation, faults: [{ when: { at: 5000 }, fault }] });
    const seen = [];
    for (const name of ["a", "b"])
      world.addHost({ name, boot: () => ({ ...idle, onStarted: (cx) => seen.push(cx.now) }) }).start();
    world.run();
    return seen;
  });
  expect(origins.some(([first, , restarted]) => restarted < first)).toBe(true);
  expect(origins.some(([first, , restarted]) => restarted > first + 6000)).toBe(true);
  expect(origins.some(([a, b]) => a > b + WITHIN)).toBe(true);
  expect(origins.some(([a, b]) => b > a + WITHIN)).toBe(true);
});

async function shrunk(fails) {
  let runs = 0;
  const holds = (simulation) => {
    runs++;
    return !fails(simulation);
  };
  const property = fc.asyncProperty(simulations({ hosts: HOSTS, within: WITHIN }), async (one) => holds(one));
  const details = await check(property, { seed: 1, numRuns: 1000 });
  return { simulation: details.counterexample[0], shrinkRuns: runs - details.numRuns, details, property };
}

test("a failure that needs nothing shrinks to no fault, the default latencies and equal clocks", async () => {
  const { simulation } = await shrunk(() => true);
  expect(simulation.faults).toEqual([]);
  expect(simulation.network.latency).toEqual(FAST_NETWORK.latency);
  expect(simulation.disk.sync).toEqual(FAST_DISK.sync);
  expect(simulation).not.toHaveProperty("clockSeed");
});

test("a failure keeps the faults, the latency and the clocks that it needs, and its path replays", async () => {
  const { simulation, details, property } = await shrunk(
    (one) =>
      kindsOf(one).has("pause") && kindsOf(one).has("crash") && one.network.latency[1] > 1000 && "clockSeed" in one,
  );
  expect(simulation.faults).toHaveLength(3);
  expect(simulation.faults.at(-1)).toEqual({ when: { at: WITHIN }, fault: { kind: "heal" } });
  expect(simulation.network.latency[1]).toBeLessThanOrEqual(2001);
  const replayed = await check(property, { seed: 1, path: details.counterexamplePath, endOnFailure: true });
  expect(replayed.counterexample).toEqual([simulation]);
});

test("shrinking tries other seeds if a removal hides the failure", async () => {
  const { simulation } = await shrunk((one) => kindsOf(one).has("pause") && (one.seed + one.faults.length) % 13 === 0);
  expect(simulation.faults.map(({ fault }) => fault.kind)).toEqual(["pause", "heal"]);
});

test("shrinking makes at most 2,000 runs", async () => {
  // Every 500th candidate fails, so each step of shrinking is long, and another follows.
  let candidates = 0;
  const { shrinkRuns } = await shrunk(
    ({ faults }) => (candidates > 0 || faults.length > 40) && candidates++ % 500 === 0,
  );
  expect(shrinkRuns).toBeGreaterThanOrEqual(1800);
  expect(shrinkRuns).toBeLessThanOrEqual(2000);
});

test.each([
  [undefined, "hosts must be a list of names"],
  [{ hosts: "abc", within: 100 }, "hosts must be a list of names"],
  [{ hosts: [1], within: 100 }, "hosts must be a list of names"],
  [{ hosts: [], within: 100 }, "from 1 to 100 names, not 0"],
  [{ hosts: Array.from({ length: 101 }, (_, i) => `h${i}`), within: 100 }, "not 101"],
  [{ hosts: ["a\n", "a\n"], within: 100 }, 'has "a\\u000a" twice'],
  [{ hosts: HOSTS }, "within must be a whole number of milliseconds from 10 to 10000000, not undefined"],
  ...[9, 10.5, NaN, Infinity, 10_000_001].map((within) => [{ hosts: HOSTS, within }, `not ${within}`]),
])("invalid options are refused: %#", (options, message) => expect(() => simulations(options)).toThrow(message));

test("an unknown option is refused", () => {
  expect(() => simulations({ hosts: HOSTS, within: 100, only: ["crash"] })).toThrow('simulations has no option "only"');
});
