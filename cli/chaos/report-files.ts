/** `report.json` and `junit.xml` in `--out`. They replace those of an earlier invocation, and nobody else's. */
import { readFileSync, statSync } from "node:fs";
import path from "node:path";
import type { ChaosReport } from "../../real/chaos/report.ts";
import { junitOf } from "../../real/chaos/report.ts";
import { replace } from "../explore/directory.ts";

const FORMATS: readonly (readonly [name: string, ours: RegExp, format: (report: ChaosReport) => string])[] = [
  ["report.json", /^\{\s+"tool": "vivarium chaos"/, (report) => `${JSON.stringify(report, null, 2)}\n`],
  ["junit.xml", /^.*\n<testsuites>\s+<testsuite name="vivarium chaos"/, junitOf],
];

/** Returns warnings about the files that it left alone. */
export function writeReport(directory: string, report: ChaosReport): string[] {
  return FORMATS.flatMap(([name, ours, format]) => {
    const file = path.join(directory, name);
    const stat = statSync(file, { throwIfNoEntry: false });
    if (stat !== undefined && !(stat.isFile() && ours.test(readFileSync(file, "utf8"))))
      return `${file} was not written, because it exists and is not a report of chaos; choose another --out.`;
    // Invocations may share the directory.
    replace(file, format(report), `${file}.${process.pid}.tmp`);
    return [];
  });
}
