/** A failed run on disk: saves it, shrinks its schedule, and measures how often the result reproduces. */
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { Rate } from "./apache-need.ts";
import { withoutStall } from "./attempts.ts";
import type { HangLimits } from "./phases.ts";
import { Refusal } from "./refusal.ts";
import type { Outcome } from "./run.ts";
import { runOnce } from "./run.ts";
import type { RenderPage } from "./saved-run.ts";
import { saveRun } from "./saved-run.ts";
import type { Schedule } from "./schedule.ts";
import { formatSchedule } from "./schedule.ts";
import { shrink } from "./shrink.ts";
import type { Workload } from "./workload.ts";

export interface FailureOptions {
  readonly workload: Workload;
  /** The failure gets a new directory in this one. */
  readonly out: string;
  /** The longest duration and silence among the runs that passed. */
  readonly pace: HangLimits | undefined;
  readonly signal: AbortSignal;
  readonly renderPage: RenderPage;
  readonly print: (line: string) => void;
}

export class SavedFailure {
  readonly directory: string;
  /** Shrinking can move to another bug with the same exit code, so the run that failed first is kept too. */
  readonly first: Outcome;
  readonly firstDirectory: string;
  outcome: Outcome;
  readonly #options: FailureOptions;
  /** Set for a hang: shorter limits, so that a trial need not wait for the timeout. */
  #hangLimits: HangLimits | undefined;

  constructor(failed: Outcome, options: FailureOptions) {
    this.outcome = failed;
    this.#options = options;
    mkdirSync(options.out, { recursive: true });
    this.directory = mkdtempSync(path.join(options.out, `seed-${failed.schedule.seed}-`));
    if (failed.failure!.invariant === "command hangs") this.#hangLimits = hangLimitsFor(failed, options.pace);
    this.first = failed;
    this.firstDirectory = this.file("first");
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

  /**
   * Repeats the schedule with Vivarium's guarantees, until it fails in the same way. A run that gives no verdict, or
   * fails in another way, is no evidence and does not count.
   */
  async repeatOnVivarium(times: number): Promise<Rate> {
    const { apache: _apache, ...schedule } = this.outcome.schedule;
    let passed = 0;
    for (let i = 0; i < times; i++) {
      const outcome = await this.#run({ ...schedule, target: "vivarium" }, this.#hangLimits);
      if (this.#isSame(outcome)) return { times: 1, of: passed + 1 };
      if (outcome !== undefined && outcome.failure === undefined) passed++;
    }
    return { times: 0, of: passed };
  }

  async #reproduce(schedule: Schedule, hangLimits: HangLimits | undefined): Promise<Outcome | undefined> {
    const outcome = await this.#run(schedule, hangLimits);
    return this.#isSame(outcome) ? outcome : undefined;
  }

  #isSame(outcome: Outcome | undefined): boolean {
    return outcome?.failure?.signature === this.outcome.failure!.signature;
  }

  /** Undefined if the run gives no verdict. */
  async #run(schedule: Schedule, hangLimits: HangLimits | undefined): Promise<Outcome | undefined> {
    const { workload, signal, print } = this.#options;
    try {
      return await withoutStall(() => runOnce(workload, schedule, signal, hangLimits));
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
    const { renderPage } = this.#options;
    this.outcome = outcome;
    if (!existsSync(path.join(this.firstDirectory, "schedule.json")))
      saveRun(this.firstDirectory, this.first, renderPage);
    saveRun(this.directory, outcome, renderPage);
    writeFileSync(this.file("original.json"), formatSchedule(this.first.schedule));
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
