/** The files that chaos keeps from a failing run, its reports for CI, and its checks of `--set`. */
import { mkdirSync, readFileSync, symlinkSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { writeReport } from "../../../cli/chaos/report-files.ts";
import { KeptFiles } from "../../../real/chaos/kept-files.ts";
import type { ChaosReport } from "../../../real/chaos/report.ts";
import { junitOf } from "../../../real/chaos/report.ts";
import { DEFAULTS } from "../../../real/chaos/schedule.ts";
import { serverLines } from "../../../real/chaos/workload.ts";
import { directoryForFile } from "../../support/file-directory.ts";

const directory = directoryForFile("vivarium-files-");
const file = (...names: string[]) => path.join(directory, ...names);

test("a failing run's saved files are only regular files that it wrote, up to a size limit", () => {
  mkdirSync(file("results"));
  for (const name of ["new.xml", "stale.xml", "huge.bin"]) writeFileSync(file("results", name), name);
  utimesSync(file("results", "stale.xml"), 1, 1);
  truncateSync(file("results", "huge.bin"), 65 << 20);
  symlinkSync(directory, file("results", "loop"));
  const kept = new KeptFiles(2000);
  for (const name of ["results", "absent"]) kept.keep(file(name));
  expect([...kept.files.keys()]).toEqual([path.join("files", file("results", "new.xml"))]);
  expect([...kept.warnings].join()).toMatch(
    /limit is 1000 files and 64 MiB.*absent: the failing run wrote no such file/,
  );
});

const REPORT: ChaosReport = {
  tool: "vivarium chaos",
  settings: DEFAULTS,
  finished: true,
  seconds: 1,
  passed: 2,
  struck: {},
  missed: 0,
  entries: 0,
  faultPoints: {},
  writes: { recorded: 0, tried: 0 },
  warnings: [],
  failures: [],
};

test("a chaos campaign that has not finished is reported as an error in junit.xml", () => {
  expect(junitOf(REPORT)).toMatch(/tests="1" failures="0" errors="0" time[^]*"2 runs passed"/);
  expect(junitOf({ ...REPORT, finished: false, error: '"<a>\0"' })).toMatch(
    /errors="1"[^]*<error .*message="&quot;&lt;a&gt;\ufffd&quot;"/,
  );
});

test("chaos reports overwrite those of an earlier invocation, but not a test runner's files", () => {
  for (const passed of [1, 2]) expect(writeReport(directory, { ...REPORT, passed })).toEqual([]);
  writeFileSync(file("junit.xml"), "<testsuites/>");
  expect(writeReport(directory, { ...REPORT, passed: 3 })).toEqual([
    expect.stringContaining("junit.xml was not written"),
  ]);
  expect(readFileSync(file("junit.xml"), "utf8")).toBe("<testsuites/>");
  expect(JSON.parse(readFileSync(file("report.json"), "utf8")).passed).toBe(3);
});

test.each([
  ["tickTime=5", "follows from --session-timeout"],
  ["dataDir=/data", "is set by chaos"],
  ["secureClientPort=2281", "needs TLS"],
  ["enforceQuota=true\ndataDir=/data", "expected one line"],
  ["data\\Dir=/data", "expected one line"],
  ["dataDir:/data=", "expected one line"],
])("chaos refuses the server setting --set %j", (line, complaint) => {
  expect(() => serverLines({ command: [], with: [], keep: [], set: [line] }, DEFAULTS)).toThrow(complaint);
});
