/** The files of one failed run. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describeIncident } from "../account.ts";
import { describeFault } from "../control/records.ts";
import { CHECK } from "./commands.ts";
import type { Outcome } from "./run.ts";
import { formatSchedule } from "./schedule.ts";
import type { Rendered } from "./trace.ts";

export type RenderPage = (page: Rendered["page"]) => string;

/** Replaces the files of an earlier run in `directory`. */
export function saveRun(directory: string, outcome: Outcome, renderPage: RenderPage): void {
  const { schedule, outputs, account, faults } = outcome;
  const { timeline, page, waiting, kept } = outcome.failure!;
  const write = (name: string, content: string | Uint8Array): void => {
    mkdirSync(path.dirname(path.join(directory, name)), { recursive: true });
    writeFileSync(path.join(directory, name), content);
  };
  const incidents = account.incidents.map((one) => {
    const cause = typeof one.cause === "number" ? describeFault(faults[one.cause]!.fault) : "none";
    return `${describeIncident(one)} (fault: ${cause})`;
  });
  for (const name of ["files", "run-dir", `${CHECK}.log`])
    rmSync(path.join(directory, name), { recursive: true, force: true });
  write("schedule.json", formatSchedule(schedule));
  write("timeline.txt", timeline + [...waiting, ...incidents].map((line) => `${line}\n`).join(""));
  write("run.html", renderPage(page));
  for (const [name, output] of outputs) write(`${name}.log`, output);
  for (const [name, bytes] of kept.files) write(name, bytes);
}
