/** After a failed run: saves it, shrinks its schedule, and measures how often the result reproduces. */
import { mkdtempSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describePlanned } from "../../real/control/records.ts";
import { plural } from "../../sim/timeline/format.ts";
import { writePage } from "../options/page.ts";
import { quoted } from "../options/usage.ts";
import { Refusal } from "../../real/chaos/refusal.ts";
import { recordRun } from "../../viewer/record/run.ts";
import type { Outcome } from "../../real/chaos/run.ts";
import { runOnce } from "../../real/chaos/run.ts";
import { formatSchedule } from "../../real/chaos/schedule.ts";
import type { Reproduce } from "../../real/chaos/shrink.ts";
import { shrink } from "../../real/chaos/shrink.ts";
import { tailOf } from "../../real/chaos/trace.ts";

export interface FailureOptions {
  readonly out: string;
  readonly shrinkSeconds: number;
  readonly repeat: number;
}

export async function reportFailure(
  command: readonly string[],
  failed: Outcome,
  options: FailureOptions,
  signal: AbortSignal,
): Promise<void> {
  const { signature, client = "" } = failed.failure!;
  for (const line of tailOf(failed.outputs.get(client) ?? "")) console.log(line);
  const directory = mkdtempSync(path.join(options.out, `seed-${failed.schedule.seed}-`));
  const file = (name: string): string => path.join(directory, name);
  let { schedule } = failed;
  const save = async (outcome: Outcome): Promise<void> => {
    const { timeline, page } = outcome.failure!;
    schedule = outcome.schedule;
    writeFileSync(file("schedule.json"), formatSchedule(schedule));
    writeFileSync(file("timeline.txt"), timeline);
    for (const [name, output] of outcome.outputs) writeFileSync(file(`${name}.log`), output);
    await writePage(
      { html: file("run.html") },
      () => ({ recording: recordRun(page) }),
      () => {},
    );
  };
  const reproduce: Reproduce = async (candidate, until) => {
    try {
      const outcome = await runOnce(command, candidate, until);
      return outcome.failure?.signature === signature ? outcome : undefined;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      console.log(`A run counts as not reproduced: ${error.message}`);
      return undefined;
    }
  };
  writeFileSync(file("original.json"), formatSchedule(schedule));
  await save(failed);
  console.log(`\nSaved in ${directory}`);

  if (options.shrinkSeconds > 0 && schedule.faults.length > 0) {
    console.log(`Shrinking ${plural(schedule.faults.length, "fault")} for up to ${options.shrinkSeconds} s`);
    const limit = AbortSignal.timeout(options.shrinkSeconds * 1000);
    await shrink(failed, reproduce, save, AbortSignal.any([signal, limit]));
    signal.throwIfAborted();
    if (limit.aborted) console.log("Shrinking stopped at its time limit (--shrink-seconds).");
  }
  const { faults } = schedule;
  console.log(
    faults.length === 0
      ? "The command fails without any scheduled fault."
      : `The saved schedule has ${plural(faults.length, "fault")}:`,
  );
  for (const planned of faults) console.log(`  ${describePlanned(planned)}`);
  console.log(`Timeline: ${file("timeline.txt")}\nRun page: ${file("run.html")}`);
  console.log(
    `Replay:   npx vivarium chaos --schedule ${[file("schedule.json"), "--", ...command].map(quoted).join(" ")}`,
  );

  if (options.repeat === 0) return;
  console.log(`Repeating it ${plural(options.repeat, "time")}; Ctrl-C keeps the files`);
  let reproduced = 0;
  for (let i = 0; i < options.repeat; i++) if (await reproduce(schedule, signal)) reproduced++;
  const rate = `The saved schedule reproduced the failure in ${reproduced} of ${plural(options.repeat, "run")}.`;
  writeFileSync(file("timeline.txt"), `${rate}\n`, { flag: "a" });
  console.log(rate);
}
