/** Writes the `report.json` and `junit.xml` of `vivarium chaos`. Overwrites only its own earlier reports. */
import { mkdirSync, rmSync, statSync } from "node:fs";
import path from "node:path";
import type { ChaosReport } from "../../real/chaos/report.ts";
import { junitOf } from "../../real/chaos/report.ts";
import { replace } from "../explore/directory.ts";
import type { OutputKind } from "../../net/system/output-file.ts";
import { mayReplace } from "../../net/system/output-file.ts";
import { junitReportOf } from "../options/output-kinds.ts";

const JSON_REPORT: OutputKind = { name: "a report of chaos", head: /^\{\s+"tool": "vivarium chaos"/ };
const FORMATS: readonly (readonly [name: string, ours: OutputKind, format: (report: ChaosReport) => string])[] = [
  ["report.json", JSON_REPORT, (report) => `${JSON.stringify(report, null, 2)}\n`],
  ["junit.xml", junitReportOf("chaos"), junitOf],
];

/** Whether `vivarium chaos` wrote the file, or it is empty. Undefined if there is no such file. */
function isReport(file: string, ours: OutputKind): boolean | undefined {
  const stat = statSync(file, { throwIfNoEntry: false });
  return stat && stat.isFile() && mayReplace(file, ours);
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
    replace(file, format(report));
    return [];
  });
}
