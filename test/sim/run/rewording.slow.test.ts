/** No verdict, waiver, cause or coverage may depend on the wording of a violation or of a log line. */
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { SCENARIOS } from "../../../scenarios/catalogue.ts";
import { Finding } from "../../../sim/base/finding.ts";
import { EXCEPTIONS } from "../../../sim/checkers/waivers/exceptions.ts";
import { drawProbe } from "../../../sim/explore/draw-probe.ts";
import { drawScenario, readScenario, timelineOf } from "../../../sim/index.ts";
import { HostFacts } from "../../../sim/world/host/observer.ts";
import { recordScenario } from "../../../viewer/record/scenario.ts";
import { around } from "../../support/planted-bugs.ts";
import { sample, sized } from "../../support/size.ts";

/** No word, host, path or zxid is left. */
const reworded = (text) => (typeof text === "string" ? `three other words, and ${text.length} letters` : text);

function rewordAll() {
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(Finding.prototype, "text", "get").mockReturnValue("something is wrong");
  around(HostFacts, "log", (log, _, level, message, fields = {}) => {
    // A probe finds a warning by the name of its file.
    const others = Object.entries(fields).map(([key, value]) => [key, key === "file" ? value : reworded(value)]);
    log(level, reworded(message), Object.fromEntries(others));
  })();
  around(HostFacts, "leftRole", (left, _, role, reason) => left(role, reworded(reason)))();
  around(HostFacts, "refused", (refused, _, what, detail, zxid) => refused(what, reworded(detail), zxid))();
}

/** All that a run concludes, without its prose. */
function conclusionsOf(scenario, mutants) {
  const { report, lines } = timelineOf(scenario, { mutants, brief: true });
  const { items = [] } = report.violation === undefined ? {} : recordScenario(scenario, mutants).recording;
  const withoutText = (violation) => violation && { ...violation, what: "" };
  return {
    ...report,
    violation: withoutText(report.violation),
    wrongStep: withoutText(report.wrongStep),
    waived: report.waived?.givesUp.map((one) => ({ ...one, excused: one.excused?.map(withoutText) })),
    lines: lines.map(({ at, weight }) => [at, weight]),
    causes: items.flatMap(({ cause, kind, lane, at, zxid }) => (cause ? [[cause, kind, lane, at, zxid]] : [])),
  };
}

const exceptional = EXCEPTIONS.map(({ scenario: name }) =>
  readScenario(readFileSync(`test/sim/checkers/waivers/${name}.json`, "utf8")),
);
const planted = SCENARIOS.filter(({ mutant }) => mutant !== undefined);
const NONE = new Set();

test.each([
  ...exceptional.map((one) => [`the exception ${one.name}`, one, NONE]),
  ...exceptional.map((one) => [`the strict run of ${one.name}`, { ...one, strict: true }, NONE]),
  ["the probe of damaged files", drawProbe(1, "damage", { servers: 3 }, false), NONE],
  ...sample(planted, 6).map(({ scenario, mutant }) => [`${scenario.name} with ${mutant}`, scenario, new Set([mutant])]),
  ...Array.from({ length: sized(1, 100) }, (_, i) => [`seed ${i + 1}`, drawScenario(i + 1), NONE]),
])("rewording changes nothing in %s", (_name, scenario, mutants) => {
  const before = conclusionsOf(scenario, mutants);
  rewordAll();
  expect(conclusionsOf(scenario, mutants)).toEqual(before);
});

test("rewording reaches the text of a violation, and leaves its subjects and causes", () => {
  const { scenario, mutant } = planted.find((one) => one.mutant === "diff-when-absent")!;
  rewordAll();
  const mutants = new Set([mutant!]);
  expect(timelineOf(scenario, { mutants }).report.violation).toMatchObject({
    what: "something is wrong",
    subjects: { server: expect.stringMatching(/^server\d$/), zxids: expect.any(Array) },
  });
  expect(conclusionsOf(scenario, mutants).causes.length).toBeGreaterThan(2);
});
