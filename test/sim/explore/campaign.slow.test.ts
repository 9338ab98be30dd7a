/** Campaigns without their threads: many seeds give one result, however they are divided among workers. */
import { expect, onTestFinished, test } from "vitest";
import type { Actor } from "../../../core/actor.ts";
import { setHashKey } from "../../../core/base/keyed-hash.ts";
import { formatSpans, withSpan } from "../../../core/storage/member/lineage.ts";
import type { Choices } from "../../../sim/explore/choices.ts";
import type { Outcome } from "../../../sim/explore/explore-seed.ts";
import { abortedOutcome, exploreSeed, findNondeterminism, scenarioOf } from "../../../sim/explore/explore-seed.ts";
import { joinReports } from "../../../sim/explore/join-reports.ts";
import type { CampaignReport } from "../../../sim/explore/report.ts";
import { changeSince, newReport, readReport } from "../../../sim/explore/report.ts";
import { readSettings, writeSettings } from "../../../sim/explore/settings.ts";
import { Tally } from "../../../sim/explore/tally.ts";
import { formatCampaign, writeJunit } from "../../../sim/explore/format-campaign.ts";
import type { RunOptions } from "../../../sim/index.ts";
import { drawScenario, readScenario, runScenario, writeScenario } from "../../../sim/index.ts";
import { FOCUSES } from "../../../sim/explore/dense-focuses.ts";
import type { DenseRun } from "../../../sim/explore/draw-dense.ts";
import { drawDense } from "../../../sim/explore/draw-dense.ts";
import { SeedSearch } from "../../../sim/explore/search-seed.ts";
import { CROSSINGS, TRAFFIC_AFTER_EVENTS } from "../../../sim/run/crossings.ts";
import { idle } from "../../../core/own-actor.ts";
import { fullTest, sized } from "../../support/size.ts";
import { fingerprintRuns } from "../../../sim/explore/fingerprint.ts";

const BUILD = "f1";
const SEEDS = sized(4, 12);
const OUTCOMES = Array.from({ length: SEEDS }, (_, index) => exploreSeed(index + 1, {}));

/** As one machine of `of` would report of the seeds 1 to {@link SEEDS}. */
function shard(number: number, of: number, choices: Choices = {}): CampaignReport {
  const tally = new Tally(newReport(choices, number, of, BUILD));
  for (let seed = number; seed <= SEEDS; seed += of) tally.add(OUTCOMES[seed - 1]!);
  return tally.report(1, true);
}
function denseRun(seed: number): SeedSearch {
  const dense = drawDense(seed, 0);
  const search = new SeedSearch(dense.scenario, { from: 0, events: 1 });
  search.runDense(dense);
  return search;
}
const named = (report: CampaignReport, name = "one"): { name: string; report: CampaignReport } => ({ name, report });

test("merging the reports of a campaign's shards gives the report of the whole campaign", () => {
  const whole = shard(1, 1);
  const joined = joinReports([3, 1, 2].map((number) => named(shard(number, 3), `shard ${number}`)));
  expect(joined).toEqual({ ...whole, seconds: 3, seeds: joined.seeds });
  expect(joined.seeds.map(({ first }) => first)).toEqual([1, 2, 3]);
  expect(readReport(JSON.stringify(joined))).toEqual(joined);
});

test("a seed gives the same runs under another hash key", () => {
  setHashKey(Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8));
  onTestFinished(() => setHashKey(new Uint8Array(8)));
  const outcomes = OUTCOMES.slice(0, sized(1, SEEDS));
  expect(outcomes.map(({ seed }) => exploreSeed(seed, {}).runs)).toEqual(outcomes.map(({ runs }) => runs));
});

test("resume: an interrupted campaign ends with the same report as an uninterrupted one", () => {
  const first = new Tally(newReport({}, 1, 1, BUILD));
  for (const outcome of OUTCOMES.slice(0, 3)) first.add(outcome);
  const second = new Tally(readReport(JSON.stringify(first.report(0.4, false))));
  for (const outcome of OUTCOMES.slice(3)) second.add(outcome);
  expect(second.report(1, true)).toEqual(shard(1, 1));
});

test("the hash of a campaign's results changes if two seeds swap their runs", () => {
  const hashOf = (outcomes: readonly Outcome[]): string => {
    const tally = new Tally(newReport({}, 1, 1, BUILD));
    for (const outcome of outcomes) tally.add(outcome);
    return tally.report(0, true).hash;
  };
  const [one, two] = OUTCOMES as [Outcome, Outcome];
  expect(
    hashOf([
      { ...one, runs: two.runs },
      { ...two, runs: one.runs },
    ]),
  ).not.toBe(hashOf([one, two]));
});

test("a campaign's summary gives its fault coverage, and does not claim that unchecked invariants held", () => {
  const report = shard(1, 1);
  const summary = formatCampaign({ ...report, waivers: { uptime: 1 } }, true);
  expect(summary.join("\n")).toMatch(/^fault points: tried [1-9]\d* of [\d,]+ pairs.*\n {2}not tried: .+ at ".+"$/m);
  expect(summary).toContain("All invariants held");
  const search = { ...report.search!, excused: { D1: 2 } };
  expect(formatCampaign({ ...report, search, waivers: { durability: 3 } }, true).slice(-3)).toEqual([
    expect.stringMatching(/^Injected faults that Zab does not tolerate \(lost commits\) excuse D1 .* in 2 runs$/),
    `hash ${report.hash}`,
    "Passed, with relaxed checks in the runs whose faults destroy or corrupt data",
  ]);
  expect(formatCampaign({ ...report, waivers: {} }).slice(1)).toEqual([`hash ${report.hash}`, "All invariants held"]);
});

test("a campaign counts the runs that were checked against the specification only in part, over all shards", () => {
  const shards = [1, 2].map((number) => {
    const tally = new Tally(newReport({}, number, 2, BUILD));
    const outcome = OUTCOMES[number - 1]!;
    const [first, ...rest] = outcome.runs.filter(({ uncheckedSteps }) => uncheckedSteps === undefined);
    tally.add({ ...outcome, runs: [{ ...first!, uncheckedSteps: ["the rest"] }, ...rest] });
    return named(readReport(JSON.stringify(tally.report(1, true))), `shard ${number}`);
  });
  expect(formatCampaign(joinReports(shards), true)).toContain("runs checked in part: 2");
});

test("a campaign's summary names the thresholds and modes that no run crossed", () => {
  const report = shard(1, 1);
  const { snapCount: runs, ...rest } = report.search!.crossed!;
  expect(runs).toBe(OUTCOMES.flatMap((one) => one.runs).filter(({ crossed }) => crossed?.includes("snapCount")).length);
  const summary = formatCampaign({ ...report, search: { ...report.search!, crossed: rest } }, true).join("\n");
  expect(summary).toMatch(/^thresholds and modes crossed: \d+ of \d+\nnever crossed: .*\bsnapCount\b/m);
});

test("a campaign's summary names the safeguards that never decided", () => {
  const report = shard(1, 1);
  const { "lost key taken from a learner": times, ...marks } = report.marks;
  expect(times).toBeGreaterThan(0);
  const summary = formatCampaign({ ...report, marks }, true).join("\n");
  expect(summary).toMatch(/^safeguards that decided: [1-9] of \d+\nnever decided: lost key taken from a learner\b/m);
});

fullTest(
  "the first seeds cross every threshold and mode, 70 have traffic after every unusual event, and none violates anything",
  () => {
    const { crossed } = shard(1, 1).search!;
    const missing = new Set(CROSSINGS.filter((name) => crossed![name] === undefined));
    for (let seed = SEEDS + 1; seed <= 400 && missing.size > 0; seed++) {
      const { violation, runs } = exploreSeed(seed, {});
      expect(violation, `seed ${seed}`).toBeUndefined();
      for (const name of runs.flatMap((run) => run.crossed ?? [])) missing.delete(name);
      if (seed === 70) expect(TRAFFIC_AFTER_EVENTS.filter((name) => missing.has(name))).toEqual([]);
    }
    expect([...missing]).toEqual([]);
  },
  1_200_000,
);

test("a dense run's faults are saved with their triggers, and its file gives the same run", () => {
  // These have faults, and no `service` phase, whose wait depends on the faults known at the start.
  const fits = ({ scenario, pace }: DenseRun): boolean => pace.faults > 2 && !scenario.phases!.includes("service");
  const seeds = Array.from({ length: 40 }, (_, i) => i + 1).filter((seed) => fits(drawDense(seed, 0)));
  expect(seeds.length).toBeGreaterThan(2);
  for (const seed of seeds.slice(0, 3)) {
    const { scenario, reports } = denseRun(seed);
    expect(scenario.faults.length).toBeGreaterThan(drawDense(seed, 0).scenario.faults.length);
    expect(runScenario(readScenario(writeScenario(scenario))).hash).toBe(reports[0]!.hash);
  }
});

test("dense scenarios are valid files, and obey a campaign's options", () => {
  for (let seed = 1; seed <= Object.keys(FOCUSES).length; seed++) {
    const { scenario } = drawDense(seed, 0);
    expect(readScenario(writeScenario(scenario))).toEqual(scenario);
    const chosen = drawDense(seed, 0, {
      servers: 5,
      only: ["pause"],
      config: { snapCount: 77 },
      ensemble: { syncLimit: 9 },
    });
    expect(chosen.scenario).toMatchObject({ voters: 5, config: { snapCount: 77 }, ensemble: { syncLimit: 9 } });
    expect(chosen.scenario.faults.filter(({ fault }) => fault.kind !== "pause")).toEqual([]);
  }
});

test("the queue of a run with slow learners holds a lineage and a batch, without which no learner could join", () => {
  let spans = [];
  for (let epoch = 0xf_ff00; epoch < 0xf_ffff; epoch++)
    spans = withSpan(spans, epoch * 2 ** 32 - 1, epoch * 2 ** 32, 0xffff_ffff);
  const drawn = Array.from({ length: 100 }, (_, seed) => drawDense(seed, 0).scenario);
  const limited = drawn.filter(({ about }) => about.includes("slow learners"));
  const least = Math.min(...limited.map(({ ensemble }) => ensemble.learnerQueueBytes));
  for (const { limits } of limited)
    expect(2 * (limits.catchUpBytesPerEvent + limits.catchUpQueueBytes)).toBeLessThan(least);
  expect(least).toBeGreaterThan(formatSpans(spans).length);
  expect(least).toBeLessThan(4000);
});

test("the queue of a run with slow learners holds four of its largest nodes, as on a real server", () => {
  const drawn = Array.from({ length: 300 }, (_, seed) => drawDense(seed, 0).scenario);
  const limited = drawn.filter(({ about }) => about.includes("slow learners"));
  expect(limited.length).toBeGreaterThan(5);
  for (const { ensemble, clients } of limited) {
    const sizes = clients.flatMap(({ steps }) => steps.map(({ data }) => (typeof data === "number" ? data : 0)));
    expect(4 * Math.max(...sizes)).toBeLessThanOrEqual(ensemble.learnerQueueBytes ?? Infinity);
  }
});

test("merge: refuses reports of different campaigns, with the reason", () => {
  const refusal =
    (other: CampaignReport): (() => unknown) =>
    () =>
      joinReports([named(shard(1, 2)), named(other, "two")]);
  expect(refusal(shard(1, 1))).toThrow("one and two are not parts of one campaign: both have seed 1");
  expect(refusal(shard(2, 2, { only: ["crash"], servers: [3, 7] }))).toThrow(
    "one was explored with the defaults, the other with --servers 3..7 --only crash",
  );
  expect(refusal({ ...shard(2, 2), build: "0" })).toThrow("different versions of the code");
});

test("a campaign that was stopped does not say that it passed, nor does a merge with it", () => {
  const stopped = { ...shard(2, 2), finished: false };
  expect(formatCampaign({ ...stopped, waivers: {} }).at(-1)).toBe("Stopped before its end. No seed has failed so far");
  expect(formatCampaign({ ...stopped, waivers: { durability: 1 } }).at(-1)).toMatch(/^Stopped .*, with relaxed checks/);
  expect(formatCampaign(joinReports([named(shard(1, 2)), named(stopped, "two")])).at(-1)).toMatch(/^Stopped /);
  expect(writeJunit(stopped)).toContain("<system-out>Stopped ");
});

test("the summary lists a seed that did not finish apart from the violations", () => {
  const tally = new Tally(newReport({}, 1, 1, BUILD));
  const verdict = (): string[] => formatCampaign(tally.report(1, false)).slice(2);
  tally.add(abortedOutcome(1, "it ran out of memory"));
  expect(verdict()).toEqual(["did not finish: seed 1"]);
  tally.add({ ...OUTCOMES[0]!, seed: 2, violation: { invariant: "C7", what: "a wrong reply", at: 5 } });
  expect(verdict()).toEqual(["violated: C7 (write replies are accurate) in seed 2", "did not finish: seed 1"]);
  expect(tally.report(1, false).failures[0]).toMatchObject({ seed: 1, invariant: "the simulator" });
});

test("failures that differ only in host numbers and zxids are grouped as one kind", () => {
  const tally = new Tally(newReport({}, 1, 1, BUILD));
  const failing = (what: string): Outcome => ({ ...OUTCOMES[0]!, violation: { invariant: "C7", what, at: 5 } });
  expect(tally.add(failing("client1's create (xid 7) became 2:a1"))?.times).toBe(1);
  expect(tally.add({ ...failing("client3's create (xid 12) became 1:2"), seed: 2 })?.times).toBe(2);
  expect(tally.add({ ...failing('client3\'s "setData" <b> & more'), seed: 3 })?.times).toBe(1);
  const report = tally.report(1, true);
  expect(report.failures.map(({ seed, times }) => [seed, times])).toEqual([
    [1, 2],
    [3, 1],
  ]);
  expect(formatCampaign(report)).toContain(
    "violated: C7 (write replies are accurate) in 2 seeds: 1, 2; C7 (write replies are accurate) in seed 3",
  );
  const xml = writeJunit(report);
  expect(xml).toContain('<testsuite name="vivarium explore" tests="3" failures="2" errors="0" time="1">');
  expect(xml).toContain('message="client3\'s &quot;setData&quot; &lt;b&gt; &amp; more"');
});

test("a build's fingerprint includes a derived run beside those of the three generators", () => {
  expect(fingerprintRuns().length).toBeGreaterThan(3);
});

test("resuming a campaign refuses a report whose recorded failure no longer occurs", () => {
  const report = shard(1, 1);
  expect(changeSince(report, BUILD)).toBeUndefined();
  const failure = { seed: 2, invariant: "D1", what: "", at: 1, hash: "1", times: 1, also: [] };
  expect(changeSince({ ...report, failures: [failure] }, BUILD)).toBe("seed 2 no longer violates D1");
  expect(changeSince({ ...report, build: "1" }, BUILD)).toBe("the same seeds now give different runs");
});

test.each([
  ["{", "is not JSON, or only the beginning of it"],
  ["{}", "is not a report of a campaign: choices"],
  [JSON.stringify({ ...shard(1, 1), seeds: [{ first: 1, every: 0, count: 1 }] }), "seeds.0.every: expected 1 or more"],
])("the malformed campaign report %.20s is refused with a reason", (text, reason) => {
  expect(() => readReport(text)).toThrow(reason);
});

test("--servers with a range: the seed decides the number of voters", () => {
  const voters = Array.from({ length: 40 }, (_, seed) => scenarioOf(seed, { servers: [3, 7] }).voters);
  expect(new Set(voters)).toEqual(new Set([3, 4, 5, 6, 7]));
  expect(scenarioOf(7, { servers: [3, 7] })).toEqual(scenarioOf(7, { servers: [3, 7] }));
});

test("--set: the settings apply to every scenario, and the report records them", () => {
  const settings = readSettings("localSessionsEnabled=true, reconfigEnabled=true,tickTime=500");
  expect(writeSettings(settings)).toBe("localSessionsEnabled=true,reconfigEnabled=true,tickTime=500");
  const drawn = [1, 2, 3].map((seed) => scenarioOf(seed, settings));
  for (const { config, ensemble } of drawn) {
    // Who may not change the ensemble would never do so.
    expect(config).toMatchObject({ tickTime: 500, minSessionTimeout: 1000, reconfigEnabled: true, skipAcl: true });
    expect(ensemble).toMatchObject({ localSessionsEnabled: true });
  }
  const ops = drawn.flatMap(({ clients }) => clients.flatMap(({ steps }) => steps.map(({ op }) => op)));
  expect(ops).toContain("reconfig");
  // Those who look at a server that is left behind live by these ticks, too.
  const clients = Array.from({ length: 40 }, (_, seed) => scenarioOf(seed, settings).clients).flat();
  const staleReads = clients.filter(({ steps }) => steps.some((step) => "path" in step && step.path === "/news"));
  expect(new Set(staleReads.map(({ sessionTimeout }) => sessionTimeout))).toEqual(new Set([10_000]));
  const report = readReport(JSON.stringify(newReport(settings, 1, 1, BUILD)));
  expect(report.choices).toEqual(settings);
});

test("the determinism check reports the first event that differs because of unseeded randomness", () => {
  // The tripwires guard the name; what was taken before they are laid goes past them.
  const { random } = Math;
  let wakeAt = 0;
  const gambler: Actor = {
    ...idle,
    onStarted: (cx) => void (wakeAt = cx.now + 1000),
    onDeadline: (cx) => void (wakeAt = cx.now + 1 + Math.floor(random() * 1000)),
    deadline: () => wakeAt,
  };
  const scenario = drawScenario(1);
  const options: RunOptions = {
    attach: (world) => world.addHost({ name: "gambler", boot: () => gambler }).start(),
  };
  const found = findNondeterminism(scenario, runScenario(scenario, options), options);
  expect(found?.invariant).toBe("determinism");
  const lines = found!.what.split("\n");
  expect(lines[0]).toMatch(/^the same seed gave two runs; they diverge at event \d+:$/);
  expect(lines.slice(-2).some((line) => / gambler +deadline /.test(line))).toBe(true);
  expect(findNondeterminism(scenario, runScenario(scenario), {})).toBeUndefined();
});
