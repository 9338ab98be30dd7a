/** Failing scenarios get small, and stay the failure that they were. */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { format } from "oxfmt";
import { expect, test } from "vitest";
import type { MutantName } from "../../../core/mutants.ts";
import { drawScenario } from "../../../sim/explore/draw-scenario.ts";
import type { Scenario } from "../../../sim/scenario/scenario.ts";
import { readScenario, writeScenario } from "../../../sim/scenario/file.ts";
import { scenario } from "../../../sim/scenario/scenario.ts";
import { runScenario } from "../../../sim/replay/run-scenario.ts";
import type { Failure } from "../../../sim/shrink/search.ts";
import { drop } from "../../../sim/base/delta-debugging.ts";
import { merged, withoutClient, withoutServer } from "../../../sim/shrink/hosts.ts";
import { rounderThan } from "../../../sim/shrink/defaults.ts";
import { shrink } from "../../../sim/shrink/shrink.ts";
import { writeTest } from "../../../sim/shrink/write-test.ts";
import type { Step } from "../../../sim/workload/steps.ts";
import { BY_HAND } from "../../campaigns/mutants/by-hand.ts";
import { importsOf } from "../../support/tidy.ts";
import { ROOT } from "../../support/project.ts";
import { partitionAt } from "../../../sim/faults/records.ts";

/** A partition that matters among things that do not. */
const CROWDED: Scenario = scenario({
  name: "crowded",
  voters: 5,
  observers: 1,
  config: { snapCount: 7, commitLogCount: 3 },
  clients: [
    {
      sessionTimeout: 1700,
      steps: [
        { at: 200, op: "reconnect", to: "server5" },
        { at: 613, op: "create", path: "/d/deep", data: 17 },
        { at: 621, op: "create", path: "/d", data: 12 },
        { at: 627, op: "setData", path: "/d", version: 0 },
      ],
    },
    { steps: [{ at: 150, op: "getData", path: "/d", watch: true }] },
  ],
  faults: [
    { when: { at: 120 }, fault: { kind: "stepWall", host: "server2", by: -1234 } },
    partitionAt(607, ["server5", "client1"], ["server1", "server2", "server3", "server4"], { lasts: 1937 }),
    { when: { at: 1500 }, fault: { kind: "pause", host: "client2", lasts: 33 } },
  ],
  calmAt: 4000,
});

test("shrink: keeps only the needed steps and faults, and violates the same invariant", () => {
  const mutants = new Set<MutantName>(["diff-when-absent"]);
  const before = runScenario(CROWDED, { mutants }).violation;
  const shrunk = shrink(CROWDED, { mutants, runs: 60 })!;
  expect(shrunk.violation.invariant).toBe(before?.invariant);
  expect(shrunk.size.steps + shrunk.size.faults).toBeLessThanOrEqual(4);
  expect(shrunk.size.faults).toBeGreaterThan(0);
  expect(shrunk.scenario).toMatchObject({ voters: 3, observers: 0, config: {} });
  expect(runScenario(shrunk.scenario, { mutants }).violation).toEqual(shrunk.violation);
  expect(runScenario(shrunk.scenario).violation).toBeUndefined();
});

test("shrink: is deterministic under a limit on runs, and returns nothing for a passing scenario", () => {
  const mutants = new Set<MutantName>(["commit-without-quorum"]);
  const seed = drawScenario(1);
  const found: number[] = [];
  const first = shrink(seed, { mutants, runs: 20, onFound: ({ size }) => found.push(size.steps + size.faults) })!;
  expect(shrink(seed, { mutants, runs: 20 })).toEqual(first);
  expect(found.toSorted((a, b) => b - a)).toEqual(found);
  expect(shrink(scenario({}))).toBeUndefined();
});

test("shrink: every intermediate result, saved to a file, fails as reported, even in the run's last phase", () => {
  const mutants = new Set<MutantName>(["vain-leader-insists"]);
  const found: Failure[] = [];
  const given = { ...BY_HAND.get("vain-leader-insists")!, clients: CROWDED.clients.slice(1) };
  const shrunk = shrink(given, { mutants, runs: 10, onFound: (one) => found.push(one) })!;
  expect(found).not.toEqual([]);
  for (const { scenario: one, violation } of [...found, shrunk])
    expect(runScenario(readScenario(writeScenario(one)), { mutants }).violation).toEqual(violation);
});

test("shrink: removes client requests first, and terminates even with no limit on runs", () => {
  const steps = Array.from({ length: 200 }, (_, i): Step => ({ at: 100 + 10 * i, op: "create", path: `/n${i}` }));
  const needed: Step[] = [
    { at: 700, op: "addWatch", path: "/" },
    { at: 2500, op: "getData", path: "/" },
  ];
  const given = scenario({ clients: [{ steps }, { steps: needed }] });
  const runsUntilSmall: number[] = [];
  const shrunk = shrink(given, {
    mutants: new Set(["persistent-used-up"]),
    onFound: ({ size }, runs) => size.steps <= 10 && runsUntilSmall.push(runs),
  })!;
  expect(runsUntilSmall[0]).toBeLessThan(40);
  expect(shrunk.size.steps).toBeLessThanOrEqual(3);
  expect(shrunk.done).toBe(true);
  expect(shrunk.runs).toBeLessThan(500);
});

test("delta debugging removes halves of the list first, and ends when every remaining item is needed", () => {
  const items = Array.from({ length: 64 }, (_, i) => i);
  let attempts = 0;
  let left: readonly number[] = items;
  drop(items, (kept) => {
    attempts++;
    const fails = kept.includes(13) && kept.includes(40);
    if (fails) left = kept;
    return fails;
  });
  expect(left).toEqual([13, 40]);
  expect(attempts).toBeLessThan(64);
});

test("shrink: removing a host removes its faults and steps, and renumbers the later hosts", () => {
  const fewer = withoutServer(CROWDED, 2);
  expect(fewer).toMatchObject({ voters: 4, observers: 1 });
  expect(fewer.faults.map(({ fault }) => fault)).toEqual([
    {
      ...CROWDED.faults[1]!.fault,
      groups: [
        ["server4", "client1"],
        ["server1", "server2", "server3"],
      ],
    },
    CROWDED.faults[2]!.fault,
  ]);
  expect(fewer.clients[0]!.steps[0]).toEqual({ at: 200, op: "reconnect", to: "server4" });
  expect(withoutServer(CROWDED, 5).clients[0]!.steps[0]).toEqual({ at: 200, op: "reconnect" });
  const alone = withoutClient(CROWDED, 1);
  expect(alone.clients).toEqual([CROWDED.clients[1]]);
  expect(alone.faults.at(-1)!.fault).toEqual({ kind: "pause", host: "client1", lasts: 33 });
  expect(merged(CROWDED, 1, 2).clients.map(({ steps }) => steps.map(({ at }) => at))).toEqual([
    [150, 200, 613, 621, 627],
  ]);
});

test("shrink: tries rounder values for a scenario's numbers", () => {
  expect(rounderThan(1887)).toEqual([1000, 2000, 1900, 1890]);
  expect(rounderThan(-34)).toEqual([-10, -30]);
  expect(rounderThan(7)).toEqual([1]);
});

test("writeTest: the generated test type-checks, runs, and passes without the bug", async () => {
  const file = join(ROOT, "test/sim/shrink/found.json");
  const options = { mutants: ["diff-when-absent"], seeds: 20, from: "../../../sim/index.ts" } as const;
  const violation = { invariant: "I6", what: "server3 applied 2:2 after 1:2, others after 2:1" };
  const text = writeTest(readScenario(readFileSync(file, "utf8")), violation, options);
  const { code } = await format("found.test.ts", text, { printWidth: 120 });
  await expect(code).toMatchFileSnapshot("found.test.ts");
});

test("writeTest: if a failure depends on the seed, the generated test tries several, with the same settings", () => {
  const faults = [{ when: { at: 5 }, fault: { kind: "pause", host: "server1", lasts: Infinity } }] as const;
  const slow = scenario({ faults, network: { ...CROWDED.network, latency: [20, 6000] }, config: { snapCount: 3 } });
  const text = writeTest(slow, { invariant: "D1", what: "x" }, { mutants: [], seeds: 5 });
  expect(text).toContain('import { FAST_NETWORK, runScenario, scenario } from "vivarium/sim";');
  expect(text).toContain("  config: { snapCount: 3 },\n  network: { ...FAST_NETWORK, latency: [20, 6000] },\n");
  expect(text).toContain('fault: { kind: "pause", host: "server1", lasts: Infinity }');
  expect(text).toContain("const SEEDS = 17;");
  expect(text).toContain("expect(runScenario({ ...SCENARIO, seed }).violation).toBeUndefined();");
});

test("a saved failure replays without loading the scenario generators", () => {
  for (const name of readdirSync(join(ROOT, "test/sim/shrink")).filter((file) => file.endsWith(".json"))) {
    const found = readScenario(readFileSync(join(ROOT, "test/sim/shrink", name), "utf8"));
    const [, invariant, mutant] = /^Breaks (\S+) with (\S+)\.$/.exec(found.about)!;
    const { violation } = runScenario(found, { mutants: new Set([mutant as MutantName]) });
    expect(violation?.invariant, name).toBe(invariant);
    expect(runScenario(found).violation, name).toBeUndefined();
  }
  const reached = new Set(["sim/scenario/file.ts", "sim/replay/run-scenario.ts"]);
  for (const file of reached) {
    for (const target of importsOf(readFileSync(join(ROOT, file), "utf8"))) {
      if (target.startsWith(".")) reached.add(normalize(join(dirname(file), target)));
    }
  }
  expect(reached).toContain("sim/faults/table.ts");
  expect([...reached].filter((file) => /^sim\/explore\/|schedule\.ts$/.test(file))).toEqual([]);
});
