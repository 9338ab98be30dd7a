/** A failed run on disk: saves it, shrinks its schedule, and measures how often the result reproduces. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { HangLimits } from "./phases.ts";
import { Refusal } from "./refusal.ts";
import type { Outcome } from "./run.ts";
import { runOnce } from "./run.ts";
import type { Schedule } from "./schedule.ts";
import { formatSchedule } from "./schedule.ts";
import { shrink } from "./shrink.ts";
import type { Rendered } from "./trace.ts";
import type { Workload } from "./workload.ts";

export interface FailureOptions {
  readonly workload: Workload;
  /** The failure gets a new directory in this one. */
  readonly out: string;
  /** The longest duration and silence among the runs that passed. */
  readonly pace: HangLimits | undefined;
  readonly signal: AbortSignal;
  readonly renderPage: (page: Rendered["page"]) => string;
  readonly print: (line: string) => void;
}

export class SavedFailure {
  readonly directory: string;
  outcome: Outcome;
  readonly #options: FailureOptions;
  readonly #original: Schedule;
  /** Set for a hang: shorter limits, so that a trial need not wait for the timeout. */
  #hangLimits: HangLimits | undefined;

  constructor(failed: Outcome, options: FailureOptions) {
    this.outcome = failed;
    this.#options = options;
    mkdirSync(options.out, { recursive: true });
    this.directory = mkdtempSync(path.join(options.out, `seed-${failed.schedule.seed}-`));
    if (failed.failure!.invariant === "command hangs") this.#hangLimits = hangLimitsFor(failed, options.pace);
    this.#original = failed.schedule;
    this.#save(failed);
  }

  file(name: string): string {
    return path.join(this.directory, name);
  }

  /** No candidate starts after `seconds`. */
  async shrink(seconds: number): Promise<void> {
    const { print, signal } = this.#options;
    const end = performance.now() + seconds * 1000;
    let suspected: Schedule | undefined;
    const isDone = await shrink(this.outcome, {
      reproduce: (schedule) => this.#reproduce(schedule, this.#hangLimits),
      // A hang is run once here, and confirmed once at the end.
      times: this.#hangLimits === undefined ? 2 : 1,
      found: (outcome, wasRun) => {
        if (this.#hangLimits !== undefined && wasRun) suspected = outcome.schedule;
        else this.#save(outcome);
      },
      isOver: () => performance.now() >= end,
    });
    signal.throwIfAborted();
    if (!isDone) print("Shrinking stopped at its time limit (--shrink-seconds).");
    if (suspected === undefined) return;
    print(`Confirming the hang with the full timeout of ${suspected.timeout} s`);
    const confirmed = await this.#reproduce(suspected, undefined);
    if (confirmed !== undefined) return this.#save(confirmed);
    print("The smaller schedule did not hang, so it is not saved.");
    this.#hangLimits = undefined;
  }

  /** Returns how many of the runs failed in the same way. */
  async repeat(times: number): Promise<number> {
    let reproduced = 0;
    for (let i = 0; i < times; i++) if (await this.#reproduce(this.outcome.schedule, this.#hangLimits)) reproduced++;
    return reproduced;
  }

  async #reproduce(schedule: Schedule, hangLimits: HangLimits | undefined): Promise<Outcome | undefined> {
    const { workload, signal, print } = this.#options;
    try {
      const outcome = await runOnce(workload, schedule, signal, hangLimits);
      return outcome.failure?.signature === this.outcome.failure!.signature ? outcome : undefined;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      print(`A run counts as not reproduced: ${error.message}`);
      return undefined;
    } finally {
      // The command may clean the directory that `--out` is in, as `mvn clean` does.
      if (!existsSync(this.file("schedule.json"))) this.#save(this.outcome);
    }
  }

  #save(outcome: Outcome): void {
    const { timeline, page, waiting, kept } = outcome.failure!;
    this.outcome = outcome;
    for (const name of ["files", "run-dir"]) rmSync(this.file(name), { recursive: true, force: true });
    mkdirSync(this.directory, { recursive: true });
    writeFileSync(this.file("original.json"), formatSchedule(this.#original));
    writeFileSync(this.file("schedule.json"), formatSchedule(outcome.schedule));
    writeFileSync(this.file("timeline.txt"), timeline + waiting.map((line) => `${line}\n`).join(""));
    writeFileSync(this.file("run.html"), this.#options.renderPage(page));
    for (const [name, output] of outcome.outputs) writeFileSync(this.file(`${name}.log`), output);
    for (const [name, bytes] of kept.files) {
      mkdirSync(path.dirname(this.file(name)), { recursive: true });
      writeFileSync(this.file(name), bytes);
    }
  }
}

/** Early limits for a hang: twice what the command has needed so far, plus time for an abandoned session to expire. */
export function hangLimitsFor(
  { pace, schedule }: Pick<Outcome, "pace" | "schedule">,
  passing: HangLimits | undefined,
): HangLimits {
  return {
    silence: 2 * Math.max(pace.silence, passing?.silence ?? 0) + schedule.sessionTimeout,
    total: 2 * (passing?.total ?? Infinity) + schedule.sessionTimeout,
  };
}
