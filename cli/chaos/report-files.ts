/** Writes the `report.json` and `junit.xml` of `vivarium chaos`. Overwrites only its own earlier reports. */
import { mkdirSync, readFileSync, rmSync, statSync } from "node:fs";
import path from "node:path";
import type { ChaosReport } from "../../real/chaos/report.ts";
import { junitOf } from "../../real/chaos/report.ts";
import { replace } from "../explore/directory.ts";

const FORMATS: readonly (readonly [name: string, ours: RegExp, format: (report: ChaosReport) => string])[] = [
  ["report.json", /^\{\s+"tool": "vivarium chaos"/, (report) => `${JSON.stringify(report, null, 2)}\n`],
  ["junit.xml", /^.*\n<testsuites>\s+<testsuite name="vivarium chaos"/, junitOf],
];

/** Whether `vivarium chaos` wrote the file. Undefined if there is no such file. */
function isReport(file: string, ours: RegExp): boolean | undefined {
  const stat = statSync(file, { throwIfNoEntry: false });
  return stat && stat.isFile() && ours.test(readFileSync(file, "utf8"));
}

/** An invocation that ends before its first report must not leave an earlier pass for CI to read. */
export function removeReport(directory: string): void {
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true) return;
  for (const [name, ours] of FORMATS)
    if (isReport(path.join(directory, name), ours)) rmSync(path.join(directory, name), { force: true });
}

/** Returns warnings about the files that it left alone. */
export function writeReport(directory: string, report: ChaosReport): string[] {
  // The command under test may have removed the directory.
  mkdirSync(directory, { recursive: true });
  return FORMATS.flatMap(([name, ours, format]) => {
    const file = path.join(directory, name);
    if (isReport(file, ours) === false)
      return `${file} was not written, because it exists and is not a report of chaos; choose another --out.`;
    // Invocations may share the directory.
    replace(file, format(report), `${file}.${process.pid}.tmp`);
    return [];
  });
}
