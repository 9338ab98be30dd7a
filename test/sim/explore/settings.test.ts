import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { parseConfig } from "../../../net/config/file.ts";
import { drawDense } from "../../../sim/explore/draw-dense.ts";
import { drawSettings } from "../../../sim/explore/draw-settings.ts";
import { drawProfiled } from "../../../sim/explore/occasional-runs.ts";
import { readSettings, writeSettings } from "../../../sim/explore/settings.ts";
import { drawScenario, readScenario, runScenario, scenario } from "../../../sim/index.ts";
import { ENSEMBLE_TABLE, NOT_SETTABLE, SERVER_TABLE } from "../../../sim/scenario/setting-table.ts";
import { ENSEMBLE_SETTINGS, SERVER_SETTINGS } from "../../../sim/scenario/settings.ts";
import { Site } from "../../net/site.ts";

const ROWS = { ...SERVER_TABLE, ...ENSEMBLE_TABLE };
const DEFAULTS = {
  ...DEFAULT_SERVER_CONFIG,
  ...DEFAULT_ENSEMBLE_CONFIG,
  emptyStartNeedsAllVoters: false,
  verifyMembers: false,
};
const RUNS = ["random", "small", "dense", "standalone", "procedure"] as const;
const flat = ({ config, ensemble }) => ({ ...config, ...ensemble });

test("every setting of a server has a row of the table, or a reason why no scenario can set it", () => {
  const others = [...SERVER_SETTINGS.namesOnlyInCode, ...ENSEMBLE_SETTINGS.namesOnlyInCode];
  expect(NOT_SETTABLE.flatMap(({ names }) => names).toSorted()).toEqual(others.toSorted());
});

test("each setting is drawn with a value that --set takes and that is not its default, unless its row says why not", () => {
  const varied = new Set();
  for (let seed = 0; seed < 500; seed++) {
    const drawn = drawSettings(new Prng(seed), { run: RUNS[seed % RUNS.length]!, voters: 3, hasDamage: true });
    expect(flat(readSettings(writeSettings(drawn)))).toEqual(flat(drawn));
    for (const [name, value] of Object.entries(flat(drawn))) if (value !== DEFAULTS[name]) varied.add(name);
  }
  expect(Object.keys(ROWS).filter((name) => varied.has(name) === Boolean(ROWS[name].notDrawn))).toEqual([]);
});

test.each(["random", "small", "dense"] as const)("most %s runs let empty voters wait, as real servers do", (run) => {
  const drawn = Array.from({ length: 100 }, (_, seed) => drawSettings(new Prng(seed), { run, voters: 3 }));
  const waiting = drawn.filter(({ ensemble }) => ensemble.emptyStartNeedsAllVoters);
  expect(waiting.length).toSatisfy((count) => count > 66 && count < 100);
});

test("maxCnxns is not drawn where a reconfiguration could leave too few servers for the clients", () => {
  const drawn = Array.from({ length: 300 }, (_, seed) => drawSettings(new Prng(seed), { run: "dense", voters: 3 }));
  const limited = drawn.filter(({ config }) => config.maxCnxns !== undefined);
  expect(limited.length).toBeGreaterThan(10);
  expect(limited.filter(({ config }) => config.reconfigEnabled)).toEqual([]);
});

test.each([
  [{}, "exists"],
  [{ emptyStartNeedsAllVoters: true }, "none"],
])("a stored scenario with the settings %j and a voter down at the start: leader %s", (ensemble, leader) => {
  const faults = [{ when: { at: 0 }, fault: { kind: "crash", host: "server3", seed: 0, down: 1500 } }];
  const file = { name: "late", voters: 3, ensemble, faults, calmAt: 2000, expect: [{ at: 1000, leader }] };
  expect(runScenario(readScenario(JSON.stringify(file))).violation).toBeUndefined();
});

test.each(["varied", "production", "storage"] as const)("fixed settings prevail in the profile %s", (profile) => {
  const fixed = readSettings("tickTime=700,snapCount=7,recoverFromBestCopy=false");
  const drawn = drawSettings(new Prng(1), { ...fixed, run: "random", voters: 3, profile });
  expect(flat(drawn)).toMatchObject({ ...flat(fixed), maxSessionTimeout: 14_000 });
});

test("the profile production has the settings of the production guide, apart from times and sizes", () => {
  const [, text] = /```properties\n([^`]*)```/.exec(readFileSync("docs/operate/production.md", "utf8"))!;
  const site = new Site();
  site.write("data/myid", "1");
  const { server } = parseConfig(
    text!.replaceAll("/var/lib/zookeeper", site.root.replaceAll("\\", "/")),
    "zoo.cfg",
    site.file,
  );
  const guide = { ...server, ...server.ensemble };
  const drawn = {
    ...DEFAULTS,
    leaderServes: guide.leaderServes,
    ...flat(drawSettings(new Prng(1), { run: "random", voters: 3, profile: "production" })),
  };
  const scaled = Object.keys(ROWS).filter((name) => drawn[name] !== guide[name]);
  expect(scaled.join(" ")).toBe(
    "tickTime minSessionTimeout maxSessionTimeout snapCount snapSizeLimit preAllocSize purgeInterval containerCheckInterval",
  );
  for (const name of scaled) expect([name, 0 < drawn[name] && drawn[name] < guide[name]]).toEqual([name, true]);
});

test("of eleven seeds, one has the production guide's settings, and two vary those of storage", () => {
  const abouts = Array.from({ length: 11 }, (_, i) => drawProfiled(100 + i, {})?.about ?? "");
  expect(["production", "storage"].map((word) => abouts.filter((one) => one.includes(word)).length)).toEqual([1, 2]);
});

test.each([1, 2])("a schedule for %i servers is drawn although one of its patterns needs more", (servers) => {
  const drawn = Array.from({ length: 40 }, (_, seed) => drawScenario(seed, { servers, only: ["slow", "cut"] }));
  expect(new Set(drawn.flatMap(({ faults }) => faults.map(({ fault }) => fault.kind)))).toEqual(
    new Set(["slow", "cut"]),
  );
});

test("every focus of a dense run can be drawn for a single voter", () => {
  for (let seed = 100_650; seed < 100_675; seed++)
    for (const nth of [0, 1, 2]) expect(drawDense(seed, nth, { servers: 1 }).scenario.voters).toBe(1);
});

test.each([
  { disk: { sync: [1000, 2000] } },
  { network: { latency: [1000, 2000], window: undefined } },
  { clocks: [{ drift: 100 }, {}] },
  { clients: [{ pipeline: undefined }], disk: undefined },
  { voters: undefined, config: undefined },
])("scenario() fills in the defaults of %j as a file does", (given) => {
  expect(scenario(given)).toEqual(readScenario(JSON.stringify(given)));
});
